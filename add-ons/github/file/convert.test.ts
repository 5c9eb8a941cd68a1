import { describe, expect, test } from "vitest";
import { workflowErrors } from "#workflows/compile/workflow.ts";
import { plainJobs } from "#workflows/plain/jobs.ts";
import { importGithub } from "../testing/import-github.ts";

const job = (keys = "", steps = "{run: x}") => `jobs: {a: {runs-on: ubuntu-latest, steps: [${steps}], ${keys}}}`;
const local = {
  settings: { machine: { runtime: "here", os: "linux", arch: "x64" } },
  hasSecret: () => false,
  hasProgram: () => false,
} as const;
const composite = (steps: string) => `runs: {using: composite, steps: [${steps}]}`;

function stepNames(steps: string, files: Record<string, string> = {}) {
  const { ci = { jobs: {} } } = importGithub(job("", steps), files).specs;
  expect(workflowErrors(ci)).toEqual([]);
  return plainJobs(ci).a?.steps?.map(({ name }) => name);
}

test("steps and expressions are stored as they are written", () => {
  const { specs, findings } = importGithub(
    job("if: github.sha, env: {A: 1}", "{name: Build it, run: 'make ${{ env.A }}'}"),
  );
  expect([findings, specs.ci?.jobs.a]).toEqual([
    [],
    {
      if: "github.sha",
      "runs-on": "ubuntu-latest",
      github: { "runs-on": "ubuntu-latest", env: { A: 1 } },
      steps: [{ id: "Build-it", name: "Build it", github: { step: { name: "Build it", run: "make ${{ env.A }}" } } }],
    },
  ]);
});

test("a step is named after its ID, its name, its action or its script, and no two names collide", () => {
  const steps = `{name: b, run: x}, {id: B, run: x}, {uses: actions/checkout@v4}, {run: ":"}, {id: Set_Up_Job, run: x}, {id: _, run: x}`;
  expect(stepNames(steps)).toEqual(["set-up-job", "b-2", "B", "checkout", "step-4", "Set_Up_Job-2", "step-6"]);
});

test("a step's title is its name, or what it runs", () => {
  const { ci = { jobs: {} } } = importGithub(
    job("", String.raw`{name: Build it, run: x}, {run: "make\nmore"}, {uses: actions/cache@v4}`),
  ).specs;
  expect(plainJobs(ci).a?.steps?.map(({ title }) => title)).toEqual([
    "Set up job",
    "Build it",
    "Run make",
    "Run actions/cache@v4",
    "Post Run actions/cache@v4",
  ]);
});

test("pre scripts come first, and post scripts come last in reverse order", () => {
  const files = { "a/b@v1": "runs: {using: node20, pre: p, main: m, post: q}", "./c": composite("{uses: a/b@v1}") };
  expect(stepNames("{id: x, uses: a/b@v1}, {id: post-x, run: x}, {id: y, uses: ./c}", files)).toEqual([
    ...["set-up-job", "pre-x", "x", "post-x-2", "y"],
    ...["post-y", "post-x", "complete-job"],
  ]);
});

test.each([
  ["{required: true, description: why}", { type: "string", required: true, description: "why" }],
  ["{type: environment}", { type: "string" }],
  ["{required: true, type: number, default: 0}", { type: "number", default: 0 }],
  ["{type: choice, options: [1, b]}", { type: "choice", options: ["1", "b"] }],
  ["{type: choice}", { type: "string" }],
  ["null", { type: "string" }],
])("the input %s is declared", (input, expected) => {
  expect(importGithub(`on: {workflow_dispatch: {inputs: {v: ${input}}}}\n${job()}`).specs.ci?.inputs?.v).toEqual(
    expected,
  );
});

test("an input is not required for an event that has no inputs", () => {
  const { specs } = importGithub(`on: {push: , workflow_dispatch: {inputs: {v: {required: true}}}}\n${job()}`);
  expect(specs.ci?.inputs?.v).toEqual({ type: "string" });
});

test("a stored schedule runs the latest commit", () => {
  const text = `on: {schedule: [{cron: "0 3 * * *"}]}\n${job()}`;
  const { ci = { jobs: {} } } = importGithub(text).specs;
  expect(ci.on).toMatchObject({
    schedule: [{ cron: "0 3 * * *", inputs: { github_event_name: "schedule", github_sha: "" } }],
  });
  expect(workflowErrors(ci)).toEqual([]);
  expect(importGithub(text, {}, { schedule: "check" }).specs.ci?.on).toBeUndefined();
});

