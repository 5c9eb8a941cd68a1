import { expect, test } from "vitest";
import type { StepSpec } from "#api/kinds/job.ts";
import { compileWorkflow, workflowErrors } from "#workflows/compile/workflow.ts";
import { stepsOf } from "#workflows/plan.ts";
import { evaluateString } from "../expression.ts";
import { builtInCall } from "./built-in-request.ts";

const workflow = (step: StepSpec) => ({
  jobs: { a: { "runs-on": "bash", steps: [{ id: "s", run: "true" }, step] } },
});
const cache = (key: unknown) => ({ uses: "actions/cache@v4", with: { path: "a", key } });

const outputs = { lock: "go.sum", code: "') }} ${{ github.token", list: '["x", "y"]' };
const values = { steps: { s: { outcome: "success", outputs } }, job: { attempt: 1 } };
const hashFiles = (patterns: readonly string[]) => (patterns.includes("none") ? "" : `<${patterns}>`);

/** Evaluates an input as the controller and then the step runner do. */
function inputOf(step: StepSpec, name = "key"): string {
  const compiled = compileWorkflow(workflow(step));
  const job = compiled.ok ? compiled.plan.jobs.get("a") : undefined;
  const work = job && stepsOf(job)[1]?.work;
  if (work?.kind !== "builtIn") throw new Error(JSON.stringify(compiled));

  const { task, contexts } = builtInCall(work, values, { jobStatus: "success" }).request;
  const inputs = "step" in task && typeof task.step.with === "object" ? task.step.with : {};
  return evaluateString(inputs[name], { contexts, hashFiles });
}

test.each([
  ["hashFiles('a', '!b')", "<a,!b>"],
  ["HASHFILES(steps.s.outputs.lock)", "<go.sum>"],
  ["hashFiles(steps.s.outputs.code)", `<${outputs.code}>`],
  ["hashFiles('it''s ''a''')", "<it's 'a'>"],
  ["format('{0}-{1}', job.attempt, hashFiles('a'))", "1-<a>"],
  ["words(hashFiles('a'))", "<a>"],
  ["join(fromJSON(steps.s.outputs.list), hashFiles('a'))", "x<a>y"],
  ["fromJSON(format('[\"{0}\"]', hashFiles('a')))[0]", "<a>"],
  ["join(fromJSON(format('[[\"{0}\"]]', hashFiles('a'))).*[0])", "<a>"],
  ["hashFiles('none') || 'empty'", "empty"],
  ["!(hashFiles('none') == '') || job.attempt == 2", "false"],
  ["steps.s.outputs.missing || hashFiles('a')", "<a>"],
  ["hashFiles(steps.s.outputs.missing) || 'default'", "default"],
  ["steps.s.outputs.lock || hashFiles(steps.s.outputs.missing)", "go.sum"],
  ["job.attempt == 2 && hashFiles(steps.s.outputs.missing)", "false"],
  ["case(job.attempt == 2, steps.s.outputs.missing, hashFiles('none') != '', 'some', hashFiles('a'))", "<a>"],
  ["case(job.attempt == 1, hashFiles('a'), steps.s.outputs.missing)", "<a>"],
])("the input ${{ %s }} is %s", (expression, expected) => {
  expect(inputOf(cache(`k-\${{ ${expression} }}-\${{ job.attempt }}`))).toBe(`k-${expected}-1`);
});

test("a missing value next to hashFiles is an error, as in every other expression", () => {
  expect(() => inputOf(cache("${{ hashFiles(steps.s.outputs.missing) }}"))).toThrow('has no "missing"');
});

test.each([
  ["with.key", cache("${{ hashFiles() }}"), "too few parameters"],
  ["with.key", cache("${{ hashFiles(inputs.none) }}"), '"none"'],
  ["run", { run: "echo ${{ hashFiles('a') }}" }, "built-in action"],
  ["if", { ...cache("k"), if: "hashFiles('a') != ''" }, "built-in action"],
  ["env.A", { ...cache("k"), env: { A: "${{ hashFiles('a') }}" } }, "built-in action"],
])("a wrong use of hashFiles in %s is reported at that field", (field, step, text) => {
  const errors = workflowErrors(workflow(step));
  expect(errors.map(({ path }) => path)).toEqual([`spec.jobs.a.steps[1].${field}`]);
  expect(JSON.stringify(errors).replaceAll("\\", "")).toContain(text);
});

test("a list of paths or keys becomes one line for each item", () => {
  const step = { uses: "actions/cache@v4", with: { key: "k", path: ["a", "b"], "restore-keys": ["c", "d"] } };
  expect([inputOf(step, "path"), inputOf(step, "restore-keys")]).toEqual(["a\nb", "c\nd"]);
});
