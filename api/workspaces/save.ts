/**
 * The protocol for saving and restoring a workspace. The controller requests a transfer in the status, which holds new
 * Runs. The agent performs the transfer and reports the result in an annotation. The controller then records that
 * result in the status.
 */
import { tryOrUndefined } from "#util/fallback.ts";
import type { PersistentWorkspace, PersistentWorkspaceStatus } from "../kinds/persistent-workspace.ts";
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { archivePattern } from "./archive.ts";

/** A report without `error` is a success. */
export interface TransferReport {
  readonly request: string;
  readonly archive?: string;
  readonly error?: string;
}

/** The agent is still trying. This report has no `request`, because that field marks a result. */
export interface RetryReport {
  /** The ID of the save or the restore. */
  readonly retrying: string;
  readonly error: string;
}

/** Returns the ID of the save that the agent has yet to finish. */
export const pendingSave = ({ save }: Pick<PersistentWorkspaceStatus, "save"> = {}): string | undefined =>
  save?.archive === undefined ? save?.request : undefined;

/**
 * Whether the workspace has yet to leave a cordoned node. It then needs another Pod, and the store must not shut down.
 */
export const expectsSave = ({ metadata, status }: PersistentWorkspace): boolean =>
  metadata.annotations?.[annotations.saveExpected] !== undefined &&
  status?.phase === "Bound" &&
  status.save?.archive === undefined;

/** Returns the ID of the restore that the agent has yet to finish. */
export const pendingRestore = ({ metadata, spec, status }: PersistentWorkspace): string | undefined =>
  spec.restoreFrom !== undefined && status?.restoreTime === undefined ? `${metadata.uid}-restore` : undefined;

/** Whether no Run may start, because the files are not complete yet or must stay equal to their archive. */
export const holdsRuns = (workspace: PersistentWorkspace): boolean =>
  workspace.status?.save?.request !== undefined || pendingRestore(workspace) !== undefined;

/**
 * Returns the archive that has the workspace's latest files. A workspace that was lost during its restore never changed
 * them.
 */
export function savedArchive(workspace: PersistentWorkspace): string | undefined {
  const { spec, status } = workspace;
  const isUnchanged = status?.phase === "Lost" && pendingRestore(workspace) !== undefined;
  return isUnchanged ? spec.restoreFrom?.archive : status?.save?.archive;
}

/**
 * Returns the archive from which a job continues instead of using this workspace. A failed restore would only fail
 * again.
 */
export const archiveToMove = (workspace: PersistentWorkspace): string | undefined =>
  workspace.status?.reason === "RestoreFailed" ? undefined : savedArchive(workspace);

/** Whether the workspace's latest files are in the store, or have yet to be restored from it. */
export const dependsOnStore = (workspace: PersistentWorkspace): boolean =>
  workspace.status?.save?.archive !== undefined || pendingRestore(workspace) !== undefined;

/** Whether the Pod saves its workspaces after its Runtime has been deleted. */
export const savesWithoutRuntime = (pod: KubeObject): boolean =>
  pod.metadata.annotations?.[annotations.savesWorkspaces] === "true";

/**
 * Returns the agent's report on a request. Users can write annotations too, so an archive of another workspace is
 * ignored.
 */
export function reportOn(workspace: PersistentWorkspace, request: string | undefined): TransferReport | undefined {
  if (request === undefined) return undefined;

  const report = parseReport(workspace);
  if (report?.request !== request) return undefined;

  const { archive, error } = report;
  if (typeof error === "string") return { request, error };
  if (archive === undefined) return { request };

  const isOwn = typeof archive === "string" && archivePattern.test(archive) && archive.startsWith(`${request}.`);
  return isOwn ? { request, archive } : undefined;
}

/** Returns the latest error of a request that the agent is still retrying. */
export function retriedError(workspace: PersistentWorkspace, request: string | undefined): string | undefined {
  if (request === undefined) return undefined;

  const report = parseReport(workspace);
  return report?.retrying === request && typeof report.error === "string" ? report.error : undefined;
}

function parseReport({ metadata }: PersistentWorkspace): Record<string, unknown> | undefined {
  return tryOrUndefined(() => JSON.parse(metadata.annotations?.[annotations.transferReport] ?? ""));
}

/** Why the files of a failed job were not saved although its Runtime saves workspaces. It ends `status.message`. */
export const noFailedJobBudget = "spec.artifactStore.failedJobBudgetBytes of the Runtime is 0";

/** Whether the workspace is saved, or its terminating Pod may still save it. */
export function survivesPod(workspace: PersistentWorkspace | undefined): boolean {
  if (workspace === undefined) return false;
  return (
    archiveToMove(workspace) !== undefined ||
    (workspace.status?.phase === "Lost" && pendingSave(workspace.status) !== undefined)
  );
}
