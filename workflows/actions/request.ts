import { lifetimeOf } from "#api/artifacts/expiry.ts";
import { commonParameters, type WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { ActionHistoryEntry, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { TakenTransition } from "#machines/lib/settle.ts";
import { type Approval, whyDenied } from "#machines/workflow-action/approval-rules.ts";
import { type WorkflowRunSnapshot, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import { parseTime } from "#util/time.ts";
import { authorsOf } from "../gates/approvers.ts";
import type { WorkflowPlan } from "../plan.ts";
import { matchesNode, parseNodeFieldSelector } from "../runs/node-field-selector.ts";
import type { EarlierWork } from "./attempt.ts";
import { nextNumber } from "./attempt.ts";
import { type ActiveGate, activeGates, approvalRequestOf } from "./gates.ts";
import { planRetry, type RetryResult } from "./plan-attempt.ts";
import { planSkip, type SkipResult } from "./plan-skip.ts";

/** The run to which an action applies. A preview and an archived run omit the fields that a Retry does not need. */
export interface ActionTarget extends EarlierWork {
  readonly run: WorkflowRun;
  /** The top-level run, if this run has a parent. */
  readonly root?: WorkflowRun;
  /** The name of the suspended ancestor. */
  readonly heldBy?: string;
  readonly now: number;
  /** The graph, or undefined if it is unknown or no longer needed. */
  readonly plan?: WorkflowPlan | undefined;
  /** Whether the graph is temporarily unreadable. */
  readonly isGraphUnavailable?: boolean;
  /** The UIDs of the child Runs that exist. */
  readonly runUids?: readonly string[];
  /** Returns the names of the descendant runs that are waiting for a separate Resume. */
  waitingBelow?(): readonly string[];
  /** Returns the outputs that the run reports if it ends now. */
  outputsSoFar?(status: Pick<WorkflowRunStatus, "jobs">): { outputs?: Record<string, string> };
}

/** The result of applying an action. If nothing had to change, the snapshot is the original object. */
export interface Applied {
  readonly snapshot: WorkflowRunSnapshot;
  /** The phase changes of the run that the action caused. */
  readonly taken: readonly TakenTransition[];
  readonly message: string;
  /** The gates that the action approved or rejected. */
  readonly gates?: readonly ActiveGate[];
  /** Details for the action's entry in `status.actionHistory`. */
  readonly history?: Partial<ActionHistoryEntry>;
}

/** An action with the gates or jobs that it selects. The statechart judges the same selection that is then applied. */
export interface ActionContext extends ActionTarget {
  /** The run's state after the preceding actions. */
  readonly snapshot: WorkflowRunSnapshot;
  readonly action: WorkflowAction;
  /** Empty if the action has no selector. */
  readonly selector: string;
  readonly parsed: ReturnType<typeof parseNodeFieldSelector> | undefined;
  readonly waiting: readonly ActiveGate[];
  /** Without a selector, every waiting gate matches. */
  readonly matching: readonly ActiveGate[];
  readonly approval: Approval;
  /** The matching gates that the statechart's rules let the action's user approve. */
  readonly approvable: readonly ActiveGate[];
  /** The values for the outputs of the matching gates. */
  readonly supplied: Readonly<Record<string, string>>;
  /** Plans a Retry on first use. Returns undefined for other actions, and if the graph or the selector is unusable. */
  retryResult(): RetryResult | undefined;
  /** Present for a Skip, unless the graph or the selector is unusable. */
  readonly skipResult: SkipResult | undefined;
}

export function planRequest(
  action: WorkflowAction,
  target: ActionTarget,
  snapshot: WorkflowRunSnapshot,
): ActionContext {
  const { run, plan } = target;
  const { action: verb, resume, retry } = action.spec;
  const selector = commonParameters(action.spec).nodeFieldSelector ?? "";
  const parsed = selector === "" ? undefined : parseNodeFieldSelector(selector);
  const waiting = plan === undefined ? [] : activeGates(snapshot, plan);
  const matching = waiting.filter(
    ({ node }) => parsed === undefined || (parsed.ok && matchesNode(parsed.selector, node)),
  );
  const approval = {
    requester: action.spec.requester,
    createdAt: parseTime(action.metadata.creationTimestamp),
    reviewed: resume?.requests,
    authors: authorsOf(run, target.root),
  };
  const current = { ...run, status: workflowRunStatus(snapshot) };
  const next = { ...target, rootAttempt: nextNumber(current), rootLifetime: lifetimeOf(current) };
  let planned: RetryResult | undefined;
  return {
    ...target,
    snapshot,
    action,
    selector,
    parsed,
    waiting,
    matching,
    approval,
    approvable: matching.filter((gate) => whyDenied(approvalRequestOf(gate), approval) === undefined),
    supplied: (parsed && resume?.outputParameters) ?? {},
    skipResult:
      verb === "Skip" && plan && parsed?.ok ? planSkip(current, plan, action, parsed.selector, next) : undefined,
    retryResult() {
      if (verb !== "Retry" || plan === undefined || parsed?.ok === false) return undefined;

      planned ??= planRetry(current, plan, retry ?? {}, parsed?.selector, next);
      return planned;
    },
  };
}
