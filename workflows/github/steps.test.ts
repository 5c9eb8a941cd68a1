import { expect, test } from "vitest";
import { translateSteps } from "#workflows/testing/github.ts";
import { prelude } from "./shell.ts";

test("a step is named by its id, its name, its action or its first line, and no two alike", () => {
  const { steps } = translateSteps(
    String.raw`{name: b, run: x}, {id: B, name: c, run: x}, {name: "", run: "make all\nmore"}, {uses: actions/checkout@v4}, {run: ":"}`,
  );
  expect(steps.map(({ name }) => name)).toEqual(["b-2", "B", "make-all", "checkout", "step-5"]);
});

test("no step takes the name of the one that sets up the job, in any spelling", () => {
  const { steps } = translateSteps("{id: Set_Up_Job, run: x}");
  expect(steps.map(({ name }) => name)).toEqual(["Set_Up_Job-2"]);
});

test.each([
  ["{run: make}", { run: `${prelude()}make` }],
  ["{run: make, shell: sh}", { run: `${prelude()}make` }],
  ["{run: make, shell: bash, env: {A: 1}}", { shell: "bash", env: { A: "1" }, run: `${prelude()}make` }],
  [
    "{run: make, shell: 'bash --norc -ux {0}'}",
    { shell: "bash", run: `${prelude()}set +e +o pipefail; set +e -ux; make` },
  ],
  [
    "{run: make, shell: 'bash --login {0}'}",
    { shell: "bash", run: expect.stringMatching(/bash_profile.*set \+e ; make$/) },
  ],
  ["{run: make, working-directory: src}", { run: `${prelude("src")}make` }],
  [
    "{run: make, timeout-minutes: 2, continue-on-error: true}",
    { timeout: "120s", "continue-on-error": true, run: `${prelude()}make` },
  ],
  [
    `{run: 'make("\${{ github.sha }}")', shell: python, working-directory: src}`,
    { shell: "python", "working-directory": "src", run: "make(${{ inputs.github_sha }})" },
  ],
])("the step %s", (step, expected) => {
  expect(translateSteps(step)).toEqual({ steps: [{ name: "make", ...expected }], said: [] });
});

test("a value without quotes is as many words as it has, unless it is a secret", () => {
  const [step] = translateSteps(`{run: 'x \${{ github.sha }} "\${{ github.sha }}" \${{ secrets.TOKEN }}'}`).steps;
  expect(step?.run).toContain('x ${{ words(inputs.github_sha) }} "${{ inputs.github_sha }}" ${{ secrets.TOKEN }}');
});

test.each([
  ["{run: x, shell: pwsh}", "there is no shell pwsh here"],
  ["{run: x, shell: constructor}", "there is no shell constructor here"],
  ["{run: x, shell: 'bash -e --posix {0}'}", "the shell cannot be started with -e --posix here"],
  ["{uses: 'docker://alpine'}", "the action docker://alpine runs in a container of its own"],
  ["{uses: ./own}", "the action ./own runs in a container of its own"],
  ["{uses: a/b@v1}", "the action a/b@v1 is not built in, and its source is not at hand"],
])("%s is refused", (step, message) => {
  expect(translateSteps(step, "runs: {using: docker}").said).toEqual([`error jobs.a.steps[0]: ${message}`]);
});

test("an action gets what is given, else its defaults; what it leaves for the end comes last, the last first", () => {
  const action =
    "inputs: {A: {default: a}, b: {default: b}, c: }\nruns: {using: node20, pre: p.js, main: m.js, post: q.js}";
  const { steps } = translateSteps("{id: x, uses: ./own, with: {a: given}}, {id: y, uses: ./own}", action);
  expect(steps.map(({ name }) => name)).toEqual(["pre-x", "x", "pre-y", "y", "post-y", "post-x"]);
  expect(steps[1]?.env).toMatchObject({ GH_INPUT_0: "given", GH_INPUT_1: "b", GH_INPUT_2: "" });
  expect(steps.at(-1)?.if).toBe("(always()) && steps.x.outcome != 'skipped'");
});

test("the steps of a composite action are those of the job, and the last one has its name and its outputs", () => {
  const action = `outputs: {o: {value: "\${{ steps.In.outputs.v }}"}}
runs: {using: composite, steps: [{id: in, run: x, env: {V: "\${{ inputs.V }}"}}]}`;
  const { steps, said } = translateSteps("{id: x, uses: ./own, with: {v: given}, env: {E: e}}", action);
  expect(said).toEqual([]);
  expect(steps).toMatchObject([
    { name: "begin-x" },
    { name: "x-in", env: { E: "e", V: expect.stringContaining("given") } },
    { name: "x", env: { OUTPUT_0: expect.stringContaining("steps.x-in.outputs.v") } },
  ]);
});

test.each([
  ["checkout@v4, with: {ref: main, fetch-depth: 0}", { TO: ".", REF: "main", REPOSITORY: "", SUBMODULES: "" }],
  ["upload-artifact@v4, with: {path: out}", { NAME: "artifact", FILES: "out", IF_NONE: "warn", HIDDEN: "false" }],
  ["cache/save@v4, with: {key: ' k ', path: out}", { KEY: "k", FILES: "out" }],
  [
    "cache/restore@v4, with: {key: k, lookup-only: true}",
    { KEY: "k", FILES: "", RESTORE: "", MUST: "", LOOK: "true", ID: "restore" },
  ],
  [
    "setup-go@v5, with: {go-version-file: go.mod}",
    { PROGRAM: "go", VERSION_FLAG: "version", VERSION: "", VERSION_FILE: "go.mod" },
  ],
])("the script of actions/%s gets its inputs and their defaults", (step, env) => {
  expect(translateSteps(`{uses: actions/${step}}`)).toMatchObject({ steps: [{ env }], said: [] });
});

test("a cache is saved at the end of a job that went well, and an input without effect is told of", () => {
  expect(translateSteps("{uses: actions/cache@v4, with: {key: k, path: out, odd: 1}}, {run: x}")).toMatchObject({
    steps: [{ name: "cache" }, { name: "x" }, { name: "post-cache", if: "success()", env: { FILES: "out" } }],
    said: [expect.stringContaining("warning jobs.a.steps[0].with.odd")],
  });
});

test("what a condition asks of the machine a step before looks up, each thing once", () => {
  expect(translateSteps(`{run: x, if: "env.A || hashFiles('A') || env.B || env.A"}`).steps).toMatchObject([
    { name: "look-x", if: "always()" },
    { if: [0, 1, 2, 0].map((n) => `steps.look-x.outputs.value-${n}`).join(" || ") },
  ]);
});
