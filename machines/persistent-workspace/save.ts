/** The events, guards and status updates that save and restore a workspace. See `api/workspace-save.ts` for the protocol. */
import type { WorkspaceSave } from "#api/kinds/persistent-workspace.ts";
import { pendingSave } from "#api/workspace-save.ts";
import { timestamp } from "#util/time.ts";
import { withCondition } from "../lib/conditions.ts";
import { clip } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import type { WorkspaceFields } from "./status.ts";

interface SaveNeed {
  readonly reason: WorkspaceSave["reason"];
  /** An ID that no earlier save has had. */
  readonly request: string;
  readonly image?: string | undefined;
  readonly isOfJob: boolean;
  readonly activeRuns: number;
  /** The previous attempt has failed recently. */
  readonly isBackingOff: boolean;
  readonly now: number;
}

interface Failure {
  readonly message: string;
  readonly now: number;
}

export type SaveEvent =
  /** The Pod is going to be removed, or `spec.save` is set. */
  | ({ type: "SAVE_NEEDED" } & SaveNeed)
  /** A save is needed, but the Pod or its Runtime does not support it. */
  | ({ type: "SAVE_UNSUPPORTED"; reason: WorkspaceSave["reason"] } & Failure)
  /** The reason for the recorded save no longer applies. */
  | { type: "SAVE_UNNEEDED"; isOfRunningJob: boolean }
  | { type: "SAVED"; archive: string; now: number }
  /** The agent has reported an error, or the Pod has ended without a report. */
  | ({ type: "SAVE_FAILED" } & Failure)
  | { type: "RESTORED"; now: number }
  | ({ type: "RESTORE_FAILED" } & Failure);

type GuardArgs = { readonly context: { readonly status: WorkspaceFields } };

export const saveGuards = {
  /**
   * No save has been requested. A rollout waits for jobs and Runs instead of interrupting them. A failed save is retried after a
   * delay, or at once if the Pod is being deleted.
   */
  saveIsDue: ({ context }: GuardArgs, { reason, isOfJob, activeRuns, isBackingOff }: SaveNeed) =>
    context.status.save?.request === undefined &&
    (reason !== "Rollout" || (!isOfJob && activeRuns === 0)) &&
    (reason === "PodDeletion" || !isBackingOff),
  /** A save has been requested, and has no result yet. */
  saveIsPending: ({ context }: GuardArgs) => pendingSave(context.status) !== undefined,
  /** No save has been requested, and the status does not report this problem yet. */
  saveProblemChanged: ({ context: { status } }: GuardArgs, { message }: Failure) =>
    status.save?.request === undefined && status.save?.error !== message,
  /** A save is recorded, and no job may be about to continue from its archive. */
  canDiscardSave: ({ context: { status } }: GuardArgs, { isOfRunningJob }: { isOfRunningJob: boolean }) =>
    status.save !== undefined && !(isOfRunningJob && status.save.archive !== undefined),
};

/** Holds new Runs. The previous error remains, because it probably still applies. */
export function requestSave(fields: WorkspaceFields, { reason, request, image, now }: SaveNeed): WorkspaceFields {
  const save = { ...fields.save, reason, request, ...(image && { image }), time: timestamp(now) };
  const message = "the files are saved when the running Runs have finished";
  return withCondition({ ...fields, save }, { type: "Saved", status: "False", reason: "Saving", message }, now);
}

function finishSave(fields: WorkspaceFields, { archive, now }: { archive: string; now: number }): WorkspaceFields {
  if (fields.save === undefined) return fields;
  const { error: _error, failures: _failures, ...request } = fields.save;
  const save = { ...request, archive, time: timestamp(now) };
  const message = "the files are in the artifact store";
  return withCondition({ ...fields, save }, { type: "Saved", status: "True", reason: "Saved", message }, now);
}

/** A job copies the error to its status, where space is limited. */
const maxErrorLength = 256;

/** Withdraws the request, so that Runs continue and a late report is ignored. */
export function failSave(fields: WorkspaceFields, event: Failure & Partial<Pick<SaveNeed, "reason">>): WorkspaceFields {
  const { reason = fields.save?.reason ?? "Requested", now } = event;
  const message = clip(event.message, maxErrorLength);
  const save = { reason, error: message, failures: (fields.save?.failures ?? 0) + 1, time: timestamp(now) };
  return withCondition({ ...fields, save }, { type: "Saved", status: "False", reason: "SaveFailed", message }, now);
}

export function discardSave({ save: _, conditions = [], ...fields }: WorkspaceFields): WorkspaceFields {
  return { ...fields, conditions: conditions.filter(({ type }) => type !== "Saved") };
}

export function finishRestore(fields: WorkspaceFields, { now }: { now: number }): WorkspaceFields {
  const condition = {
    type: "Restored",
    status: "True",
    reason: "Restored",
    message: "the files are restored",
  } as const;
  return withCondition({ ...fields, restoreTime: timestamp(now) }, condition, now);
}

/** A workspace is lost as soon as its Pod is being deleted, but the agent can finish a save until the Pod has ended. */
export const followsSave = {
  SAVED: {
    guard: "saveIsPending",
    actions: write(finishSave),
    description: "The agent has stored the files. The workspace no longer keeps its Pod.",
    meta: { writer: "controller", reason: "Saved", inHistory: true },
  },
  SAVE_FAILED: {
    guard: "saveIsPending",
    actions: write(failSave),
    description: "The files were not saved. Runs can use them for as long as the workspace is bound.",
    meta: { writer: "controller", reason: "SaveFailed", inHistory: true },
  },
} as const;
