import { basename } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { stringify } from "yaml";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runCommand } from "../main.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { joined, run, runtime } from "../testing/manifests.ts";
import { prepare } from "./prepare.ts";

const job = (more: object = {}) => ({ "runs-on": "ubuntu-latest", steps: [{ run: "make" }], ...more });
const ci = {
  on: ["pull_request", "push"],
  jobs: {
    build: job(),
    test: job({
      needs: "build",
      "runs-on": "${{ matrix.os }}",
      strategy: { matrix: { os: ["ubuntu-latest", "big-runner"], node: [22, 24] } },
      steps: [
        { name: "Test", run: "make test" },
        { if: "matrix.node == 24", run: "make coverage" },
      ],
    }),
    publish: job({ if: "github.ref_type == 'tag'" }),
    announce: job({ needs: "publish" }),
    report: job({ needs: "build", if: "needs.build.outputs.changed" }),
  },
};

function environment(files: Readonly<Record<string, object | string>>) {
  const texts = Object.entries(files).map(([name, content]) => [
    /\.yml$/.test(name) ? `${process.cwd()}/.github/workflows/${name}` : name,
    typeof content === "string" ? content : stringify(content),
  ]);
  const fake = fakeFiles(Object.fromEntries(texts));
  return fakeEnvironment({
    ...fake,
    read: (path) => fake.read(path.startsWith(".github") ? `${process.cwd()}/${path}` : path),
    list: async (path) => (path.startsWith(".github") ? undefined : fake.list(path)),
    repositoryOf: async () => ({ directory: process.cwd(), sha: "c0ffee", branch: "topic" }),
    changedFiles: async () => ["src/main.c"],
  });
}

async function krt(args: string, files: Readonly<Record<string, object | string>> = { "ci.yml": ci }) {
  const { env, out, err } = environment(files);
  const code = await runCommand(["local", "run", ...args.split(" ")], env);
  return { code, lines: out.text.split("\n"), err: err.text };
}

describe("--dry-run", () => {
  test("shows what happens to each job, instance and step", async () => {
    const { code, lines } = await krt("--dry-run --matrix node:22");
    expect(code).toBe(0);
    expect(lines[0]).toBe("Workflow ci (.github/workflows/ci.yml), event push, ref refs/heads/topic");
    expect(lines).toEqual(
      expect.arrayContaining([
        "  test (os: ubuntu-latest, node: 22) runs on this-machine",
        "    - Test",
        "    - make coverage (skipped)",
        "  test (os: ubuntu-latest, node: 24) is left out: --matrix selects node: 22, not 24",
        "  test (os: big-runner, node: 22) is left out: this machine does not match runs-on: big-runner",
        "  publish is skipped: `if` is false",
        "  announce is skipped: it needs publish, which is skipped",
        "  report may run on this-machine",
      ]),
    );
  });

  test("shows the jobs of a called workflow, with the inputs of the call", async () => {
    const { lines } = await krt(".github/workflows/ci.yml --dry-run", {
      "ci.yml": { on: "push", jobs: { call: { uses: "./.github/workflows/docs.yml", with: { deploy: false } } } },
      "docs.yml": {
        on: { workflow_call: { inputs: { deploy: { type: "boolean", default: true } } } },
        jobs: { deploy: job({ if: "inputs.deploy" }) },
      },
    });
    expect(lines.slice(1, 3)).toEqual(["  call runs", "    deploy is skipped: `if` is false"]);
  });

  test("reports a required input that is missing, as the run would", async () => {
    const on = { workflow_dispatch: { inputs: { version: { required: true } } } };
    const { code, err } = await krt(".github/workflows/ci.yml --dry-run", { "ci.yml": { on, jobs: { a: job() } } });
    expect([code, err]).toEqual([2, expect.stringContaining("--set version=VALUE")]);
  });

  test.each([
    ["--job test", ["  build runs on this-machine", "  report is left out: --job does not select this job"]],
    ["-P big-runner=this-machine", ["  test (os: big-runner, node: 22) runs on this-machine"]],
    ["-P big-runner=-self-hosted", ["  test (os: big-runner, node: 22) runs on this-machine"]],
    ["--event-file tag.json", ["  announce runs on this-machine"]],
  ])("reflects %s", async (flags, expected) => {
    const { lines } = await krt(`--dry-run ${flags}`, { "ci.yml": ci, "tag.json": '{"ref": "refs/tags/v1"}' });
    expect(lines).toEqual(expect.arrayContaining(expected));
  });

  test("accepts a file whose only job has an unknown label", async () => {
    const { code, err } = await krt("--dry-run", { "ci.yml": { on: "push", jobs: { a: job({ "runs-on": "big" }) } } });
    expect([code, err]).toEqual([0, expect.stringContaining("--platform big=this-machine")]);
  });

  test("runs an imported Workflow on this machine", async () => {
    const imported = environment({ "ci.yml": ci });
    await runCommand(["workflow", "import", ".github/workflows/ci.yml"], imported.env);
    const { lines } = await krt("imported.yaml --dry-run", { "imported.yaml": imported.out.text });
    expect(lines).toContain("  test (os: ubuntu-latest, node: 22) runs on this-machine");
  });
});

