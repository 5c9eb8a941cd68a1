import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { githubFiles } from "../github/recognize.ts";
import { runCommand } from "../main.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { formatProblems } from "./problem.ts";
import { parseFiles } from "./read.ts";

const fixtures = new URL("../../add-ons/github/fixtures/", import.meta.url);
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
  "/downloads/codecov/codecov-action@v4/action.yml": `name: Upload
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

/** The expected messages for workflows that are unsupported or only partly supported. */
const messages: Record<string, readonly RegExp[]> = {
  "docker-publish.yml": [/:8:9: warning: .*docker:\/\/hadolint\/hadolint:latest is a container action/],
  "php-composer.yml": [/warning: .*ignores the input "tools"/, /warning: .*ignores the input "coverage"/],
  "gate-job.yml": [/warning: .*the job is left out: .* windows-latest/],
  "go-vet-test.yml": [/warning: .*the job is left out: .* macos-latest/],
};

test.each(names)("%s is accepted unchanged", async (name) => {
  const found = await lint(name);
  expect(found.messages).toEqual((messages[name] ?? []).map((text) => expect.stringMatching(text)));
  expect(found.code).toBe(0);
});

test.each(["monorepo-changes.yml", "rust-cross.yml", "reusable-call.yml"])(
  "%s is imported as Workflows that are in order",
  async (name) => {
    const imported = fakeEnvironment(files);
    expect(await runCommand(["workflow", "import", `/src/.github/workflows/${name}`], imported.env)).toBe(0);
    const { env, out } = fakeEnvironment(fakeFiles({ "ci.yaml": imported.out.text }));
    expect(await runCommand(["workflow", "lint", "ci.yaml"], env)).toBe(0);
    // The cluster provides the Runtimes.
    const messages = out.text
      .split("\n")
      .filter((line) => line.startsWith("ci.yaml") && !/Runtime ubuntu-latest is not defined/.test(line));
    expect(messages).toEqual([]);
  },
);

test("an unsupported feature appears as a comment in the import", async () => {
  const { env, out } = fakeEnvironment(files);
  expect(await runCommand(["workflow", "import", "/src/.github/workflows/docker-publish.yml"], env)).toBe(0);
  expect(out.text).toMatch(/^# \/src\/.*docker-publish\.yml:8:9: .*is a container action/);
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
    [/:1:\d+: warning: .*3\.10 is read as the number 3\.1/],
  ],
  ["a file that is nested without end", "[".repeat(100_000), [/nested too deeply/]],
])("%s is reported", async (_, matrix, expected) => {
  const text = `jobs: {a: {runs-on: ubuntu-latest, steps: [{run: x}], strategy: {matrix: ${matrix}}}}\non: push`;
  const { env, out } = fakeEnvironment(fakeFiles({ "ci.yml": text }));
  await runCommand(["workflow", "lint", "ci.yml"], env);
  const lines = out.text.split("\n").filter((line) => line.startsWith("ci.yml"));
  expect(lines).toEqual(expected.map((line) => expect.stringMatching(line)));
});

test.each([
  [[], [/not in the image debian/, /needs a Docker engine/]],
  [["--isolated"], [/needs a Docker engine/]],
])("lint %j reports what will not work on a cluster", async (flags, expected) => {
  const text = "on: push\njobs: {a: {runs-on: ubuntu-latest, container: debian, steps: [{run: docker build .}]}}";
  const { env, out } = fakeEnvironment(fakeFiles({ "ci.yml": text }));
  await runCommand(["workflow", "lint", "ci.yml", ...flags], env);
  const lines = out.text.split("\n").filter((line) => line.startsWith("ci.yml"));
  expect(lines).toEqual(expected.map((line) => expect.stringMatching(line)));
});

const job = { "runs-on": "ubuntu-latest", steps: [{ run: "true" }] };
const calling = (uses: string, on = "push") => stringify({ on, jobs: { call: { uses } } });
const callable = (id: string) => stringify({ on: "workflow_call", jobs: { [id]: job } });

/** Reads the first file, unless other paths are given, and returns the resulting Workflows by name. */
async function read(inputFiles: Record<string, string>, paths = Object.keys(inputFiles).slice(0, 1), more = {}) {
  const { manifests, problems } = await parseFiles(paths, undefined, { ...fakeFiles(inputFiles), ...more }, "default", {
    dialect: githubFiles({ kind: "local", secrets: [] }),
  });
  const specs = manifests
    .filter(({ resource }) => resource.kind === "Workflow")
    .map(({ object }) => [object.metadata.name, object.spec as WorkflowSpec] as const);
  return { specs: new Map(specs), problems: formatProblems(problems) };
}

test.each([
  ["JSON", JSON.stringify({ on: "push", jobs: { a: job } })],
  ["indented JSON with tabs", JSON.stringify({ on: "push", jobs: { a: job } }, null, "\t")],
  ["YAML with an indented root", stringify({ on: "push", jobs: { a: job } }).replace(/^/gm, "  ")],
  [
    "YAML with a byte order mark and CRLF",
    `\uFEFF${stringify({ jobs: { a: job }, on: "push" }).replaceAll("\n", "\r\n")}`,
  ],
])("a workflow can be written as %s", async (_, text) => {
  const { specs, problems } = await read({ "ci.yml": text });
  expect(problems).toEqual([]);
  expect(specs.get("ci")?.jobs.a?.steps).toMatchObject([{ github: { step: { run: "true" } } }]);
});

test("a misspelled jobs key is reported as an error in a GitHub workflow", async () => {
  const { problems } = await read({ "ci.yml": stringify({ on: "push", job: { a: job } }) });
  expect(problems.join()).toMatch(/ci\.yml:2:1: .*job/);
});

test("a workflow from another repository is not confused with a local file of the same name", async () => {
  const { specs, problems } = await read({
    "/src/.github/workflows/ci.yml": calling("acme/shared/.github/workflows/ci.yml@v1"),
    "/src/.github/workflows/inner.yml": callable("ours"),
    "/downloads/acme/shared@v1/.github/workflows/ci.yml": calling("./.github/workflows/inner.yml", "workflow_call"),
    "/downloads/acme/shared@v1/.github/workflows/inner.yml": callable("theirs"),
  });
  expect(problems).toEqual([]);
  const calledBy = (spec: WorkflowSpec | undefined) => specs.get(spec?.jobs.call?.uses ?? "");
  expect(Object.keys(calledBy(calledBy(specs.get("ci")))?.jobs ?? {})).toEqual(["theirs"]);
});

test.each([
  ["acme/gone/.github/workflows/a.yml@v1", /ci\.yml:4:5: .*cannot call acme\/gone.*: no network/],
  ["./.github/workflows/missing.yml", /has no readable file \.github\/workflows\/missing\.yml/],
  ["./.github/workflows/loop.yml", /loop\.yml:4:5: .*in a cycle/],
  ["./.github/workflows/broken.yml", /broken\.yml:1:\d+: /],
])("a call to %s is rejected with the reason", async (uses, reason) => {
  const inputFiles = {
    "/src/.github/workflows/ci.yml": calling(uses),
    "/src/.github/workflows/loop.yml": calling("./.github/workflows/loop.yml", "workflow_call"),
    "/src/.github/workflows/broken.yml": "on: [",
  };
  const { problems } = await read(inputFiles, undefined, { download: async () => ({ error: "no network" }) });
  expect(problems.join("\n")).toMatch(reason);
});

test.each([
  ["ci.yml", "docs.yml"],
  ["docs.yml", "ci.yml"],
])("a file that is both named and called keeps its own event (%s, %s)", async (...order) => {
  const inputFiles = {
    "/src/.github/workflows/ci.yml": calling("./.github/workflows/docs.yml"),
    "/src/.github/workflows/docs.yml": stringify({ on: ["release", "workflow_call"], jobs: { a: job } }),
  };
  const { specs, problems } = await read(
    inputFiles,
    order.map((name) => `/src/.github/workflows/${name}`),
  );
  expect(problems).toEqual([]);
  expect(specs.get("docs")?.github?.settings?.context?.event_name).toBe("release");
});

test("an imported pull request workflow checks out its branch, not a pull request that it made up", async () => {
  const inputFiles = fakeFiles({ "ci.yml": stringify({ on: "pull_request", jobs: { a: job } }) });
  const repositoryOf = async () => ({ directory: "/src", sha: "c0ffee", branch: "topic" });
  const { env, out } = fakeEnvironment({ ...inputFiles, repositoryOf });
  await runCommand(["workflow", "import", "ci.yml"], env);
  expect(parse(out.text).spec.github.settings.context).toMatchObject({ ref: "refs/heads/topic", sha: "" });
});

test("strings that YAML 1.1 would read as other types survive an import", async () => {
  const text =
    "on: push\njobs: {a: {runs-on: x, steps: [{run: x}], strategy: {matrix: {on: [yes, off, 1_000, '010']}}}}";
  const { env, out } = fakeEnvironment(fakeFiles({ "ci.yml": text }));
  await runCommand(["workflow", "import", "ci.yml"], env);
  const { specs } = await read({ "imported.yaml": out.text });
  expect(specs.get("ci")?.jobs.a?.github?.strategy).toEqual({ matrix: { on: ["yes", "off", "1_000", "010"] } });
});

test("an action that cannot be downloaded gets a warning with the reason", async () => {
  const inputFiles = fakeFiles({
    "ci.yml": stringify({ on: "push", jobs: { a: { ...job, steps: [{ uses: "acme/tool@v1" }] } } }),
  });
  const { env, out } = fakeEnvironment({ ...inputFiles, download: async () => ({ error: "no network" }) });
  expect(await runCommand(["workflow", "lint", "ci.yml"], env)).toBe(0);
  expect(out.text).toMatch(/warning: .*acme\/tool@v1: no network/);
});

test("lint reports an unsupported encoding, and still checks the other files", async () => {
  const withoutOn = "jobs: {a: {runs-on: ubuntu-latest, steps: [{run: x}]}}";
  const { env, out, err } = fakeEnvironment(
    fakeFiles({ "a.yml": Uint8Array.of(0x23, 0xe9, 0x0a), "b.yml": withoutOn }),
  );
  expect(await runCommand(["workflow", "lint", "a.yml", "b.yml"], env)).toBe(2);
  expect(out.text).toContain("a.yml:1:1: unsupported text encoding. Save it as UTF-8.");
  expect(out.text).toContain("b.yml:1:1: warning: on: the workflow has no triggers");
  expect(err.text).toBe("2 files: 1 error, 1 warning\n");
});

test("a folder whose name starts with two dots is inside the repository", async () => {
  const text = "on: push\njobs: {a: {runs-on: ubuntu-latest, steps: [{run: make}]}}\n";
  const { env, out } = fakeEnvironment(fakeFiles({ "/src/..ci/build.yml": text }));
  expect(await runCommand(["workflow", "import", "/src/..ci/build.yml"], env)).toBe(0);
  expect(out.text).not.toContain(".github/workflows/build.yml");
});
