import { expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { compileWorkflow } from "../compile/workflow.ts";

type Jobs = Record<string, JobSpec>;

const script: StepSpec = { run: "true" };
const gate: StepSpec = { name: "ask", suspend: {} };
const job = (...steps: StepSpec[]): JobSpec => ({ "runs-on": "bash", steps });
const after = (needs: string | string[], condition?: string): JobSpec => ({
  ...job(script),
  needs,
  ...(condition !== undefined && { if: condition }),
});

const optional = { ...job(gate), if: "run.attempt == 1" };
const afterFailure = { ...job(gate), needs: "check", if: "failure()" };
const gateAfterFailure = { ...gate, if: "failure()" };

const called: Record<string, Jobs> = {
  review: { ask: job(gate) },
  release: { ship: job(gate, script) },
  "asks-in-a-job": { check: job(script), ask: afterFailure },
  "asks-in-a-step": { check: job(script, gateAfterFailure) },
  restores: {
    check: job(script),
    ask: afterFailure,
    restore: after("ask", "always() && needs.ask.result == 'success'"),
  },
};

function errorsOf(jobs: Jobs, rulesVersion?: number) {
  const templates = { action: () => undefined, workflow: (name: string) => called[name] && { jobs: called[name] } };
  const compiled = compileWorkflow({ jobs }, { path: "spec", templates, rulesVersion });
  return compiled.ok ? [] : compiled.errors;
}

/** Returns the conditions that the first error suggests. */
const suggestionsFor = (jobs: Jobs): string[] =>
  [...(errorsOf(jobs)[0]?.advice ?? "").matchAll(/write if: (.*?)(?:\. To |$)/g)].map(
    ([, condition = ""]) => condition,
  );

/** Each shape places a condition after a gate. */
const shapes = {
  "a step": (condition: string) => ({ a: job(script, gate, script, { ...script, if: condition }) }),
  "a step after a gate with failure()": (condition: string) => ({
    a: job(script, { ...gate, if: "failure()" }, { ...script, if: condition }),
  }),
  "a step after a gate with always()": (condition: string) => ({
    a: job(script, { ...gate, if: "always()" }, { ...script, if: condition }),
  }),
  "a job": (condition: string) => ({ ask: job(gate), deploy: after("ask"), last: after(["ask", "deploy"], condition) }),
  "a job after a gate with failure()": (condition: string) => ({
    check: job(script),
    ask: afterFailure,
    last: after("ask", condition),
  }),
  "a job after an optional gate": (condition: string) => ({
    build: job(script),
    ask: { ...optional, needs: "build" },
    last: after(["build", "ask"], condition),
  }),
  "a job after an optional call that ends with a gate": (condition: string) => ({
    ask: { uses: "review", if: "run.attempt == 1" },
    last: after("ask", condition),
  }),
  "a job after an optional call that does the approved work": (condition: string) => ({
    ask: { uses: "release", if: "run.attempt == 1" },
    last: after("ask", condition),
  }),
  "a step of a cleanup job": (condition: string) => ({
    ask: job(gate),
    last: { ...after("ask", "always()"), steps: [{ ...script, if: condition }] },
  }),
} satisfies Record<string, (condition: string) => Jobs>;

type Case = [shape: keyof typeof shapes, condition: string];

test.each<Case>([
  ["a step", "!cancelled()"],
  ["a step", "success() || failure()"],
  ["a step after a gate with failure()", "failure()"],
  ["a step after a gate with failure()", "${{ failure() || cancelled() }}"],
  ["a step after a gate with failure()", "always() && run.attempt == 1"],
  ["a step after a gate with failure()", "failure() && steps.ask.outcome != 'skipped'"],
  ["a step after a gate with always()", "always()"],
  ["a job", "!cancelled() && needs.ask.result != 'cancelled'"],
  ["a job", "!cancelled()"],
  ["a job", "always() && needs.deploy.result != 'failure'"],
  ["a job after a gate with failure()", "failure()"],
  ["a job after an optional gate", "always()"],
  ["a job after an optional gate", "always() && needs.build.result == 'success'"],
  ["a job after an optional call that ends with a gate", "always()"],
])("%s with %s is rejected, with a valid condition for each reading", (shape, condition) => {
  const jobs = shapes[shape](condition);
  expect(errorsOf(jobs)).toMatchObject([{ path: expect.stringMatching(/\.if$/) }]);

  const suggestions = suggestionsFor(jobs);
  expect(suggestions.map((each) => errorsOf(shapes[shape](each)))).toEqual([[], []]);
  expect(errorsOf(jobs, 1), "a run that started before 0.7.0").toEqual([]);
});

test.each<Case>([
  ["a step", "always() && !failure()"],
  ["a step", "always() && steps.ask.outcome != 'failure'"],
  ["a job", "always() && needs.ask.result != 'failure'"],
  ["a job", "!failure() && run.reason != 'Stopped'"],
  ["a job after an optional gate", "!failure()"],
  // The gate is also skipped if the build fails.
  ["a job after an optional gate", "!cancelled() && needs.ask.result != 'failure'"],
  ["a step of a cleanup job", "needs.ask.result != 'failure'"],
])("%s with %s is rejected, because it can run without an answer", (shape, condition) => {
  const jobs = shapes[shape](condition);
  expect(errorsOf(jobs)).toMatchObject([{ message: expect.stringContaining("has no answer") }]);
  expect(suggestionsFor(jobs).map((each) => errorsOf(shapes[shape](each)))).toEqual([[]]);
});

test.each<Case>([
  ["a step", "always()"],
  ["a step", "failure()"],
  ["a step", "failure() || cancelled()"],
  ["a step", "always() && run.attempt == 1"],
  ["a step after a gate with failure()", "always()"],
  ["a step after a gate with failure()", "failure() && steps.ask.outcome == 'failure'"],
  ["a job", "always()"],
  ["a job", "failure() && needs.deploy.result != 'skipped'"],
  ["a job", "always() && needs.deploy.result == 'success'"],
  ["a job", "always() && contains(needs.*.result, 'failure')"],
  ["a job", "cancelled() || needs.deploy.result == 'failure'"],
  ["a job after an optional gate", "!failure() && !cancelled()"],
  ["a job after an optional gate", "!cancelled() && needs.build.result == 'success' && needs.ask.result != 'failure'"],
  ["a job after an optional call that does the approved work", "always()"],
])("%s with %s is valid", (shape, condition) => {
  expect(errorsOf(shapes[shape](condition))).toEqual([]);
});

test("every step after a gate must be clear, and may rely on an earlier step that is", () => {
  const ask = { ...gate, if: "failure()" };
  const restore = { ...script, name: "restore", if: "failure() && steps.ask.outcome == 'success'" };
  const errorsWith = (condition: string) => errorsOf({ a: job(script, ask, restore, { ...script, if: condition }) });

  expect(errorsWith("failure()")).toMatchObject([{ path: "spec.jobs.a.steps[3].if" }]);
  expect(errorsWith("failure() && steps.restore.outcome == 'success'")).toEqual([]);
});

test("the advice for a rollback after an optional gate requires the guarded work, and not the absence of failures", () => {
  const approve = { ...gate, name: "approve", if: "run.attempt == 1" };
  const earlier = [approve, { ...script, name: "ship" }, gateAfterFailure];
  const withRollback = (condition: string) => ({ a: job(...earlier, { ...script, if: condition }) });

  const [condition = ""] = suggestionsFor(withRollback("failure() || steps.ask.outcome == 'failure'"));
  expect(condition).toBe("(failure() || steps.ask.outcome == 'failure') && steps.ship.outcome != 'skipped'");
  expect(errorsOf(withRollback(condition))).toEqual([]);
});

test("a rejected gate has no outputs, so a test for another answer is not enough", () => {
  const ask = { ...gate, suspend: { outputs: { ok: {} } } };
  const errorsWith = (check: string) =>
    errorsOf({ a: job(ask, { ...script, if: `always() && steps.ask.outputs.ok ${check}` }) });

  expect([errorsWith("== 'yes'").length, errorsWith("!= 'no'").length]).toEqual([0, 1]);
});

test.each<[string, JobSpec]>([
  ["its last step", job(script, gateAfterFailure)],
  ["a step before its cleanup", job(script, gateAfterFailure, { ...script, if: "always()" })],
  ["a job of a called Workflow", { uses: "asks-in-a-job" }],
  ["a step of a called Workflow", { uses: "asks-in-a-step" }],
])("a later job cannot see the answer that a failed job got in %s", (_, a) => {
  const [error] = errorsOf({ a, restore: after("a", "failure()") });
  expect(error?.advice).toContain("move the gate to this job");
});

test.each<[string, JobSpec]>([
  ["a step", job(script, gateAfterFailure, { ...script, if: "failure() && steps.ask.outcome == 'success'" })],
  ["a job of a called Workflow", { uses: "restores" }],
])("a later job may report a failure if %s has used the answer", (_, a) => {
  expect(errorsOf({ a, notify: after("a", "failure()") })).toEqual([]);
});

test.each<[string, JobSpec]>([
  ["a gate", job(gate)],
  ["a call with a gate", { uses: "release" }],
])("a job with %s cannot continue on error", (_, ask) => {
  expect(errorsOf({ ask: { ...ask, "continue-on-error": true } })).toMatchObject([
    { path: "spec.jobs.ask.continue-on-error" },
  ]);
});

test("a pause guards nothing", () => {
  const steps = [{ suspend: { duration: "1m" } }, { ...script, if: "!cancelled()" }];
  expect(errorsOf({ a: { ...job(...steps), "continue-on-error": true } })).toEqual([]);
});

test("a workflow that is too large to check is rejected", () => {
  const condition = `always() && ${Array(50).fill("run.attempt != 0").join(" && ")}`;
  const steps = Array.from({ length: 30 }, () => [{ suspend: {} }, { ...script, if: condition }]).flat();
  expect(errorsOf({ a: job(...steps) })).toMatchObject([{ message: expect.stringContaining("the limit is 500000") }]);
});
