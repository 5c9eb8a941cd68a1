import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { step } from "#machines/lib/settle.ts";
import { failsRun } from "#machines/work/derive.ts";
import { workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { listOf } from "#workflows/field-error.ts";
import { instanceKey } from "#workflows/matrix.ts";
import { instanceKeys, type Rerun } from "#workflows/retry-set.ts";
import type { ContinuedBatches } from "./failed-items.ts";
import type { ContinuedJobs } from "./failed-steps.ts";
import type { RerunPlan } from "./plan-rerun.ts";
import type { ActionRequest, Applied } from "./request.ts";

/** Retry: restarts a run that has ended, with a new attempt for every job that still has work to do. */
export function retry(request: ActionRequest): Applied {
  const { run, snapshot: before, now } = request;
  const { next, given } = acceptedPlan(request);
  const { suspend, shutdown } = run.spec;
  const asSpec = { ...(suspend && { suspend }), ...(shutdown && { shutdown }) };
  const { snapshot, taken } = step(workflowRunMachine, before, { type: "RETRY", jobs: next, ...given, ...asSpec, now });
  return { snapshot, taken, message: `WorkflowRun ${run.metadata.name} was restarted: ${describeRerun(request)}` };
}

/** Names the jobs that an accepted Retry runs again. By default, the list is short enough for a status. */
export function describeRerun(request: ActionRequest, maxNames?: number): string {
  const { jobs, set, next, continued, fromStep } = acceptedPlan(request);
  const left = Object.entries(next)
    .filter(([, job]) => job.instances === undefined && failsRun(job))
    .map(([id]) => id);
  const warning = `the run will fail again, and dependent jobs can be skipped, unless you also retry ${listOf(left, maxNames)}`;
  return [
    whatRuns(jobs, set, maxNames),
    ...(continued ? whichItems(continued) : []),
    ...(fromStep ? [whichSteps(fromStep, maxNames)] : []),
    ...(left.length > 0 ? [warning] : []),
  ].join("; ");
}

function acceptedPlan({ rerun }: ActionRequest): RerunPlan & { readonly ok: true } {
  const planned = rerun();
  if (!planned?.ok) throw new Error("the workflow-action statechart accepted a Retry that cannot be planned");
  return planned;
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

function whichSteps({ continuations }: ContinuedJobs, maxNames?: number): string {
  if (continuations.size === 0) return "every job starts from its first step";
  const names = [...continuations].map(([id, { steps }]) => {
    const next = steps.find(({ phase }) => phase === "Waiting");
    return next ? `${id}/${next.name}` : `the end of ${id}`;
  });
  return `the run continues from ${listOf(names, maxNames)}; files and variables from the failed attempt remain, and its background processes have stopped`;
}

function whatRuns(
  jobs: Readonly<Record<string, JobStatus>>,
  set: ReadonlyMap<string, Rerun>,
  maxNames?: number,
): string {
  const ids: string[] = [];
  const gone: string[] = [];
  for (const [id, rerun] of set) {
    if (rerun === "all") {
      ids.push(id);
      continue;
    }
    ids.push(...rerun.flatMap(({ runs }, index) => (runs ? [instanceKey(id, index)] : [])));
    const stay = new Set(rerun.map(({ from }) => from));
    gone.push(...instanceKeys(jobs, id).filter((key) => !stay.has(key)));
  }
  const count = ids.length === 1 ? "1 job" : `${ids.length} jobs`;
  const again = ids.length === 0 ? "no jobs will run again" : `${count} will run again (${listOf(ids, maxNames)})`;
  return gone.length === 0 ? again : `${again}; no longer in the matrix: ${listOf(gone)}`;
}
