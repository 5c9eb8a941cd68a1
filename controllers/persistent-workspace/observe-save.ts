import { describeStore } from "#api/artifacts/store-location.ts";
import type { PersistentWorkspace, WorkspaceSave } from "#api/kinds/persistent-workspace.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { isDeleting } from "#api/meta.ts";
import { hasJobEnded } from "#api/workspaces/job-end.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { pendingRestore, pendingSave, reportOn, retriedError } from "#api/workspaces/save.ts";
import { cordonTimeOf, hasPodEnded, isDraining, isTainted, lostAfterDeletionMs } from "#controllers/pods.ts";
import type { Pod, PodTemplateSpec } from "#kube/builtin.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { persistentWorkspaceMachine } from "#machines/persistent-workspace/machine.ts";
import type { WorkspaceFields } from "#machines/persistent-workspace/status.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import { exponentialDelay } from "#util/backoff.ts";
import { parseTime } from "#util/time.ts";
import { isOfJob } from "./jobs.ts";

export interface SaveState {
  readonly workspace: PersistentWorkspace;
  /** Returns the Pod that currently has the given name. */
  podNamed(name: string | undefined): Pod | undefined;
  /** The number of unfinished Runs that refer to the workspace. */
  readonly activeRuns: number;
  /** Set if the Runtime saves workspaces. */
  readonly saving?: SaveSupport | undefined;
  /** Set if the workspace belongs to a failed job whose files are saved. */
  readonly failedJobBudget?: number | undefined;
  /** Whether no other Pod could continue the job. Set only for a running job on a cordoned node. */
  readonly lacksDestination?: boolean | undefined;
}

/** Whether the bound Pod can save workspaces. */
interface SaveSupport {
  readonly problem?: string;
  readonly image?: string | undefined;
}

/** @param template the template of the bound Pod. If its ReplicaSet has been removed, the agent reports any problem. */
export function saveSupportOf(
  runtime: RuntimeSpec | undefined,
  pod: Pod | undefined,
  template: PodTemplateSpec | undefined,
): SaveSupport {
  if (runtime && template && describeStore(storeOfPod(template)) !== describeStore(runtime.artifactStore))
    return { problem: "the Pod does not have the Runtime's current artifact store" };
  // A rollout deletes the ReplicaSet while its last Pod is still terminating.
  return { image: (template ?? pod)?.spec.containers[0]?.image };
}

type Context = SaveState & ReconcileTime;

const firstBackoffMs = 15_000;
const maxBackoffMs = 600_000;

export const saveObservers: Observers<typeof persistentWorkspaceMachine, Context> = {
  RESTORE_NEEDED: ({ workspace, now }, { restoreTime }) =>
    workspace.spec.restoreFrom !== undefined && restoreTime === undefined ? { now } : undefined,
  RESTORED(context, status) {
    const report = restoreReport(context, status);
    if (report === undefined || report.error !== undefined) return undefined;

    const pod = activePod(context, status);
    return { isPodLeaving: pod === undefined || isDeleting(pod), now: context.now };
  },
  RESTORE_FAILED(context, status) {
    const message = restoreReport(context, status)?.error;
    return message === undefined ? undefined : { message, now: context.now };
  },
  TRANSFER_DELAYED({ workspace, now }, status) {
    const message = retriedError(workspace, pendingSave(status) ?? pendingRestore(workspace));
    return message === undefined ? undefined : { message, now };
  },
  SAVED({ workspace, now }, status) {
    const archive = reportOn(workspace, pendingSave(status))?.archive;
    return archive === undefined ? undefined : { archive, now };
  },
  SAVE_FAILED(context, status) {
    const { workspace, now } = context;
    if (pendingSave(status) === undefined) return undefined;

    const message = reportOn(workspace, pendingSave(status))?.error;
    if (message !== undefined) return { message, now };
    return activePod(context, status) ? undefined : { message: "the Pod ended before the save had finished", now };
  },
  SAVE_NEEDED(context, status) {
    const { workspace, activeRuns, saving, failedJobBudget: budgetBytes, now, hasPassed } = context;
    const reason = saveReason(context, status);
    if (reason === undefined || problemOf(context) !== undefined) return undefined;

    const { time, failures = 0 } = status.save ?? {};
    const isBackingOff =
      failures > 0 && !hasPassed((parseTime(time) ?? 0) + exponentialDelay(failures, firstBackoffMs, maxBackoffMs));
    // Only one status write can be based on this version.
    const request = `${workspace.metadata.uid}-${workspace.metadata.resourceVersion}`;
    const details = { image: saving?.image, ...(budgetBytes && { budgetBytes }) };
    return { reason, request, ...details, ...jobUse(context), activeRuns, isBackingOff, now };
  },
  SAVE_UNSUPPORTED(context, status) {
    const reason = saveReason(context, status);
    const message = problemOf(context);
    if (reason === undefined || message === undefined) return undefined;
    return { reason, message, ...jobUse(context), now: context.now };
  },
  SAVE_UNNEEDED(context, status) {
    if (status.save === undefined || saveReason(context, status) !== undefined) return undefined;
    return jobUse(context);
  },
};

const jobUse = ({ workspace }: Context) => ({ isOfRunningJob: isOfJob(workspace) && !hasJobEnded(workspace) });

const restoreReport = ({ workspace }: Context, { restoreTime }: WorkspaceFields) =>
  restoreTime === undefined ? reportOn(workspace, pendingRestore(workspace)) : undefined;

/** Returns the bound Pod if its agent may still be running. */
function activePod({ podNamed, hasPassed }: Context, { boundPod, boundPodUID }: WorkspaceFields): Pod | undefined {
  const pod = podNamed(boundPod);
  if (pod === undefined || pod.metadata.uid !== boundPodUID || hasPodEnded(pod) || isTainted(pod)) return undefined;

  const end = parseTime(pod.metadata.deletionTimestamp);
  return end !== undefined && hasPassed(end + lostAfterDeletionMs) ? undefined : pod;
}

/** Returns the most urgent reason to save the workspace, if its files are complete and still needed. */
function saveReason(context: Context, status: WorkspaceFields): WorkspaceSave["reason"] | undefined {
  const { workspace, saving } = context;
  const { metadata, spec } = workspace;
  const isDisposable = isOfJob(workspace) && hasJobEnded(workspace) && context.failedJobBudget === undefined;
  if (!spec.save && (saving === undefined || isDisposable)) return undefined;
  if (metadata.deletionTimestamp !== undefined || (spec.restoreFrom && status.restoreTime === undefined))
    return undefined;

  const pod = activePod(context, status);
  if (pod === undefined) return undefined;
  if (isDeleting(pod)) return "PodDeletion";
  if (context.lacksDestination) return spec.save ? "Requested" : undefined;
  if (cordonTimeOf(pod) !== undefined) return "NodeDrain";
  if (spec.save) return "Requested";
  return isDraining(pod) ? "Rollout" : undefined;
}

function problemOf({ workspace, saving }: Context): string | undefined {
  if (saving === undefined)
    return `Runtime ${workspace.spec.runtime} does not save workspaces; give it a spec.artifactStore, and do not set spec.saveWorkspaces to false`;
  return hasIsolatedPod(workspace) ? "an isolated Pod and its services cannot be saved" : saving.problem;
}
