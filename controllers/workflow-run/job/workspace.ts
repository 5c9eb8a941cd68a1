/** Finds the Runtime, the container and the workspace of a job. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { labels } from "#api/labels.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { savedArchive, survivesPod } from "#api/workspaces/save.ts";
import type { JobFields } from "#machines/job/status.ts";
import { serviceCrash } from "#machines/persistent-workspace/status.ts";
import { hasNamesLeft } from "#machines/step/status.ts";
import { keptFiles, workspaceNameOf } from "#workflows/children/workspace.ts";
import { runtimeName } from "#workflows/compile/runtime-name.ts";
import { type EvaluationResult, evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { chainOf, type JobContainer } from "#workflows/plan.ts";
import { memberOf } from "#workflows/values/values.ts";
import { type Found, ifOwned } from "../run/context.ts";
import { type JobContext, jobValuesOf } from "./context.ts";
import { needsOwnTmp } from "./tmp.ts";

/** Returns the name of the job's Runtime. */
export function runtimeNameOf(context: JobContext): EvaluationResult {
  const work = chainOf(context.job);
  if (work === undefined) return { ok: false, message: "it has no steps" };

  const { dialect } = context.values;
  const container = containerOf(context);
  if (container !== undefined) return { ok: true, value: container.runtime };
  if (dialect && work.runsOn.text === "") return dialect.runtimeName(context.job, jobValuesOf(context));
  if (work.runsOn.expressions.length === 0) return { ok: true, value: work.runsOn.text };
  return runtimeName(work.runsOn, jobValuesOf(context), work.isImage);
}

/** Whether the job asks for an isolated Pod of this Runtime, or gets one by default. */
export function isIsolatedOn({ job, runtimeOf }: JobContext, runtime: string): boolean {
  const isolation = chainOf(job)?.isolation;
  return isolation === undefined ? runtimeOf(runtime)?.spec.isolatedPods?.defaultForJobs === true : isolation === "Pod";
}

/** Whether a new workspace of the job gets an isolated Pod, for any reason. */
export const getsOwnPod = (context: JobContext, runtime: string): boolean =>
  isIsolatedOn(context, runtime) || needsOwnTmp(context, runtime);

/** Returns the job's current workspace, if it exists. */
export function ownWorkspace(context: JobContext): PersistentWorkspace | undefined {
  return ifOwned(workspaceOf(context, memberOf(context.jobs, context.job.id) ?? {}));
}

/**
 * Returns the image of a job that runs in its `container`. The job's workspace decides, because the Runtime can change
 * later.
 */
export function containerOf(context: JobContext): JobContainer | undefined {
  // Only jobs on shared Pods are saved.
  const written = context.jobStatus.savedFiles === undefined ? writtenContainer(context) : undefined;
  const spec = written && ownWorkspace(context)?.spec;
  if (spec === undefined) return written && isIsolatedOn(context, written.runtime) ? written : undefined;
  return spec.pod?.image === undefined ? undefined : { runtime: spec.runtime, image: spec.pod.image };
}

/** Returns the job's `container`, with the Runtime of its `runs-on`. */
function writtenContainer(context: JobContext): JobContainer | undefined {
  const { hasContainers, job, values } = context;
  if (!hasContainers) return undefined;
  if (values.dialect) return values.dialect.container(job, () => jobValuesOf(context));

  const host = chainOf(job)?.host;
  if (host === undefined) return undefined;

  const runtime = runtimeName(host.runsOn, jobValuesOf(context));
  const image = evaluateTemplate(host.image, jobValuesOf(context));
  return runtime.ok && image.ok ? { runtime: runtime.value, image: image.value } : undefined;
}

