import { type Settled, step } from "#machines/lib/settle.ts";
import { failsRun } from "#machines/work/derive.ts";
import { type WorkflowRunEvent, type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { listOf } from "#workflows/field-error.ts";
import { instanceKey } from "#workflows/matrix.ts";
import { instanceKeys } from "#workflows/retry-set.ts";
import { planIn, type RunContext } from "../run/context.ts";
import { retryByCaller } from "../run/family.ts";
import type { ContinuedBatches } from "./failed-items.ts";
import type { ContinuedJobs } from "./failed-steps.ts";
import { atEveryDepth, type NextAttempt, planRerun, type RerunPlan } from "./plan-rerun.ts";
import type { ActionRequest, Applied } from "./request.ts";

/** Retry: restarts a run that has ended, with a new attempt for every job that still has work to do. */
export function retry(request: ActionRequest): Applied {
  const planned = acceptedPlan(request);
  const { snapshot, taken } = reopenRun(request, { jobs: planned.next, ...planned.given });
  const history = {
    ...(planned.changed.size > 0 && { changedInputs: true }),
    ...(continuationsOf(planned).size > 0 && { fromFailedStep: true }),
  };
  const message = `WorkflowRun ${request.run.metadata.name} was restarted: ${describeRerun(planned)}`;
  return { snapshot, taken, history, message };
}

/** Reopens a finished child run whose calling job is being retried. Returns undefined for any other run. */
export function retryWithCaller(context: RunContext, snapshot: WorkflowRunSnapshot): Reopened | undefined {
  const { parent, run, source, earlierWork, now } = context;
  const call = retryByCaller(parent, run);
  if (call === undefined || !snapshot.hasTag("terminal") || source.kind === "unavailable") return undefined;
  const [plan, { rootAttempt }] = [planIn(source), call];
  const planned = plan && planRerun(run, plan, call, undefined, { ...earlierWork, rootAttempt, now });
  // The caller waits for this attempt, so a run that has lost its definition also begins it, and then fails.
  return reopenRun(
    { run, snapshot, now },
    { jobs: planned?.ok ? planned.next : (run.status?.jobs ?? {}), rootAttempt },
  );
}

type Reopened = Pick<Settled<typeof workflowRunMachine>, "snapshot" | "taken" | "effects">;

export function reopenRun(
  { run, snapshot, now }: Pick<ActionRequest, "run" | "snapshot" | "now">,
  attempt: Omit<Extract<WorkflowRunEvent, { type: "RETRY" }>, "type" | "now">,
): Reopened {
  const { suspend, shutdown } = run.spec;
  const asSpec = { ...(suspend && { suspend }), ...(shutdown && { shutdown }) };
  return step(workflowRunMachine, snapshot, { type: "RETRY", ...attempt, ...asSpec, now });
}

const continuationsOf = (planned: NextAttempt) => atEveryDepth(planned, ({ fromStep }) => fromStep?.continuations);

/** Names the jobs that run again. By default, the list is short enough for a status. */
export function describeRerun(planned: NextAttempt, maxNames?: number): string {
  const { next, continued, fromStep } = planned;
  const left = Object.entries(next)
    .filter(([, job]) => job.instances === undefined && failsRun(job))
    .map(([id]) => id);
  const warning = `the run will fail again, and dependent jobs can be skipped, unless you also retry ${listOf(left, maxNames)}`;
  return [
    whatRuns(planned, maxNames),
    ...(continued ? whichItems(atEveryDepth(planned, (each) => each.continued)) : []),
    ...(fromStep ? [whichSteps(continuationsOf(planned), maxNames)] : []),
    ...(left.length > 0 ? [warning] : []),
  ].join("; ");
}

export function acceptedPlan({ rerun }: ActionRequest): RerunPlan & { readonly ok: true } {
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

function whichSteps(continuations: ContinuedJobs["continuations"], maxNames?: number): string {
  if (continuations.size === 0) return "every job starts from its first step";
  const names = [...continuations].map(([id, { steps }]) => {
    const next = steps.find(({ phase }) => phase === "Waiting");
    return next ? `${id}/${next.name}` : `the end of ${id}`;
  });
  return `the run continues from ${listOf(names, maxNames)}; files and variables from the failed attempt remain, and its background processes have stopped`;
}

/** A job that continues its child run is represented by the jobs that the child runs again. */
function rerunIds({ set, calls }: NextAttempt): string[] {
  return [...set]
    .flatMap(([id, rerun]) =>
      rerun === "all" ? id : rerun.flatMap(({ runs }, index) => (runs ? instanceKey(id, index) : [])),
    )
    .flatMap((id) => {
      const inner = calls.get(id);
      return inner ? rerunIds(inner).map((each) => `${id}/${each}`) : id;
    });
}

function whatRuns(planned: NextAttempt, maxNames?: number): string {
  const ids = rerunIds(planned);
  const gone = [...planned.set].flatMap(([id, rerun]) =>
    rerun === "all" ? [] : instanceKeys(planned.jobs, id).filter((key) => !rerun.some(({ from }) => from === key)),
  );
  const count = ids.length === 1 ? "1 job" : `${ids.length} jobs`;
  const again = ids.length === 0 ? "no jobs will run again" : `${count} will run again (${listOf(ids, maxNames)})`;
  return gone.length === 0 ? again : `${again}; no longer in the matrix: ${listOf(gone)}`;
}