test.each([
  [
    job("", "{uses: 'docker://alpine'}"),
    /^jobs.a.steps\[0\].uses: this step fails if it is reached: .* container action/,
  ],
  [job("", "{uses: ./outer}"), /^jobs.a.steps\[0\].uses: .* .\/image is a container action/],
  [job("", "{uses: ./loop}"), /^jobs.a.steps\[0\].uses: .* nested more than/],
  [job("", "{uses: a/b@v1}"), /^jobs.a.steps\[0\].uses: .* could not read the action a\/b@v1/],
  [job("defaults: {run: {shell: pwsh}}"), /^jobs.a.steps\[0\].shell: .* pwsh is not installed/],
  [job("", "{uses: actions/cache@v4, with: {odd: 1}}"), /^jobs.a.steps\[0\].with.odd: .* ignores/],
  [job("", "{run: x, background: true}"), /^jobs.a.steps\[0\].background: .* this step fails/],
  [job("", "{run: x, background: true}, {wait-all: }"), /^jobs.a.steps\[0\].background: .* one at a time/],
  [job("", "{parallel: [{run: x}, {run: y}]}"), /^jobs.a.steps\[0\].parallel: .* one at a time/],
  [job("", "{run: 'x ${{ toJSON(secrets) }}'}"), /^jobs.a.steps\[0\]: .* only receives the secrets that it names/],
  [job("env: {A: '${{ secrets.s }}'}"), /^jobs.a: secrets.S has no value/],
  [job("if: 'always() && ${{ false }}'"), /^jobs.a.if: .* always true/],
  [job().replace("latest", "lastest"), /^jobs.a.runs-on: ubuntu-lastest is not a standard label/],
  [job("", "{uses: ./no-shell}"), /^jobs.a.steps\[0\].uses: .* runs.steps\[0\] has run, so it must also have shell/],
  [job("", "{run: '${{ vars.CMD }}'}"), /^jobs.a.steps\[0\].run: .* vars.CMD .* would run as a command/],
  [job("", "{run: 'sudo ${{ github.event.repository.name }} -v'}"), /^jobs.a.steps\[0\].run: .* as a command/],
  [job("", `{run: 'eval "\${{ vars.CMD }}"'}`), /^jobs.a.steps\[0\].run: this step fails for most values/],
  [
    `on: {workflow_dispatch: {inputs: {c: {type: string}}}}\n${job("", "{run: '${{ inputs.c }}'}")}`,
    /^jobs.a.steps\[0\].run: .* inputs.c /,
  ],
  [job("container: node"), /^jobs.a.runs-on: .* not in the image node/],
  [job("services: {db: {image: x, volumes: [a]}}"), /^jobs.a.services.db.volumes/],
  [job().replace("latest", "24.04-arm"), /^jobs.a.runs-on: .* arm64 runner/],
  [job("", "{uses: 'docker://x'}").replace("ubuntu", "macos"), /^jobs.a.runs-on: the job is left out.* macos-latest/],
])("what differs from GitHub is one warning: %s", (text, finding) => {
  const files = {
    "./outer": composite("{uses: $/image}"),
    "./image": "runs: {using: docker}",
    "./no-shell": composite("{run: x}"),
    "./loop": composite("{uses: ./loop}"),
  };
  const { findings } = importGithub(text, files, local);
  expect(findings.map((finding) => finding.replace(/^warning /, ""))).toEqual([expect.stringMatching(finding)]);
});

test.each([
  "echo ${{ vars.A }}",
  "${{ matrix.command }} ${{ vars.A }}",
  "${{ vars.A && 'make' || 'ninja' }}",
  "${{ vars.HOME }}/bin/tool",
  "echo $(( ${{ vars.A }} + 1 ))",
  "[[ ${{ vars.A }} -gt 1 ]]",
  "if ${{ github.event.forced }}; then x; fi",
  "${{ github.event.forced }} && x",
])("the script %s gets no warning", (run) => {
  expect(importGithub(job("", JSON.stringify({ run })), {}, local).findings).toEqual([]);
});

test.each(["ubuntu-22.04", "ubuntu-slim", "ubuntu-latest-16-cores", "[self-hosted, ubuntu-big]"])(
  "runs-on: %s gets no warning",
  (label) => expect(importGithub(job().replace("ubuntu-latest", label), {}, local).findings).toEqual([]),
);

