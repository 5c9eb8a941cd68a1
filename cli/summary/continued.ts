import type { StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { noneUsed, usedBy } from "#sdk/workflows/used-runs.ts";
import type { View } from "../progress/view.ts";

/** Returns the names of the Runs whose failures are tolerated by `continue-on-error` on their step, their job or a calling job. */
export function continuedRuns({ workflowRuns, used = noneUsed }: View): Set<string> {
  const inRun = (run: WorkflowRun, level: number, isInherited: boolean): string[] =>
    Object.values(run.status?.jobs ?? {}).flatMap((job) => {
      const isContinued = isInherited || job.continued === true;
      const called = usedBy(job, used, level);
      return [...inSteps(job.steps, isContinued), ...(called ? inRun(called, level + 1, isContinued) : [])];
    });
  return new Set(workflowRuns.flatMap((run) => inRun(run, 1, false)));
}

function inSteps(steps: readonly StepStatus[] | undefined, isInherited: boolean): string[] {
  return (steps ?? []).flatMap(({ continued, runName, steps: inner }) => {
    const isContinued = isInherited || continued === true;
    return [...(isContinued && runName !== undefined ? [runName] : []), ...inSteps(inner, isContinued)];
  });
}
