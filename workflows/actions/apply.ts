import {
  commonParameters,
  isWorkflowActionVerb,
  reopensRun,
  type WorkflowAction,
  type WorkflowActionSpec,
  type WorkflowActionVerb,
} from "#api/kinds/workflow-action.ts";
import type { ActionHistoryEntry, AppliedAction } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { step, type TakenTransition } from "#machines/lib/settle.ts";
import { clip } from "#machines/lib/text.ts";
import { type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { timestamp } from "#util/time.ts";
import { listOf } from "../compile/field-error.ts";
import { requestObservers } from "./observe-request.ts";
import { findRejection } from "./rejection.ts";
import { type ActionContext, type ActionTarget, type Applied, planRequest } from "./request.ts";
import { resume } from "./resume.ts";
import { retry } from "./retry.ts";
import { skip } from "./skip.ts";
import { stop } from "./stop.ts";
import { suspend } from "./suspend.ts";

export interface AppliedActions {
  readonly snapshot: WorkflowRunSnapshot;
  /** The phase changes of the run that the actions caused, in order. */
  readonly taken: readonly TakenTransition[];
  /** The result of each action, in order. */
  readonly results: readonly AppliedAction[];
  /** The actions that changed the run. */
  readonly applied: readonly AppliedAction[];
  /** The same actions, as entries for `status.actionHistory`. */
  readonly history: readonly ActionHistoryEntry[];
  /** Whether a Retry has reopened the run. One status write may reopen a run or advance it, but not both. */
  readonly isReopened: boolean;
}

interface Verb {
  /** Applies an action that the WorkflowAction's statechart has accepted. */
  apply(request: ActionContext): Applied;
  /** Whether the action must wait while the run's graph cannot be read. Gates and attempts depend on the graph. */
  needsGraph(spec: WorkflowActionSpec, hasWaitingGates: boolean): boolean;
}

const verbs: Readonly<Record<WorkflowActionVerb, Verb>> = {
  Suspend: { apply: suspend, needsGraph: () => false },
  Resume: { apply: resume, needsGraph: (_, hasWaitingGates) => hasWaitingGates },
  Stop: {
    apply: stop,
    needsGraph: (spec, hasWaitingGates) => hasWaitingGates && Boolean(spec.stop?.nodeFieldSelector),
  },
  Terminate: { apply: stop, needsGraph: () => false },
  Retry: { apply: retry, needsGraph: () => true },
  Skip: { apply: skip, needsGraph: () => true },
};

/**
 * Applies actions to a run in memory, sequentially and each atomically. Nothing takes effect until the status is stored
 * together with the results.
 */
export function applyActions(
  snapshot: WorkflowRunSnapshot,
  actions: readonly WorkflowAction[],
  target: ActionTarget,
): AppliedActions {
  const results: AppliedAction[] = [];
  const applied: AppliedAction[] = [];
  const taken: TakenTransition[] = [];
  const history: ActionHistoryEntry[] = [];
  let isReopened = false;
  let current = snapshot;
  for (const action of actions) {
    // Actions stay in order, so the later actions wait too.
    if (target.isGraphUnavailable && needsGraph(action, current)) break;
    // An end must be stored and reported before another attempt reverses it.
    if (reopensRun(action.spec.action) && current.hasTag("terminal") && !hasEnded(target.run.status?.phase)) break;

    const request = planRequest(action, target, current);
    const subject = { uid: action.metadata.uid, name: action.metadata.name, action: action.spec.action };
    const rejection = findRejection(requestObservers, request);
    if (rejection !== undefined) {
      results.push({ ...subject, ...rejection });
      continue;
    }

    // The statechart has rejected every other verb.
    const result = verbs[action.spec.action as WorkflowActionVerb].apply(request);
    const record: AppliedAction = {
      ...subject,
      at: timestamp(target.now),
      outcome: "Succeeded",
      message: clip(result.message),
    };
    results.push(record);
    if (result.snapshot === current) continue;

    applied.push(record);
    history.push(historyEntry(request, result));
    taken.push(...result.taken);
    isReopened = current.hasTag("terminal");
    current = result.snapshot;
    // Actions after a Retry wait for the next reconcile.
    if (isReopened) break;
  }

  return { snapshot: current, taken, results, applied, history, isReopened };
}

/**
 * Records every result, even if the action changed nothing. The API server stores only one write for each version of
 * the run, so neither a late write nor a new leader can give the action a second result.
 */
export function recordActions(
  snapshot: WorkflowRunSnapshot,
  { results, history }: AppliedActions,
): WorkflowRunSnapshot {
  if (results.length === 0) return snapshot;
  return step(workflowRunMachine, snapshot, { type: "RECORD_ACTIONS", records: results, history }).snapshot;
}

function historyEntry({ action, now }: ActionContext, { snapshot, gates = [], history }: Applied): ActionHistoryEntry {
  const { spec } = action;
  const { requester } = spec;
  const { message } = commonParameters(spec);
  return {
    name: action.metadata.name,
    action: action.spec.action,
    ...(requester && { user: requester.username }),
    at: timestamp(now),
    attempt: snapshot.context.status.attempt ?? 1,
    ...(gates.length > 0 && { gates: clip(listOf(gates.map(({ node }) => node.name)), 512) }),
    ...(message && { message }),
    ...history,
  };
}

function needsGraph({ spec }: WorkflowAction, { context }: WorkflowRunSnapshot): boolean {
  const hasWaitingGates = Object.values(context.status.jobs ?? {}).some(({ phase }) => phase === "Suspended");
  return isWorkflowActionVerb(spec.action) && verbs[spec.action].needsGraph(spec, hasWaitingGates);
}

/** Sorts actions in the order in which they are applied: by age, and by name within the same second. */
export function inOrder(actions: readonly WorkflowAction[]): WorkflowAction[] {
  const key = ({ metadata }: WorkflowAction) => [metadata.creationTimestamp ?? "", metadata.name] as const;
  return [...actions].sort((a, b) => {
    const [timeA, nameA] = key(a);
    const [timeB, nameB] = key(b);
    if (timeA !== timeB) return timeA < timeB ? -1 : 1;
    return nameA < nameB ? -1 : 1;
  });
}
