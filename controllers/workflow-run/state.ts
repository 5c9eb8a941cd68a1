/**
 * Everything that the WorkflowRun controller keeps in memory. The stored objects decide what happens, so a restart
 * costs only a little time.
 */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { type ActionInbox, createActionInbox } from "./actions/inbox.ts";
import { createEffects, type Effects } from "./children/effects.ts";
import { createGroups } from "./concurrency/groups.ts";
import type { Load } from "./pace.ts";
import type { ObservedState } from "./run/context.ts";
import { createFamily, type Family } from "./run/family.ts";
import { createGraphs, type Graphs } from "./run/graphs.ts";
import { initialOutages, type Outages } from "./run/outages.ts";
import { createThrottle, type Throttle } from "./throttle.ts";

export interface WorkflowSettings {
  /** The TTL that a job's workspace gets when the job ends, in seconds. */
  readonly workspaceTtlSeconds: number;
  readonly hasContainers?: ObservedState["hasContainers"];
}

export interface ControllerState {
  readonly deps: ControllerDeps;
  readonly informers: Informers;
  readonly settings: WorkflowSettings;
  /** What the controller remembers about each run, by UID. */
  readonly memories: Map<string, RunMemory>;
  readonly graphs: Graphs;
  readonly actionInbox: ActionInbox;
  readonly family: Family;
  readonly observeGroups: ReturnType<typeof createGroups>;
  readonly effects: Effects;
  readonly throttle: Throttle;
}

interface RunMemory extends Load {
  /** When child Runs were first seen, by UID. */
  firstSeenTimes: Map<string, number>;
  /** The children that the API server rejected, by name. */
  readonly rejections: Map<string, string>;
  /** When the run became wide, by the monotonic clock. Undefined if it was not wide after the last reconcile. */
  wideSince?: number | undefined;
  outages?: Outages;
}

/** @param requeue requests another reconcile of a run */
export function createControllerState(
  deps: ControllerDeps,
  informers: Informers,
  settings: WorkflowSettings,
  requeue: (run: WorkflowRun) => void,
): ControllerState {
  const graphs = createGraphs(deps, informers);
  const actionInbox = createActionInbox(deps, informers);
  const effects = createEffects(deps, informers, {
    workspaceTtlSeconds: settings.workspaceTtlSeconds,
    freeze: graphs.freeze,
    onRejected: (run, name, message) => recall(state, run).rejections.set(name, message),
    waitingActions: actionInbox.waiting,
    requeue,
  });

  const state: ControllerState = {
    deps,
    informers,
    settings,
    memories: new Map(),
    graphs,
    actionInbox,
    family: createFamily(informers),
    observeGroups: createGroups(informers, deps.clock, requeue),
    effects,
    throttle: createThrottle(deps.clock),
  };
  return state;
}

/** Returns what the controller remembers about a run, and starts to remember a new run. */
export function recall({ memories }: ControllerState, { metadata: { uid } }: WorkflowRun): RunMemory {
  let memory = memories.get(uid);
  if (memory === undefined) {
    memory = { firstSeenTimes: new Map(), rejections: new Map() };
    memories.set(uid, memory);
  }

  return memory;
}

export function recallOutages(state: ControllerState, run: WorkflowRun): Outages {
  const memory = recall(state, run);
  memory.outages ??= initialOutages(run, state.deps.clock.now());
  return memory.outages;
}

export function forget({ actionInbox, memories, graphs }: ControllerState, uid: string): void {
  actionInbox.forget(uid);
  memories.delete(uid);
  graphs.forget(uid);
}
