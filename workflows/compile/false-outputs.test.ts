import { expect, test } from "vitest";
import { workflowErrors } from "./workflow.ts";

const write = 'echo "ready=false" >> "$KRUNTIME_OUTPUTS"';

test.each<[run: string, condition: string, rulesVersion: number, isRejected: boolean]>([
  [write, "steps.look.outputs.ready", 2, true],
  ["test -e x || echo ready=false >>$GITHUB_OUTPUT", "${{ always() && steps.look.outputs.ready }}", 2, true],
  [write, "steps.look.outputs.ready == 'true'", 2, false],
  [write, "steps.look.outputs.other", 2, false],
  ['ready=false; echo "ready=1" >> "$KRUNTIME_OUTPUTS"', "steps.look.outputs.ready", 2, false],
  [write, "steps.look.outputs.ready", 1, false],
])("after `%s`, the condition %s with the rules %i is rejected: %s", (run, condition, rulesVersion, isRejected) => {
  const steps = [
    { name: "look", run },
    { if: condition, run: "true" },
  ];
  const errors = workflowErrors({ jobs: { a: { "runs-on": "bash", steps } } }, { path: "spec", rulesVersion });
  expect(errors.map(({ path }) => path)).toEqual(isRejected ? ["spec.jobs.a.steps[1].if"] : []);
});
