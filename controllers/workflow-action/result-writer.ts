import { type WorkflowAction, workflowActionVerbs } from "#api/kinds/workflow-action.ts";
import type { AppliedAction } from "#api/kinds/workflow-run.ts";
import { workflowActions } from "#api/resources.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import { withStatus } from "#api/status/with-status.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent, type StatusEvent } from "#controllers/status-events.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { step } from "#machines/lib/settle.ts";
import {
  actionFailureReasons,
  restoreWorkflowAction,
  type WorkflowActionEvent,
  workflowActionMachine,
  workflowActionStatus,
} from "#machines/workflow-action/machine.ts";
import { parseTime } from "#util/time.ts";
import type { ActionResult } from "#workflows/actions/rejection.ts";

/** Writes the results of WorkflowActions. It is the only writer of their status. */
export interface ResultWriter {
  /**
   * Reads the action from the API server. Returns undefined if it was deleted or replaced by an action with the same
   * name.
   */
  find(action: Pick<AppliedAction, "uid" | "name">, namespace: string | undefined): Promise<WorkflowAction | undefined>;
  /**
   * Writes the result of an action that was read from the API server. A finished action is left unchanged.
   * @throws StatusError, including a conflict, after which the action must be read again
   */
  writeResult(live: WorkflowAction, result: ActionResult): Promise<void>;
  /** Like `writeResult`, for an event that leaves the action pending. Returns undefined if the action was deleted. */
  send(live: WorkflowAction, event: WorkflowActionEvent): Promise<WorkflowAction | undefined>;
}

export function createResultWriter(
  { client, clock, recorder, tally }: ControllerDeps,
  informers: Informers,
): ResultWriter {
  const actions = client.of(workflowActions);

  function report(action: WorkflowAction, { outcome, reason, message = "" }: ActionResult): void {
    const known = workflowActionVerbs.find((verb) => verb === action.spec.action) ?? "Other";
    tally?.count("workflow_actions_total", { action: known, outcome: outcome === "Succeeded" ? outcome : `${reason}` });
    const event: StatusEvent =
      outcome === "Succeeded"
        ? { type: "Normal", reason: "WorkflowActionSucceeded", message }
        : { type: "Warning", reason: "WorkflowActionFailed", message: `${reason}: ${message}` };
    recordEvent(recorder, workflowActions, action, event);
  }

  /** Returns `live` if the event changes nothing, and undefined if the action was deleted. */
  async function write(live: WorkflowAction, event: WorkflowActionEvent): Promise<WorkflowAction | undefined> {
    const { snapshot, changed } = step(workflowActionMachine, restoreWorkflowAction(live.status), event);
    if (!changed) return live;

    const status = withKstatus("WorkflowAction", workflowActionStatus(snapshot), clock.now());
    const written = await ignoreNotFound(actions.update(withStatus(live, status), "status"));
    if (written !== undefined) informers.workflowActions.noteWrite(written, live.metadata.resourceVersion);
    return written;
  }

  return {
    async find({ uid, name }, namespace) {
      const live = await ignoreNotFound(actions.get({ name, namespace }));
      if (live === undefined) {
        informers.workflowActions.noteDelete({ metadata: { name, ...(namespace && { namespace }), uid } });
        return undefined;
      }

      return live.metadata.uid === uid ? live : undefined;
    },
    async writeResult(live, result) {
      const written = await write(live, eventOf(result));
      if (written !== undefined && written !== live) report(live, result);
    },
    send: write,
  };
}

function eventOf({ at, outcome, reason, causes, message = "" }: ActionResult): WorkflowActionEvent {
  const now = parseTime(at) ?? 0;
  if (outcome === "Succeeded") return { type: "APPLY", message, now };

  const known = actionFailureReasons.find((each) => each === reason) ?? "UnsupportedAction";
  return { type: "REFUSE", reason: known, message, ...(causes && { causes }), now };
}
