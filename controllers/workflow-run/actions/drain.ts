import type { WorkflowAction, WorkflowActionVerb } from "#api/kinds/workflow-action.ts";
import type { ActionHistoryEntry, AppliedAction } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { rejectionOf } from "#controllers/workflow-action/index.ts";
import type { TakenTransition } from "#machines/lib/settle.ts";
import { clip } from "#machines/lib/text.ts";
import type { WorkflowRunSnapshot } from "#machines/workflow-run/machine.ts";
import { timestamp } from "#util/time.ts";
import { listOf } from "#workflows/field-error.ts";
import { requestObservers } from "./observe-request.ts";
import { type ActionRequest, type Applied, type ApplyContext, requestOf } from "./request.ts";
import { resume } from "./resume.ts";
import { retry } from "./retry.ts";
import { stop } from "./stop.ts";
import { suspend } from "./suspend.ts";

export interface Drained {
  readonly snapshot: WorkflowRunSnapshot;
  /** The phase changes of the run that the actions caused, in order. */
  readonly taken: readonly TakenTransition[];
  /** The result of each action, in order. */
  readonly answers: readonly AppliedAction[];
  /** The actions that changed the run. */
  readonly applied: readonly AppliedAction[];
  /** The same actions, as entries for `status.actionHistory`. */
  readonly history: readonly ActionHistoryEntry[];
}

const verbs: Readonly<Record<WorkflowActionVerb, (request: ActionRequest) => Applied>> = {
  Suspend: suspend,
  Resume: resume,
  Stop: stop,
  Terminate: stop,
  Retry: retry,
};

/**
 * Applies actions to a run in memory, sequentially and each atomically. Nothing takes effect until the status is stored together
 * with the results.
 */
export function drain(
  snapshot: WorkflowRunSnapshot,
  actions: readonly WorkflowAction[],
  context: Omit<ApplyContext, "snapshot">,
): Drained {
  const answers: AppliedAction[] = [];
  const applied: AppliedAction[] = [];
  const taken: TakenTransition[] = [];
  const history: ActionHistoryEntry[] = [];
  let current = snapshot;
  for (const action of actions) {
    // Actions stay in order, so the later actions wait too.
    if (context.isGraphUnavailable && needsGraph(action, current)) break;
    // An end must be stored and reported before another attempt reverses it.
    if (action.spec.action === "Retry" && current.hasTag("terminal") && !hasEnded(context.run.status?.phase)) break;
    const request = requestOf(action, { ...context, snapshot: current });
    const subject = { uid: action.metadata.uid, name: action.metadata.name, action: action.spec.action };
    const rejection = rejectionOf(requestObservers, request);
    if (rejection !== undefined) {
      answers.push({ ...subject, ...rejection });
      continue;
    }
    // The statechart has rejected every other verb.
    const result = verbs[action.spec.action as WorkflowActionVerb](request);
    const answer: AppliedAction = {
      ...subject,
      at: timestamp(context.now),
      outcome: "Succeeded",
      message: clip(result.message),
    };
    answers.push(answer);
    if (result.snapshot === current) continue;
    applied.push(answer);
    history.push(historyEntry(request, result));
    taken.push(...result.taken);
    const isReopened = current.hasTag("terminal");
    current = result.snapshot;
    // A write may reopen the run or advance it, but not both. Actions after a Retry wait for the next pass.
    if (isReopened) break;
  }
  return { snapshot: current, taken, answers, applied, history };
}

function historyEntry({ action, rerun, now }: ActionRequest, { snapshot, gates = [] }: Applied): ActionHistoryEntry {
  const { requester } = action.spec;
  const planned = rerun();
  return {
    name: action.metadata.name,
    action: action.spec.action,
    ...(requester && { user: requester.username }),
    at: timestamp(now),
    attempt: snapshot.context.status.attempt ?? 1,
    ...(gates.length > 0 && { gates: clip(listOf(gates.map(({ node }) => node.name)), 512) }),
    ...(planned?.ok && planned.changed.size > 0 && { changedInputs: true }),
  };
}

/** Actions on gates and Retry actions cannot be evaluated without the graph. */
function needsGraph({ spec }: WorkflowAction, { context }: WorkflowRunSnapshot): boolean {
  if (spec.action === "Retry") return true;
  const hasGates = Object.values(context.status.jobs ?? {}).some(({ phase }) => phase === "Suspended");
  return hasGates && (spec.action === "Resume" || (spec.stop?.nodeFieldSelector ?? "") !== "");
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
