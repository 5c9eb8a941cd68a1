/**
 * Decides the next status of a WorkflowRun, and the effects that follow from it. The code is pure: controller.ts reads
 * the objects before it, and stores the result after it. Here, a `snapshot` is the state of the run's statechart.
 */
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { Decision } from "#kube/reconcile.ts";
import { type ReconcileTime, reconcileTime } from "#kube/reconcile-time.ts";
import { withHistory } from "#machines/lib/history.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { type Settled, settleWith, settling, step } from "#machines/lib/settle.ts";
import { interruptJobs } from "#machines/workflow-run/interrupt.ts";
import {
  restoreWorkflowRun,
  type WorkflowRunEvent,
  type WorkflowRunSnapshot,
  workflowRunMachine,
  workflowRunStatus,
} from "#machines/workflow-run/machine.ts";
import { finish, type Work } from "#util/work.ts";
import { type AppliedActions, applyActions, recordActions } from "#workflows/actions/apply.ts";
import { withCompareJob } from "#workflows/reuse/compare-job.ts";
import { actionTarget, retryWithCaller } from "../actions/target.ts";
import { advanceJobs } from "../job/advance-jobs.ts";
import { withFinishedFiles } from "../job/finished-files.ts";
import { type ObservedState, planIn, type RunContext } from "./context.ts";
import { dueEffects, type Effect } from "./effects.ts";
import { withLatestCommit } from "./latest-commit.ts";
import { specObservers, whyDefinitionIsLost, workflowRunObservers } from "./observers.ts";

/** Yields after each job, because hundreds of instances that start at once would block the controller for too long. */
export function* advancing(observed: ObservedState, { now, hasPassed }: ReconcileTime): Work<RunUpdate> {
  const context: RunContext = { ...withLatestCommit(observed), now, hasPassed };
  const stored = restoreWorkflowRun(context.run.status);

  // 1. Apply what users have requested: first the spec, and then the pending WorkflowActions.
  const spec = applySpec(context, forgetReportedActions(context, stored));
  const actions = applyActions(spec.snapshot, context.inbox.pending, actionTarget(context));

  // 2. Advance the steps, the jobs and the run. One status write may reopen a run or advance it, but not both.
  const run = actions.isReopened ? unchanged(actions.snapshot) : yield* reopenOrAdvance(context, actions.snapshot);

  // 3. Build the status. It holds the results of the actions, so that they are stored together with their effects.
  const snapshot = recordActions(run.snapshot, actions);
  const transitions = [...spec.taken, ...actions.taken, ...run.taken];
  const stepped = withHistory("WorkflowRun", context.run, workflowRunStatus(snapshot), transitions, now);
  const status = withFinishedFiles(context, stepped);

  const changed = snapshot !== stored || status !== stepped;
  return { status, changed, effects: dueEffects(run.effects, status), applied: actions.applied };
}

/** What one reconcile has decided. */
export interface RunUpdate extends Decision<WorkflowRunStatus, Effect>, Pick<AppliedActions, "applied"> {}

type SettledRun = Pick<Settled<typeof workflowRunMachine>, "snapshot" | "taken"> & {
  readonly effects: readonly Effect[];
};

/** Like {@link advancing}, but without interruption. */
export const advance = (observed: ObservedState, now: number): RunUpdate =>
  finish(advancing(observed, reconcileTime(now)));

const unchanged = (snapshot: WorkflowRunSnapshot): SettledRun => ({ snapshot, taken: [], effects: [] });

function forgetReportedActions({ inbox }: RunContext, snapshot: WorkflowRunSnapshot): WorkflowRunSnapshot {
  if (inbox.reported.length === 0) return snapshot;
  return step(workflowRunMachine, snapshot, { type: "FORGET_ACTIONS", uids: inbox.reported }).snapshot;
}

const applySpec = (context: RunContext, snapshot: WorkflowRunSnapshot): SettledRun =>
  settleWith(workflowRunMachine, snapshot, specObservers, context);

/** A finished child run reopens if its calling job is being retried. */
function* reopenOrAdvance(context: RunContext, snapshot: WorkflowRunSnapshot): Work<SettledRun> {
  return retryWithCaller(context, snapshot) ?? (yield* advanceRun(context, snapshot));
}

/** Works bottom-up: the jobs advance as far as they can before the run's statechart gets any other event. */
function* advanceRun(context: RunContext, initial: WorkflowRunSnapshot): Work<SettledRun> {
  const effects: Effect[] = [];
  const plan = planIn(context.graph);
  const settled = yield* settling({
    machine: workflowRunMachine,
    snapshot: initial,
    *observe(snapshot): Work<WorkflowRunEvent | undefined> {
      if (plan !== undefined && workflowRunMachine.states[snapshot.value]?.transitions.has("JOBS")) {
        const status = workflowRunStatus(snapshot);
        const update = yield* advanceJobs(context, withCompareJob(plan, status.reuse), status);
        effects.push(...update.effects);
        if (update.event !== undefined) return update.event;
      }

      return nextEvent(workflowRunMachine, snapshot, workflowRunObservers, context) ?? abandonJobs(context, snapshot);
    },
  });
  return { ...settled, effects: [...effects, ...settled.effects] };
}

/** Without a definition, the jobs cannot stop in the usual way. The follow-ups terminate their children instead. */
function abandonJobs(context: RunContext, snapshot: WorkflowRunSnapshot): WorkflowRunEvent | undefined {
  const { status } = snapshot.context;
  if (snapshot.value !== "Stopping" || whyDefinitionIsLost(context, status) === undefined) return undefined;
  return {
    type: "JOBS",
    jobs: interruptJobs(status.jobs, { message: "the run lost its definition", now: context.now }),
  };
}
