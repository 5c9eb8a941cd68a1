import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runCommand } from "../main.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";

const fixtures = new URL("../../workflows/github/fixtures/", import.meta.url);
const names = readdirSync(fixtures);

/** Actions that the workflows use and that are not built in, in the shape of real ones. */
const actions = {
  "/src/.github/actions/prepare/action.yml": `name: Prepare
inputs: {tool: {required: true}, level: {default: "1"}}
outputs: {flags: {value: "\${{ steps.flags.outputs.flags }}"}}
runs:
  using: composite
  steps:
    - {run: 'command -v "\${{ inputs.tool }}"', shell: bash}
    - {id: flags, run: 'echo "flags=-O\${{ inputs.level }}" >> "$GITHUB_OUTPUT"', shell: bash}
`,
  "/actions/codecov/codecov-action@v4/action.yml": `name: Upload
inputs: {files: {required: false}, fail_ci_if_error: {default: "false"}}
runs: {using: node20, main: dist/index.js}
`,
};

const files = fakeFiles({
  ...actions,
  ...Object.fromEntries(
    names.map((name) => [`/src/.github/workflows/${name}`, readFileSync(new URL(name, fixtures), "utf8")]),
  ),
});

async function lint(name: string) {
  const { env, out } = fakeEnvironment(files);
  const code = await runCommand(["workflow", "lint", `/src/.github/workflows/${name}`], env);
  return { code, messages: out.text.split("\n").filter((line) => line.startsWith("/src/")) };
}

/** What is said of the workflows that do not run as they are, or not wholly. */
const messages: Record<string, readonly RegExp[]> = {
  "deploy-to.yml": [/warning: .*secrets.TOKEN has no value here and is the empty text/, /environment: the approvals/],
  "reusable-call.yml": [
    /deploy-to.yml.*warning: .*secrets.TOKEN has no value here and is the empty text/,
    /environment: the approvals/,
  ],
  "docker-publish.yml": [/:9:.*the action docker:\/\/hadolint\/hadolint:latest runs in a container of its own/],
  "php-composer.yml": [/warning: .*with.tools: .* no such input here/, /warning: .*with.coverage: /],
  "gate-job.yml": [/warning: .*there is no machine for windows-latest here: the job is skipped/],
  "go-vet-test.yml": [/warning: .*there is no machine for macos-latest here: these combinations are left out/],
};

test.each(names)("%s is accepted unchanged", async (name) => {
  const found = await lint(name);
  expect(found.messages).toEqual((messages[name] ?? []).map((text) => expect.stringMatching(text)));
  expect(found.code).toBe(name === "docker-publish.yml" ? 2 : 0);
});

test.each(["monorepo-changes.yml", "rust-cross.yml", "reusable-call.yml"])(
  "%s is imported as Workflows that are in order",
  async (name) => {
    const imported = fakeEnvironment(files);
    expect(await runCommand(["workflow", "import", `/src/.github/workflows/${name}`], imported.env)).toBe(0);
    const { env, out } = fakeEnvironment(fakeFiles({ "ci.yaml": imported.out.text }));
    expect(await runCommand(["workflow", "lint", "ci.yaml"], env)).toBe(0);
    // The Runtimes are those of the cluster.
    const messages = out.text
      .split("\n")
      .filter((line) => line.startsWith("ci.yaml") && !/Runtime ubuntu-latest is not defined/.test(line));
    expect(messages).toEqual([]);
  },
);

test("an unsupported feature is reported, and appears as a comment in the import", async () => {
  const { env, out, err } = fakeEnvironment(files);
  expect(await runCommand(["workflow", "import", "/src/.github/workflows/docker-publish.yml"], env)).toBe(2);
  expect(out.text).toMatch(/^# \/src\/.*docker-publish\.yml:8:9: .*runs in a container of its own/);
  expect(err.text).toMatch(/runs in a container of its own/);
});

test("an imported workflow uses the latest commit, not the commit at import time", async () => {
  const { env, out } = fakeEnvironment({ ...files, repositoryOf: async () => ({ directory: "/src", sha: "c0ffee" }) });
  await runCommand(["workflow", "import", "/src/.github/workflows/rust-cross.yml"], env);
  expect([out.text.includes("github_sha"), out.text.includes("c0ffee")]).toEqual([true, false]);
});

test.each([
  [
    "a number that does not arrive as it is typed",
    "{py: [3.10, 3.9]}",
    [/:1:\d+: warning: 3\.10 is read as the number 3\.1/],
  ],
  ["a file that is nested without end", "[".repeat(100_000), [/nested too deeply/]],
])("%s is reported", async (_, matrix, expected) => {
  const text = `jobs: {a: {runs-on: ubuntu-latest, steps: [{run: x}], strategy: {matrix: ${matrix}}}}`;
  const { env, out } = fakeEnvironment(fakeFiles({ "ci.yml": text }));
  await runCommand(["workflow", "lint", "ci.yml"], env);
  const lines = out.text.split("\n").filter((line) => line.startsWith("ci.yml"));
  expect(lines).toEqual(expected.map((line) => expect.stringMatching(line)));
});

test("a problem in a script is reported once", async () => {
  const text = "jobs: {a: {runs-on: ubuntu-latest, steps: [{run: '${{ github.sha }}'}]}}";
  const { env, out } = fakeEnvironment(fakeFiles({ "ci.yml": text }));
  await runCommand(["workflow", "lint", "ci.yml"], env);
  expect(out.text.match(/cannot be used as a command name/g)).toHaveLength(1);
});
