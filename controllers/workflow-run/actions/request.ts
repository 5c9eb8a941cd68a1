import type { Batch } from "#api/kinds/batch.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { TakenTransition } from "#machines/lib/settle.ts";
import { type WorkflowRunSnapshot, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import { authorsOf } from "#workflows/approvers.ts";
import { matchesNode, parseNodeFieldSelector } from "#workflows/node-field-selector.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import type { Budget } from "../status/budget.ts";
import { type ActiveGate, activeGates, whyDenied } from "./gates.ts";
import { planRerun, type RerunPlan } from "./plan-rerun.ts";

/** The context in which an action is applied. */
export interface ApplyContext {
  readonly run: WorkflowRun;
  /** The top-level run, if this run has a parent. */
  readonly root?: WorkflowRun | undefined;
  /** The run's state after the preceding actions. */
  readonly snapshot: WorkflowRunSnapshot;
  /** The graph, or undefined if it is unknown or no longer needed. */
  readonly plan?: WorkflowPlan;
  /** Whether the graph is temporarily unreadable. */
  readonly isGraphUnavailable: boolean;
  /** The name of the suspended ancestor run, if there is one. */
  readonly heldBy?: string;
  /** Returns the names of the descendant runs that are waiting for a separate Resume. */
  waitingBelow(): readonly string[];
  /** UIDs of the child Runs that exist, and the store entries of the child Batches. */
  readonly runUids: ReadonlySet<string>;
  /** The child Batches that exist. */
  readonly batches?: readonly Batch[];
  /** Returns the outputs that the run reports if it ends now. */
  outputsSoFar(status: Pick<WorkflowRunStatus, "jobs">): { outputs?: Record<string, string> };
  readonly budget: Budget;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** The result of applying an action. If nothing had to change, the snapshot is the original object. */
export interface Applied {
  readonly snapshot: WorkflowRunSnapshot;
  /** The phase changes of the run that the action caused. */
  readonly taken: readonly TakenTransition[];
  readonly message: string;
  /** The gates that the action approved or rejected. */
  readonly gates?: readonly ActiveGate[];
}

/** An action with the gates or jobs that it selects. The statechart judges the same selection that is then applied. */
export interface ActionRequest extends ApplyContext {
  readonly action: WorkflowAction;
  /** Empty if the action has no selector. */
  readonly selector: string;
  readonly parsed: ReturnType<typeof parseNodeFieldSelector> | undefined;
  readonly waiting: readonly ActiveGate[];
  /** Without a selector, every waiting gate matches. */
  readonly matching: readonly ActiveGate[];
  /** The matching gates that the action's user may approve. */
  readonly approvable: readonly ActiveGate[];
  /** Why the user may not approve the first of the other matching gates. */
  readonly denial: string | undefined;
  /** The values for the outputs of the matching gates. */
  readonly supplied: Readonly<Record<string, string>> | undefined;
  /** Plans a Retry on first use. Returns undefined for other actions, and if the graph or the selector is unusable. */
  rerun(): RerunPlan | undefined;
}

export function requestOf(action: WorkflowAction, context: ApplyContext): ActionRequest {
  const { run, snapshot, plan } = context;
  const { action: verb, resume, stop, retry } = action.spec;
  const selector = (resume ?? stop ?? retry)?.nodeFieldSelector ?? "";
  const parsed = selector === "" ? undefined : parseNodeFieldSelector(selector);
  const waiting = plan === undefined ? [] : activeGates(snapshot, plan);
  const matching = waiting.filter(
    ({ node }) => parsed === undefined || (parsed.ok && matchesNode(parsed.selector, node)),
  );
  const denials = matching.map((gate) => whyDenied(gate, action, authorsOf(run, context.root)));
  let planned: RerunPlan | undefined;
  return {
    ...context,
    action,
    selector,
    parsed,
    waiting,
    matching,
    approvable: matching.filter((_, index) => denials[index] === undefined),
    denial: denials.find((denial) => denial !== undefined),
    supplied: parsed && resume?.outputParameters,
    rerun() {
      if (verb !== "Retry" || plan === undefined || parsed?.ok === false) return undefined;
      planned ??= planRerun({ ...run, status: workflowRunStatus(snapshot) }, plan, retry, parsed?.selector, context);
      return planned;
    },
  };
}
