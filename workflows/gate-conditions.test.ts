import { expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { rejectedGateMessages } from "./gate-conditions.ts";

const job = (...steps: StepSpec[]): JobSpec => ({ "runs-on": "bash", steps });
const gate = { name: "ask", suspend: {} };
const approved = "steps.ask.outcome == 'success'";

function suggestions(jobs: Record<string, JobSpec>): (string | undefined)[] {
  return rejectedGateMessages(jobs).map((message) => message.split("write if: ")[1]);
}

test.each<[string, string[], string[]]>([
  ["failure()", ["failure()", "${{ failure() }}", "always()"], ["failure()", "failure()"]],
  ["always()", ["!cancelled()"], ["(!cancelled())"]],
  ["failure()", ["failure() || cancelled()"], ["(failure() || cancelled())"]],
  ["failure()", [`failure() && ${approved}`, "failure()"], []],
  ["always()", ["!failure() && !cancelled()"], []],
  ["success()", ["failure()"], []],
])("a gate with %s before steps with %j", (condition, later, warned) => {
  const steps = later.map((each, index) => ({ name: `step${index}`, if: each, run: "true" }));
  expect(suggestions({ a: job({ ...gate, if: condition }, ...steps) })).toEqual(
    warned.map((each) => `${each} && ${approved}`),
  );
});

test("a job that needs a rejected gate is reported, unless it checks the result", () => {
  const fixed = "failure() && needs.ask.result == 'success'";
  const script = job({ run: "true" });
  const jobs = {
    check: script,
    ask: { ...job(gate), needs: "check", if: "failure()" },
    wrong: { ...script, needs: "ask", if: "failure()" },
    right: { ...script, needs: "ask", if: fixed },
  };
  expect(suggestions(jobs)).toEqual([fixed]);
});