describe("with no file", () => {
  const only = (on: object | string, id = "a") => ({ on, jobs: { [id]: job() } });
  const repository = {
    "all.yml": { on: "push", jobs: { call: { uses: "./.github/workflows/called.yml" } } },
    "called.yml": only({ push: { paths: ["src/**"] }, workflow_call: {} }),
    "disabled.yml": "# on: push\n",
    "docs.yml": only({ push: { paths: ["docs/**"] } }),
    "main.yml": only({ push: { branches: ["main"] }, pull_request: {} }),
    "release.yml": only("release", "upload"),
  };

  test.each([
    ["", ["all", "called"]],
    [" --event pull_request", ["main"]],
    [" --job upload", ["release"]],
    [" --workflow docs", ["docs"]],
  ])("krt local run%s selects the workflows %j", async (flags, names) => {
    const { lines } = await krt(`--dry-run${flags}`, repository);
    expect(lines.flatMap((line) => /^Workflow (\S+)/.exec(line)?.[1] ?? [])).toEqual(names);
  });

  test("each workflow that a filter excludes is reported", async () => {
    expect((await krt("--dry-run", repository)).err.trim().split("\n")).toEqual([
      "Skipping .github/workflows/disabled.yml: it is not a valid workflow. To see why, use krt workflow lint.",
      "Skipping .github/workflows/docs.yml: its filters exclude all changed files",
      "Skipping .github/workflows/main.yml: its filters exclude the branch topic",
    ]);
  });

  test("an invalid file stops only the commands that might run it", async () => {
    const files = { "ci.yml": ci, "bad.yml": "on: push\njobs: {a: {}}" };
    const skipped = { code: 0, err: expect.stringContaining("Skipping .github/workflows/bad.yml") };
    expect(await krt("--list", files)).toMatchObject(skipped);
    expect(await krt("--job build --dry-run", files)).toMatchObject(skipped);
    expect(await krt("--dry-run", files)).toMatchObject({ code: 2, err: expect.stringContaining("specify its file") });
  });

  test("--list shows the jobs for all events", async () => {
    const { lines } = await krt("--list", repository);
    expect(lines.map((line) => line.split(/\s+/))).toContainEqual([
      ".github/workflows/release.yml",
      "upload",
      "-",
      "release",
      "-",
    ]);
  });

  test.each([
    [{}, /there are no workflows in/],
    [{ "release.yml": only("release") }, /no workflow in .* is triggered by this push event/],
    [{ "ci.yml": ci, "bad.yml": "on: push\njobs: {a: {}}" }, /bad\.yml:2:/],
  ])("it is an error if nothing can run (%#)", async (files, message) => {
    expect(await krt("--dry-run", files)).toMatchObject({ code: 2, err: expect.stringMatching(message) });
  });
});

test("flags override the files that they accompany, and reach the Workflow and its run", async () => {
  const { env } = environment({ "ci.yml": ci, ".env": "A=file\nB=file\n", ".vars": "region=eu\n" });
  const flags = { env: ["B=a=b", "C"], envFile: [".env"], varFile: [".vars"], parallelism: 2 };
  const options = { namespace: undefined, set: {}, workflows: [], ...flags };
  const [execution] = (await prepare([], options, { ...env, variables: { C: "shell" } })).executions;
  expect((execution?.manifest.object.spec as WorkflowSpec | undefined)?.github?.settings).toMatchObject({
    env: { A: "file", B: "a=b", C: "shell" },
    vars: { REGION: "eu" },
  });
  expect(execution?.object.spec).toMatchObject({ parallelism: 2 });
});