test("composite actions that branch at every level are inspected once each", () => {
  const level = (n: number) =>
    composite(n === 0 ? "{uses: actions/download-artifact@v4}" : `{uses: ./a${n - 1}},`.repeat(20));
  const files = Object.fromEntries(Array.from({ length: 9 }, (_, n) => [`./a${n}`, level(n)]));
  const { specs, findings } = importGithub(job("", "{uses: ./a8}"), files);
  expect([findings, specs.ci?.jobs.a?.steps?.[0]?.github?.downloads]).toEqual([[], true]);
});

describe("called workflows", () => {
  const callable = (call = "", keys = "") => `on: {workflow_call: {${call}}}\n${job(keys)}`;

  test("files with the same name in different repositories are different Workflows", () => {
    const { specs, findings } = importGithub(
      "jobs: {a: {uses: $/b.yml}, b: {uses: o/r/b.yml@v1}, c: {uses: o/r/ci.yml@v2}}",
      {
        "./b.yml": callable(),
        "o/r/b.yml@v1": callable(),
        "o/r/b.yml@v2": callable(),
        "o/r/ci.yml@v2": "on: workflow_call\njobs: {a: {uses: ./b.yml}}",
      },
    );
    const origins = Object.values(specs.ci?.jobs ?? {}).map(({ uses = "" }) => specs[uses]?.github?.origin?.ref);
    expect([findings, origins, Object.keys(specs).length]).toEqual([[], [undefined, "v1", "v2"], 5]);
  });

  test("a called workflow can read the contents without permission, and its declared secrets come from its caller", () => {
    const called = callable("secrets: {t: }", "permissions: {contents: read}, env: {T: '${{ secrets.t }}'}");
    const text = "jobs: {a: {uses: ./b.yml, permissions: {}, secrets: {t: x}}}";
    expect(importGithub(text, { "./b.yml": called }, local).findings).toEqual([]);
  });

  test.each([
    ["uses: o/r/none.yml@v1", callable(), /uses: cannot call o\/r\/none.yml@v1/],
    ["uses: ./b.yml", job(), /uses: .* cannot be called/],
    ["uses: ./2-ci.yml", callable(), /uses: .* both be stored as Workflow "ci"/],
    ["uses: ./b.yml, with: {x: 1}", callable(), /with.x: .* has no input "x"/],
    ["uses: ./b.yml", callable("inputs: {x: {type: string, required: true}}"), /with: .* requires the input "x"/],
    ["uses: ./b.yml, with: {X: yes}", callable("inputs: {x: {type: boolean}}"), /with.X: "yes" is not a boolean/],
    ["uses: ./b.yml, secrets: {x: y}", callable(), /secrets.x: .* has no secret "x"/],
    ["uses: ./b.yml", callable("secrets: {x: {required: true}}"), /secrets: .* requires the secret "x"/],
    [
      "uses: ./b.yml, permissions: read-all",
      callable("", "permissions: {issues: write}"),
      /uses: .* requests issues: write/,
    ],
  ])("a job with %s is rejected if the called file does not match", (keys, called, finding) => {
    const { findings } = importGithub(`jobs: {a: {${keys}}}`, { "./b.yml": called, "./2-ci.yml": called });
    expect(findings).toEqual([expect.stringMatching(new RegExp(`^error jobs.a.${finding.source}`))]);
  });
});

test.each([
  [{ env: { A: "1" } }, {}, "spec.env"],
  [{}, { timeout: "1m" }, "spec.jobs.a.timeout"],
  [{}, { if: "a b" }, "spec.jobs.a.if"],
  [{}, { github: { colour: "red" } }, "spec.jobs.a.github.colour"],
  [{}, { steps: [{ id: "s", github: { step: { run: "${{ a }}" } } }] }, "spec.jobs.a.steps[0].github"],
  [{ github: undefined }, { github: undefined }, "spec.jobs.a.steps[0].github"],
])("admission rejects an imported Workflow after the edit %j %j", (top, keys, path) => {
  const { ci } = importGithub(job()).specs;
  const edited = JSON.parse(JSON.stringify({ ...ci, ...top, jobs: { a: { ...ci?.jobs.a, ...keys } } }));
  expect(workflowErrors(edited).map((error) => error.path)).toEqual([path]);
});
