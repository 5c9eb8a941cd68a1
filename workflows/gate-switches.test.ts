import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { gateSwitches } from "./gate-switches.ts";
import type { Snapshot } from "./snapshot.ts";

const approve: JobSpec = { steps: [{ suspend: { approvers: { users: ["ann"] } } }] };
const work: JobSpec = { steps: [{ run: "true" }] };
const switchesOf = (jobs: Record<string, JobSpec>) => gateSwitches({ jobs }, { workflows: [], actions: [] });

test("the condition of a job before a gate is a switch only in a called Workflow", () => {
  const jobs = { plan: { ...work, if: "inputs.review" }, approve: { ...approve, needs: "plan" } };
  const child = { name: "child", uid: "u", generation: 1, spec: { jobs } };
  const snapshot: Snapshot = { workflows: [child], actions: [] };
  const parent = gateSwitches({ jobs: { call: { uses: "child", with: { review: "${{ inputs.ask }}" } } } }, snapshot);
  expect(["ask", "version"].filter(parent.usesInput)).toEqual(["ask"]);
  expect(switchesOf(jobs).usesInput("review")).toBe(false);
});

test.each([
  ["always() && needs.approve.result != 'failure'", true],
  ["!failure()", true],
  ["always() && !contains(needs.*.result, 'failure')", true],
  ["!failure() && !cancelled()", false],
  ["always()", false],
])("a Retry and a Stop can undo a rejection before a job with %s: %s", (condition, expected) => {
  const deploy = { ...work, needs: "approve", if: condition };
  expect(switchesOf({ approve, deploy }).canChangeWithoutInputs).toBe(expected);
});

test("a job that reports failures is not a switch", () => {
  const notify = { ...work, needs: "approve", if: "always() && contains(needs.*.result, 'failure')" };
  expect(switchesOf({ approve, notify }).usesInput("version")).toBe(false);
});

test.each([
  [{ run: 'print(job["id"])' }, false],
  [{ run: "echo ${{ job['attempt'] }}" }, true],
  [{ run: "true", if: "run.attempt == 1" }, true],
])("the step %j uses the attempt number: %s", (step, expected) => {
  const jobs = { plan: { steps: [step] }, approve: { ...approve, needs: "plan", if: "needs.plan.outputs.ask" } };
  expect(switchesOf(jobs).canChangeWithoutInputs).toBe(expected);
});