/** Returns why a job's files are unavailable, or undefined if they exist or the workspace is still being bound. */
function whyUnavailable(found: Found<PersistentWorkspace>): string | undefined {
  const status = ifOwned(found)?.status;
  if (found.kind !== "owned" || status?.phase === "Released") return "the job's files were deleted";
  if (status?.phase !== "Lost") return undefined;

  const { reason, message, save } = status;
  if (reason === "RestoreFailed") return `${notRestored}: ${message}`;

  const cause = crashIn(found) ?? (save?.error && `they could not be saved: ${save.error}`);
  return startFailure(found) ?? `the job's Pod was lost, along with its files${cause ? `; ${cause}` : ""}`;
}

export const notRestored = "the job's files could not be restored";

/** Whether a Retry has taken the archive of this workspace, which must make way for a new workspace with its name. */
export function isSuperseded(workspace: PersistentWorkspace, { savedFiles, attempt = 1 }: JobFields): boolean {
  if (savedFiles === undefined || savedArchive(workspace) !== savedFiles) return false;
  return Number(workspace.metadata.labels?.[labels.attempt] ?? 1) < attempt;
}

/** Whether the job has left its Pod, or is about to. */
export const isMoving = (context: JobContext): boolean =>
  context.jobStatus.savedFiles !== undefined || survivesPod(ifOwned(workspaceOf(context)));

/** Like {@link whyUnavailable}, but files that can be restored are not lost. */
export function whyFilesLost(context: JobContext, job: JobFields = context.jobStatus): string | undefined {
  const found = workspaceOf(context, job);
  if (found.kind === "owned" && isSuperseded(found.object, job)) return undefined;
  if (job.savedFiles === undefined || found.kind === "owned")
    return survivesPod(ifOwned(found)) ? undefined : whyUnavailable(found);
  if (found.kind === "foreign") return `${notRestored}: a workspace with a different owner has taken their name`;

  const rejection = context.rejections.get(workspaceNameOf(context.run, context.job.id, job));
  return rejection && `${notRestored}: ${rejection}`;
}

/** Returns how a service has exited, if it keeps crashing in the Pod of the workspace. */
export const crashIn = (found: Found<PersistentWorkspace>): string | undefined => serviceCrash(ifOwned(found)?.status);

/**
 * Returns why a job that has no files yet needs another workspace. Its workspace can be older than a Runtime that
 * isolates jobs.
 */
export function whyReplaced(context: JobContext, found: Found<PersistentWorkspace>): string | undefined {
  if (found.kind !== "owned" || startFailure(found) !== undefined || survivesPod(found.object)) return undefined;

  const runtimes = hasIsolatedPod(found.object) ? [] : [found.object.spec.runtime, writtenContainer(context)?.runtime];
  const lacksIsolation = runtimes.some((runtime) => runtime !== undefined && isIsolatedOn(context, runtime));
  return lacksIsolation ? "the job's Runtime requires an isolated Pod" : whyUnavailable(found);
}

/**
 * Returns why a queued job gives up its empty workspace. A running job keeps it, because its first step may be
 * starting. A user may have changed the files of a workspace that a Retry has kept.
 */
export function whyLeftEarly(context: JobContext, job: JobFields): string | undefined {
  const workspace = job.startTime === undefined && hasNamesLeft(job) ? ifOwned(workspaceOf(context, job)) : undefined;
  if (workspace?.status?.phase !== "Bound" || hasIsolatedPod(workspace) || keptFiles(job)) return undefined;
  return context.isPodDraining?.(workspace.status.boundPod ?? "") ? "the job's Pod accepts no new work" : undefined;
}

/** Returns why the isolated Pod of a workspace could not start. A new workspace would fail in the same way. */
export function startFailure(found: Found<PersistentWorkspace>): string | undefined {
  const status = ifOwned(found)?.status;
  return status?.reason === "PodStartFailed" ? (status.message ?? "") : undefined;
}

/** Looks up the object that has the workspace name of a job's current attempt. */
export function workspaceOf(context: JobContext, status: JobFields = context.jobStatus): Found<PersistentWorkspace> {
  return context.workspaces.get(workspaceNameOf(context.run, context.job.id, status)) ?? { kind: "absent" };
}
