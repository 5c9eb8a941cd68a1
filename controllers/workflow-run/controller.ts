/**
 * The WorkflowRun controller advances each run through its jobs and steps, and applies the run's WorkflowActions.
 *
 * It is the only writer of a WorkflowRun's status. It also creates and cancels the run's children (Runs, workspaces,
 * Batches and called WorkflowRuns), and copies the result of each WorkflowAction from the run to the action.
 */
import type { AppliedAction, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recheckIntervalMs } from "#controllers/stale-cache.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { keysOf } from "#kube/informer.ts";
import { after, done, type Outcome, retry } from "#kube/outcome.ts";
import { type Decision, type Reconciler, reconcileObject } from "#kube/reconcile.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { isActive } from "#machines/work/derive.ts";
import { inSlices } from "#system/in-slices.ts";
import { isCacheStale } from "./children/lookup.ts";
import { maxConcurrentEffects } from "./children/requests.ts";
import { gather } from "./gather.ts";
import { isWide } from "./pace.ts";
import { advancing } from "./run/advance.ts";
import type { ObservedState } from "./run/context.ts";
import type { Effect } from "./run/effects.ts";
import { noteContact } from "./run/outages.ts";
import { type ControllerState, createControllerState, recall, recallOutages, type WorkflowSettings } from "./state.ts";
import { persist } from "./status/write.ts";
import type { Limiter } from "./throttle.ts";
import { watch } from "./watches.ts";

function reconcile(state: ControllerState, key: string, signal: AbortSignal): Promise<Outcome> {
  const context: ReconcileContext = { signal };
  const stages: Reconciler<ObservedState, WorkflowRunStatus, ControllerEffect> = {
    // 1. Read the run, its graph of jobs, its children and its pending WorkflowActions.
    gather: () => gather(state, key),

    // 2. Apply the WorkflowActions, and advance the steps, the jobs and the run. Nothing is written yet.
    step: (observed, time) => decide(state, context, observed, time),

    // 3. Store the new status, and record Events for its changes.
    persist: (observed, status) => persist(state, observed, status),

    // 4. Report the results of the actions, and create or cancel children. Jobs do not wait for each other.
    run: (effect, observed) => perform(state, context, effect, observed),
    lanes: { laneOf, limit: maxConcurrentEffects },

    // 5. Request another reconcile if no watch or deadline would.
    nextWake: (status, observed) => nextWake(state, status, observed),
  };
  return reconcileObject(stages, state.deps.clock, signal);
}

export function createWorkflowRunController(
  deps: ControllerDeps,
  informers: Informers,
  settings: WorkflowSettings,
): Controller {
  const state = createControllerState(deps, informers, settings, (run) => controller.enqueue(keyOf(run)));
  const controller = createController({
    name: "workflow-run",
    reconcile: (key, signal) => reconcile(state, key, signal),
    resyncKeys: () => keysOf(informers.workflowRuns, ({ status }) => !hasEnded(status?.phase)),
    workers: 8,
    ...deps,
  });

  watch(state, controller);
  return controller;
}

/** What the stages of one reconcile share, apart from the observed state. */
interface ReconcileContext {
  readonly signal: AbortSignal;
  /** Limits the requests that start steps. Only a wide run has a limiter. */
  limiter?: Limiter | undefined;
}

/** The work that follows the status write. */
type ControllerEffect = Effect | ReportResults | FollowUp;

interface ReportResults {
  readonly type: "reportResults";
  /** The actions that changed the run. */
  readonly applied: readonly AppliedAction[];
  readonly results: readonly AppliedAction[];
}

interface FollowUp {
  readonly type: "followUp";
  readonly status: WorkflowRunStatus;
}