test.each([
  ["--job tset", /no job "tset"\s+Did you mean test\?/],
  ["--matrix node", /Use the format KEY:VALUE/],
  ["--matrix nodes:22", /matrix key "nodes"\s+Did you mean node\?/],
  ["--matrix node:20", /no instance has the value "20" for node\s+Available values: 22, 24/],
  ["--platform big-runner=node:20", /"node:20" is not a valid Runtime name/],
  ["--platform big-runner=gpu", /Runtime gpu is not defined in the files/],
  ["--env UNSET", /UNSET is not set/],
  ["--event event.json", /use --event-file/],
  ["--event-file list.json", /list\.json does not contain a JSON object/],
  ["--event-file large.json", /the limit is 65536/],
  ["--parallelism 0", /from 1 to 256/],
])("%s is rejected before a cluster starts", async (flags, message) => {
  const files = { "ci.yml": ci, "list.json": "[]", "large.json": JSON.stringify({ body: "x".repeat(70_000) }) };
  expect(await krt(`.github/workflows/ci.yml ${flags}`, files)).toMatchObject({
    code: 2,
    err: expect.stringMatching(message),
  });
});

test("a flag for GitHub workflows is rejected for manifests", async () => {
  const { code, err } = await krt("run.yaml --env A=b", { "run.yaml": joined(runtime, run) });
  expect([code, err]).toEqual([2, expect.stringContaining("--env applies only to GitHub workflow files")]);
});

test.each([
  ["pull_request", /use --event pull_request/],
  ["-n -j build", /use --dry-run/],
  ["-n", /^krt: .*\n.*use --dry-run/],
  ["-s TOKEN", /pass --secret NAME/],
  ["-W ci.yml", /as an argument/],
  ["--input=a=b", /use --set NAME=VALUE/],
])("act's %s gets advice", async (args, message) => {
  expect(await krt(args)).toMatchObject({ code: 2, err: expect.stringMatching(message) });
});

test("a file that act would read automatically gets a hint, unless a flag selects a file", async () => {
  const { err } = await krt("--dry-run --var-file .vars", { "ci.yml": ci, ".secrets": "A=b", ".vars": "A=b" });
  expect(err.split("\n").filter((line) => line.startsWith("Note:"))).toEqual([
    "Note: krt does not read .secrets automatically. To use it, add --secret-file .secrets.",
  ]);
});

test("a local run uses XDG_CACHE_HOME, and gives a repository without a remote an owner", async () => {
  vi.stubEnv("XDG_CACHE_HOME", "/caches");
  onTestFinished(() => void vi.unstubAllEnvs());
  const options = { namespace: undefined, set: {}, workflows: [] };
  const [execution] = (await prepare([], options, environment({ "ci.yml": ci }).env)).executions;
  expect((execution?.manifest.object.spec as WorkflowSpec | undefined)?.github?.settings).toMatchObject({
    runner: { RUNNER_CACHE: "/caches/kruntimes/actions", RUNNER_TOOL_CACHE: "/caches/kruntimes/tools" },
    context: { repository: `local/${basename(process.cwd())}`, repository_owner: "local" },
  });
});

describe("built-in Runtimes", () => {
  async function definitionsOf(text: string) {
    const options = { namespace: undefined, set: {}, workflows: [] };
    const { definitions } = await prepare(["a.yaml"], options, environment({ "a.yaml": text }).env);
    return definitions.map(({ object }) => object);
  }

  test("a file without a Runtime gets the built-in Runtime and a store", async () => {
    expect(await definitionsOf(run)).toMatchObject([
      { metadata: { name: "artifacts" } },
      { metadata: { name: "bash" }, spec: { artifactStore: { filesystem: { volumeClaimName: "artifacts" } } } },
    ]);
  });

  test("a Runtime in the files takes precedence", async () => {
    expect(await definitionsOf(joined(runtime, run))).toMatchObject([
      { spec: { template: { spec: { containers: [{ image: "debian" }] } } } },
    ]);
  });

  test("a built-in Runtime shares the store of a Runtime in the files", async () => {
    const customRuntime = `${runtime.replace("bash", "own")}  artifactStore: {driver: S3, s3: {bucket: files}}\n`;
    const spec = { artifactStore: { s3: { bucket: "files" } } };
    expect(await definitionsOf(joined(customRuntime, run))).toMatchObject([
      { spec },
      { metadata: { name: "bash" }, spec },
    ]);
  });
});
