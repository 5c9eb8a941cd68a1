import { describe, expect, test } from "vitest";
import { parseWorkflow } from "./parse.ts";
import { fileLimits } from "./yaml.ts";

const withJob = (keys: string) => `on: push\njobs:\n  a: {runs-on: x, steps: [{run: x}], ${keys}}\n`;
const withStep = (step: string) => `on: push\njobs:\n  a:\n    runs-on: x\n    steps:\n      - ${step}\n`;
const findingsOf = (text: string) =>
  parseWorkflow(text).findings.map(({ severity, path, message }) => `${severity} ${path}: ${message}`);

test("an error names the field as it is written, with its position", () => {
  expect(parseWorkflow(withStep("run: x\n        working-dir: y"))).toMatchObject({
    findings: [{ path: "jobs.a.steps[0].working-dir", line: 7, column: 9, message: "unexpected value 'working-dir'" }],
  });
});

test.each([
  [withJob("colour: red"), /^error jobs.a.colour: unexpected value/],
  [withJob("constructor: red"), /^error jobs.a.constructor: unexpected value/],
  [
    withJob("").replace("push", "{schedule: ['0 0 * * *']}"),
    /^error on.schedule\[0\]: unexpected string; the value must be a map/,
  ],
  [withJob("needs: b"), /^error jobs: .* no dependencies/],
  [withJob("if: env.A"), /^error jobs.a.if: unrecognized named-value: 'env'/],
  [withJob("env: {A: 1, a: 2}"), /^error jobs.a.env.a: 'a' is already defined/],
  [withJob("strategy: {matrix: {os: []}}"), /^error jobs.a.strategy.matrix.os: "os" has no values/],
  [withJob("concurrency: {group: g, queue: max, cancel-in-progress: true}"), /^error jobs.a.concurrency.queue/],
  [withJob("timeout-minutes: !!int '3'"), /^error jobs.a.timeout-minutes: .* tag/],
  [withJob("env: {A: {{ x }}}"), /^error jobs.a.env.A: a key cannot be a list or a map/],
  [withStep("uses: checkout@v4"), /^error jobs.a.steps\[0\].uses: .* not a valid action/],
  [withStep("run: |\n          a\n          ${{ nothing }}"), /^error jobs.a.steps\[0\].run: unrecognized named-value/],
  [withStep(`run: \${{ 1 }}${"x".repeat(21_000)}`), /^error jobs.a.steps\[0\].run: .* 21000 characters/],
  ["jobs: {a: text}", /^error jobs.a: unexpected value/],
  ["jobs: {a: {runs-on: x}}", /^error jobs.a: the job has no steps/],
  ["jobs: {a: {uses: a/b@v1}}", /^error jobs.a.uses: .* not a valid workflow/],
  ["jobs: {a: {uses: ./b.yml, runs-on: x}}", /^error jobs.a/],
  ["jobs: [", /^error : /],
])("a file that GitHub rejects is rejected: %.70j", (text, finding) => {
  expect(parseWorkflow(text).workflow).toBeUndefined();
  expect(findingsOf(text)).toContainEqual(expect.stringMatching(finding));
});

test.each([
  ["an expression as the whole env", withJob("env: '${{ fromJSON(vars.ENV) }}'")],
  ["an expression as the whole strategy", withJob("strategy: '${{ fromJSON(vars.S) }}'")],
  ["a no-break space in an expression", withStep("run: echo ${{ github.sha\u00a0}}")],
  ["a comment directly after a bracket", withStep("{run: x}#comment")],
  ["a quoted string with too little indentation", withStep('run: "echo\n  hello"')],
  ["a list with too little indentation", withStep("{run: x,\n  name: y}")],
])("GitHub accepts %s", (_, text) => expect(findingsOf(text)).toEqual([]));

test.each([
  [
    withJob("").replace("push", "{workflow_dispatch: {inputs: {a: }}}"),
    "warning on.workflow_dispatch.inputs.a: unexpected value ''",
  ],
  [withJob("env: {V: 3.10}"), "warning jobs.a.env.V: 3.10 is read as the number 3.1, as on GitHub"],
  [withJob("").replace("push", "{push: {branch: main}}"), "warning on.push.branch: unexpected value 'branch'"],
])("a likely mistake is a warning: %j", (text, finding) => expect(findingsOf(text)).toEqual([finding]));

test("triggers are a map, and an empty variable is an empty string", () => {
  expect(parseWorkflow(withJob("env: {A: }").replace("push", "[release, push]")).workflow).toEqual({
    on: { release: {}, push: {} },
    jobs: { a: { "runs-on": "x", steps: [{ run: "x" }], env: { A: "" } } },
  });
});

describe("anchors", () => {
  test("an alias stands for the latest value with its anchor", () => {
    const { workflow } = parseWorkflow(
      "env: {A: &v 1, B: &v 2}\njobs:\n  a: &job {runs-on: x, steps: [{run: *v}]}\n  b: *job",
    );
    expect(workflow?.jobs.b?.steps).toEqual([{ run: 2 }]);
  });

  test("a merge key is rejected with advice", () => {
    const { findings } = parseWorkflow("jobs:\n  a: &job {runs-on: x, steps: [{run: x}]}\n  b: {<<: *job}");
    expect(findings[0]?.advice).toContain("GitHub does not support merge keys");
  });

  const doubling = Array.from({ length: 40 }, (_, n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`).join("\n");

  test.each([
    ["an alias without an anchor", "jobs: *none", "no anchor &none"],
    ["an alias that contains itself", "jobs: &a [*a]", "nested more than 50 levels"],
    ["aliases that double", `a0: &a0 x\n${doubling}`, "with its aliases expanded"],
    [
      "many aliases of a long string",
      `a: &a ${"x".repeat(100_000)}\nb: [${"*a, ".repeat(20)}]`,
      "with its aliases expanded",
    ],
    ["deep nesting", `jobs: ${"[".repeat(100_000)}`, "nested too deeply"],
    ["a large file", "#".repeat(fileLimits.characters + 1), "the limit is"],
  ])("%s gets one clear error", (_, text, message) => {
    expect(findingsOf(text)).toEqual([expect.stringContaining(message)]);
  });
});

const withDispatch = (inputs: string, keys = "") =>
  withJob(keys).replace("push", `{workflow_dispatch: {inputs: ${inputs}}}`);

test.each([
  ["{a: {type: choice, options: {x: y}}}", { a: { type: "choice" } }],
  ["{a: {type: choice, options: x}}", { a: { type: "choice" } }],
  ["{a: {options: [{toString: 1}], default: {toString: 1}, required: true}}", { a: { required: true } }],
  ["{a: text}", { a: {} }],
  ["[a]", {}],
  ["text", {}],
])("the dispatch inputs %s get a warning, and lose their values of the wrong type", (inputs, kept) => {
  const text = withDispatch(inputs);
  expect(findingsOf(text)[0]).toMatch(/^warning on.workflow_dispatch.inputs/);
  expect(parseWorkflow(text).workflow?.on.workflow_dispatch).toEqual({ inputs: kept });
});

test("mistakes in the dispatch inputs do not hide an error elsewhere", () => {
  const inputs = Array.from({ length: 60 }, (_, index) => `i${index}: []`);
  expect(findingsOf(withDispatch(`{${inputs.join(", ")}}`, "env: [a]"))).toEqual([
    expect.stringMatching(/^error jobs.a.env: /),
  ]);
});