async function decide(
  state: ControllerState,
  context: ReconcileContext,
  observed: ObservedState,
  time: ReconcileTimer,
): Promise<Decision<WorkflowRunStatus, ControllerEffect>> {
  const outages = recallOutages(state, observed.run);
  noteContact(outages, time.now);

  const groupEvents = state.observeGroups(observed.run, time);
  const work = advancing({ ...observed, groupEvents, reportsDueAt: outages.reportsDueAt }, time);
  const { status, changed, effects, applied } = await inSlices(work, state.deps.clock);
  outages.nextDeadline = time.nextDeadline();

  context.limiter = updatePace(state, observed, status, context.signal);
  if (effects.length > 0 && context.limiter === undefined) state.throttle.noteSmallRun();

  const report: ReportResults = { type: "reportResults", applied, results: status.appliedActions ?? [] };
  return { status, changed, effects: [report, ...effects, { type: "followUp", status }] };
}

/** Records whether the run is wide and, if it is, returns the limiter for its requests. */
function updatePace(
  state: ControllerState,
  { run }: ObservedState,
  { jobs = {} }: WorkflowRunStatus,
  signal: AbortSignal,
): Limiter | undefined {
  const memory = recall(state, run);
  const activeJobs = Object.values(jobs).filter(isActive).length;
  if (!isWide(activeJobs)) {
    memory.wideSince = undefined;
    return undefined;
  }

  memory.wideSince ??= state.deps.clock.monotonic();
  const isAwaited = () => state.actionInbox.waiting(run).length > 0;
  return state.throttle.limiter({ wideSince: memory.wideSince, signal, isAwaited });
}

/** The effects of one lane run in order, and different lanes run concurrently. */
function laneOf(effect: ControllerEffect): string {
  return effect.type === "followUp" || effect.type === "reportResults" ? effect.type : `job ${effect.job}`;
}

async function perform(
  state: ControllerState,
  { limiter }: ReconcileContext,
  effect: ControllerEffect,
  observed: ObservedState,
): Promise<void> {
  if (effect.type === "reportResults") return reportResults(state, effect, observed);
  if (effect.type === "followUp") return state.effects.follow(observed, effect.status);

  const request = () => state.effects.perform(effect, observed);
  const startsStep = effect.type === "createRun" || effect.type === "createWorkspace";
  return startsStep && limiter ? limiter(request) : request();
}

function reportResults(
  { deps, actionInbox, effects }: ControllerState,
  { applied, results }: ReportResults,
  observed: ObservedState,
): Promise<void> {
  for (const { action, name } of applied) {
    const message = `${action} was applied, as requested by WorkflowAction ${name}`;
    const event = { type: "Normal", reason: "WorkflowActionApplied", message } as const;
    recordEvent(deps.recorder, workflowRuns, observed.run, event);
  }

  return actionInbox.reportResults(effects.stored(observed), results, observed.inbox);
}

function nextWake(
  { informers, actionInbox, effects }: ControllerState,
  status: WorkflowRunStatus,
  observed: ObservedState,
): Outcome {
  const { run, graph, inbox } = observed;
  if (status.phase === "Pending" && graph.kind === "unfrozen") return after(0, "start from the template snapshot");

  // Actions have still been processed, so a run whose templates cannot be read can be stopped.
  if (graph.kind === "unavailable") return retry(graph.error);

  const wasReopened = hasEnded(run.status?.phase) && !hasEnded(status.phase);
  if (wasReopened) return after(0, "the next attempt begins");

  const hasAdoptedJobs = run.status?.reuse?.jobs === undefined && status.reuse?.jobs !== undefined;
  if (hasAdoptedJobs) return after(0, "confirm that the reused run still has the adopted artifacts");

  const hasReportedResults = actionInbox.hasReportedResults(effects.stored(observed));
  if (hasReportedResults) return after(0, "remove the records of completed actions");
  if (inbox.error !== undefined) return retry(inbox.error);

  const waitsForCache = !hasEnded(status.phase) && isCacheStale(observed, informers);
  return waitsForCache ? after(recheckIntervalMs, "a delayed watch event") : done;
}
