import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { TemplateSnapshot } from "../templates/snapshot.ts";
import { gateSwitches } from "./switches.ts";

const approve: JobSpec = { steps: [{ suspend: { approvers: { users: ["ann"] } } }] };
const work: JobSpec = { steps: [{ run: "true" }] };
const switchesOf = (jobs: Record<string, JobSpec>) => gateSwitches({ jobs }, { workflows: [], actions: [] });

test("the condition of a job before a gate is a switch, also in a called Workflow", () => {
  const jobs = { plan: { ...work, if: "inputs.review" }, approve: { ...approve, needs: "plan" } };
  const child = { name: "child", uid: "u", generation: 1, spec: { jobs } };
  const snapshot: TemplateSnapshot = { workflows: [child], actions: [] };
  const parent = gateSwitches({ jobs: { call: { uses: "child", with: { review: "${{ inputs.ask }}" } } } }, snapshot);
  expect(["ask", "version"].filter(parent.usesInput)).toEqual(["ask"]);
  expect(switchesOf(jobs).usesInput("review")).toBe(true);
});

test("any input can reach an artifact from which a called Workflow decides about its gate", () => {
  const jobs = { check: work, approve: { ...approve, needs: "check", if: "needs.check.outputs.risky" } };
  const snapshot: TemplateSnapshot = {
    workflows: [{ name: "child", uid: "u", generation: 1, spec: { jobs } }],
    actions: [],
  };
  const call = { uses: "child", needs: "diff", with: { diff: { from: "jobs.diff.artifacts.patch" } } };
  expect(gateSwitches({ jobs: { diff: work, call } }, snapshot).usesInput("version")).toBe(true);
});

test.each([
  ["always() && needs.approve.result != 'failure'", true],
  ["!failure()", true],
  ["always() && !contains(needs.*.result, 'failure')", true],
  ["!failure() && !cancelled()", false],
  ["always()", false],
  ["always() && 'FAILURE' != jobs['approve'].result", true],
  ["always() && !(needs.approve.result == 'failure')", true],
  ["failure() == false", true],
  ["success() || cancelled()", true],
  ["!failure() && (!cancelled() || inputs.urgent)", true],
  ["!failure() && inputs.note != '!cancelled()'", true],
  ["!failure() && needs.approve.result != 'cancelled'", true],
  [`always() && contains(fromJSON('["success", "skipped"]'), needs.approve.result)`, true],
  ["always() && !contains(toJSON(needs), 'failure')", true],
  ["always() && (", true],
  ["!(cancelled() || failure())", false],
  ["!failure() && needs.approve.result == 'success' && (inputs.a || inputs.b)", false],
  ["always() && inputs.mode != 'failure'", false],
  ["cancelled()", false],
  ["(failure() || cancelled()) && inputs.notify", false],
  ["always() && needs.approve.result != 'success'", false],
  ["always() && run.reason != ''", false],
])("a Retry and a Stop can undo a rejection before a job with %s: %s", (condition, expected) => {
  const deploy = { ...work, needs: "approve", if: condition };
  expect(switchesOf({ approve, deploy }).canChangeWithoutInputs).toBe(expected);
});

test("a job that reports failures is not a switch", () => {
  const notify = { ...work, needs: "approve", if: "always() && contains(needs.*.result, 'failure')" };
  const report = { ...notify, if: "always() && run.reason != ''" };
  expect(switchesOf({ approve, notify, report }).usesInput("version")).toBe(false);
});

test.each([
  [{ run: 'print(job["id"])' }, false],
  [{ run: "echo ${{ job['attempt'] }}" }, true],
  [{ run: "echo ${{ (run).attempt }}" }, true],
  [{ run: "echo ${{ 'run.attempt' }} ${{ run['name'] }}" }, false],
  [{ run: "true", if: "run.attempt == 1" }, true],
])("the step %j uses the attempt number: %s", (step, expected) => {
  const jobs = { plan: { steps: [step] }, approve: { ...approve, needs: "plan", if: "needs.plan.outputs.ask" } };
  expect(switchesOf(jobs).canChangeWithoutInputs).toBe(expected);
});

test.each([
  ["!(success())", true],
  ["!!failure()", true],
  ["always() && job.status == 'failure'", true],
  ["! failure()", false],
  ["inputs.note == 'failure()'", false],
])("any input can switch off a gate with %s: %s", (condition, expected) => {
  const steps = [{ run: "true" }, { ...approve.steps?.[0], if: condition }];
  expect(switchesOf({ a: { steps } }).usesInput("version")).toBe(expected);
});

test("a negated check of results is a switch", () => {
  const condition = "!cancelled() && !(needs.approve.result == 'failure' && needs.risky.result == 'success')";
  const deploy = { ...work, needs: ["approve", "risky"], if: condition };
  expect(switchesOf({ approve, risky: work, deploy }).usesInput("version")).toBe(true);
});

test.each(["needs.approve.result", "env.ANSWER"])("a Stop passes a later job's step that checks %s", (result) => {
  const steps = [{ run: "true", if: `${result} != 'failure'` }];
  const deploy = { needs: "approve", if: "always()", env: { ANSWER: "${{ needs.approve.result }}" }, steps };
  expect(switchesOf({ approve, deploy }).canChangeWithoutInputs).toBe(true);
});

test.each([
  ["!failure() && !cancelled()", false],
  ["!failure() && run.reason != 'Stopped'", true],
])(
  "a Retry and a replacement of the gate's job can undo a rejection before a job with %s: %s",
  (condition, expected) => {
    const deploy = { ...work, needs: "approve", if: condition };
    const switches = switchesOf({ approve: { ...approve, concurrency: "release" }, deploy });
    expect(switches.canChangeWithoutInputs).toBe(expected);
    expect(switches.usesInput("version")).toBe(false);
  },
);
