import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { step } from "#machines/lib/settle.ts";
import { workflowRunMachine } from "#machines/workflow-run.ts";
import { listOf } from "#workflows/field-error.ts";
import { instanceKeys, type Rerun } from "#workflows/retry-set.ts";
import type { ContinuedBatches } from "./failed-items.ts";
import type { ActionRequest, Applied } from "./request.ts";

/** Retry: restarts a run that has ended, with a new attempt for every job that still has work to do. */
export function retry({ run, snapshot: before, rerun, now }: ActionRequest): Applied {
  const planned = rerun();
  if (!planned?.ok) throw new Error("the workflow-action statechart accepted a Retry that cannot be planned");
  const { jobs, set, next, given, continued } = planned;
  const { suspend, shutdown } = run.spec;
  const asSpec = { ...(suspend && { suspend }), ...(shutdown && { shutdown }) };
  const { snapshot, taken } = step(workflowRunMachine, before, { type: "RETRY", jobs: next, ...given, ...asSpec, now });
  const what = [whatRuns(jobs, set), ...(continued ? whichItems(continued) : [])].join("; ");
  return { snapshot, taken, message: `WorkflowRun ${run.metadata.name} was restarted: ${what}` };
}

function whichItems(continued: ContinuedBatches): string[] {
  if (continued.size === 0) return ["no job has failed items"];
  const ids = (continues: boolean) =>
    [...continued.keys()].filter((id) => (continued.get(id) !== undefined) === continues);
  const [some, all] = [ids(true), ids(false)];
  return [
    ...(some.length > 0 ? [`only the failed items run in: ${listOf(some)}`] : []),
    ...(all.length > 0 ? [`all items run, because the earlier results cannot be reused, in: ${listOf(all)}`] : []),
  ];
}

function whatRuns(jobs: Readonly<Record<string, JobStatus>>, set: ReadonlyMap<string, Rerun>): string {
  let count = 0;
  const gone: string[] = [];
  for (const [id, rerun] of set) {
    if (rerun === "all") {
      count += 1;
      continue;
    }
    count += rerun.filter(({ runs }) => runs).length;
    const stay = new Set(rerun.map(({ from }) => from));
    gone.push(...instanceKeys(jobs, id).filter((key) => !stay.has(key)));
  }
  const again = count === 1 ? "1 job will run again" : `${count === 0 ? "no" : count} jobs will run again`;
  return gone.length === 0 ? again : `${again}; no longer in the matrix: ${listOf(gone)}`;
}
