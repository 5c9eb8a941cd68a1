import type { Cause } from "#api/causes.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { TakenTransition } from "#machines/lib/settle.ts";
import type { ActionFailureReason } from "#machines/workflow-action.ts";
import type { WorkflowRunEvent, WorkflowRunSnapshot } from "#machines/workflow-run.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";

/** The context in which an action is applied. */
export interface ApplyContext {
  readonly run: WorkflowRun;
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
  /** UIDs of the child Runs that exist. */
  readonly runUids: ReadonlySet<string>;
  /** Adds the run's current outputs to an event that may end the run. */
  withOutputs?(event: WorkflowRunEvent, status: Pick<WorkflowRunStatus, "jobs">): WorkflowRunEvent;
  /** Reserves bytes in the status, if they are available. */
  reserveBytes(bytes: number): boolean;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** The result of applying an action. If nothing had to change, the snapshot is the original object. */
export type Verdict =
  | {
      readonly outcome: "Succeeded";
      readonly snapshot: WorkflowRunSnapshot;
      /** The phase changes of the run that the action caused. */
      readonly taken: readonly TakenTransition[];
      readonly message: string;
    }
  | {
      readonly outcome: "Failed";
      readonly reason: ActionFailureReason;
      readonly message: string;
      readonly causes?: Cause[];
    };

export const refuse = (reason: ActionFailureReason, message: string, causes?: Cause[]): Verdict => ({
  outcome: "Failed",
  reason,
  message,
  ...(causes && { causes }),
});
