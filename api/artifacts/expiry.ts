/**
 * The lifetime of artifacts. It counts from the end of their *owner*, which is the top-level WorkflowRun, or the Run
 * that stored them if that Run is not a step. The controller, the sweep and the clients all decide with these
 * functions.
 */

import { parseTime, timestamp } from "#util/time.ts";
import type { ArtifactRef } from "../kinds/artifact-ref.ts";
import type { Run } from "../kinds/run.ts";
import type { WorkflowRun, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { annotations, group } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { workflowRuns } from "../resources.ts";
import { gitSourceArtifact } from "../sources/git.ts";
import { maxExpiryRecords } from "./retention.ts";
import { type ArtifactStamp, isAtOrBefore, isKeptWithBatch, wasStoredBy } from "./stamp.ts";

export type ArtifactState = "Available" | "Expired" | "Deleted";

type ExpiryRecord = NonNullable<WorkflowRunStatus["expiredArtifacts"]>[number];
type DeletionRecord = NonNullable<WorkflowRunStatus["deletedArtifacts"]>;

/** The facts about an owner that decide the state of its artifacts. */
export interface ArtifactLifetime {
  /** Absent while the owner is unfinished. */
  readonly completionTime?: string;
  /** The time at or after the owner's end up to which a user has deleted its artifacts. */
  readonly deletedUpTo?: string;
  readonly expiredArtifacts?: ExpiryRecord[];
  readonly deletedArtifacts?: DeletionRecord;
}

export function lifetimeOf({ metadata, status }: Run | WorkflowRun): ArtifactLifetime {
  const completionTime = status?.completionTime;
  const deletedUpTo = metadata.annotations?.[annotations.artifactsDeleted];
  const expiredArtifacts = status && "expiredArtifacts" in status ? status.expiredArtifacts : undefined;
  const deletedArtifacts = status && "deletedArtifacts" in status ? status.deletedArtifacts : undefined;
  return {
    ...(completionTime !== undefined && { completionTime }),
    ...(deletedUpTo !== undefined && { deletedUpTo }),
    ...(expiredArtifacts !== undefined && { expiredArtifacts }),
    ...(deletedArtifacts !== undefined && { deletedArtifacts }),
  };
}

/** Returns the reference to the WorkflowRun of which an object is a step, a Batch or a called run. */
export const callerOf = ({ metadata }: KubeObject) =>
  metadata.ownerReferences?.find(
    ({ controller, kind, apiVersion }) =>
      controller && kind === workflowRuns.kind && apiVersion.startsWith(`${group}/`),
  );

/**
 * Returns the lifetime as far as the object itself shows it. For a part of a WorkflowRun, the lifetime has no limit.
 */
export const ownLifetimeOf = (object: Run | WorkflowRun): ArtifactLifetime =>
  callerOf(object) ? {} : lifetimeOf(object);

/** Returns when an artifact expires, in milliseconds since the epoch. It is undefined without a retention or an end. */
export function expiryTime({ retentionSeconds }: ArtifactStamp, lifetime: ArtifactLifetime): number | undefined {
  const end = parseTime(lifetime.completionTime);
  return end === undefined || retentionSeconds === undefined ? undefined : end + retentionSeconds * 1000;
}

/** An artifact that has expired or has been deleted never becomes available again. */
export function artifactState(ref: ArtifactRef, lifetime: ArtifactLifetime, now: number): ArtifactState {
  const isExempt = ref.name === gitSourceArtifact || isKeptWithBatch(ref);
  return isExempt ? "Available" : stateOfStamp(ref, lifetime, now);
}

export function stateOfStamp(stamp: ArtifactStamp, lifetime: ArtifactLifetime, now: number): ArtifactState {
  const { retentionSeconds = Number.POSITIVE_INFINITY } = stamp;
  const { deletedUpTo, deletedArtifacts, expiredArtifacts = [] } = lifetime;
  if (deletionOfLastAttempt(lifetime) !== undefined || wasStoredBy(stamp, deletedArtifacts?.attempt, deletedUpTo))
    return "Deleted";

  const hadExpired = expiredArtifacts.some(
    (record) => retentionSeconds <= record.retentionSeconds && wasStoredBy(stamp, record.attempt, record.storedBefore),
  );
  return hadExpired || now >= (expiryTime(stamp, lifetime) ?? Number.POSITIVE_INFINITY) ? "Expired" : "Available";
}

/** Returns the mark of a deletion that came after the owner's latest end. A recorded mark belongs to an earlier end. */
function deletionOfLastAttempt({
  completionTime,
  deletedUpTo,
  deletedArtifacts,
}: ArtifactLifetime): string | undefined {
  return deletedUpTo !== deletedArtifacts?.mark && isAtOrBefore(completionTime, deletedUpTo) ? deletedUpTo : undefined;
}

/** Returns `status.deletedArtifacts` for a run that is reopened after `attempt`, or undefined if it does not change. */
export function recordDeletion(lifetime: ArtifactLifetime, attempt: number): DeletionRecord | undefined {
  const mark = deletionOfLastAttempt(lifetime);
  return mark === undefined ? undefined : { attempt, mark };
}

/**
 * Returns `status.expiredArtifacts` for a run that is reopened now, after `attempt`. The next end of the run starts the
 * lifetimes again, but not for the artifacts that the sweep may already have removed.
 *
 * The record covers every retention that has elapsed, because the run does not list the artifacts of its failed steps.
 */
export function recordExpiry(lifetime: ArtifactLifetime, attempt: number, now: number): ExpiryRecord[] | undefined {
  const end = parseTime(lifetime.completionTime) ?? now;
  const retentionSeconds = Math.floor((now - end) / 1000);
  if (retentionSeconds < 1) return undefined;

  const longer = (lifetime.expiredArtifacts ?? []).filter((record) => record.retentionSeconds > retentionSeconds);
  // For artifacts without an attempt, the middle of the pause tolerates the largest difference between two clocks.
  const storedBefore = timestamp((end + now) / 2);
  // The first records have the longest pauses, so they are the most likely to cover an artifact.
  return [...longer.slice(0, maxExpiryRecords - 1), { attempt, storedBefore, retentionSeconds }];
}

/** Returns the artifacts that the jobs of a run have stored. */
export const jobArtifacts = ({ status }: WorkflowRun): ArtifactRef[] =>
  Object.values(status?.jobs ?? {}).flatMap((job) => Object.values(job.artifacts ?? {}));

/** Completes a sentence about an artifact. */
export const describeLoss = (state: Exclude<ArtifactState, "Available">): string =>
  state === "Expired" ? "has expired" : "was deleted by a user";

/** Returns a few words for a list of artifacts. They are empty if the artifact is kept as long as its run. */
export function describeLifetime(ref: ArtifactRef, lifetime: ArtifactLifetime, now: number): string {
  const state = artifactState(ref, lifetime, now);
  if (state !== "Available") return state.toLowerCase();

  const time = expiryTime(ref, lifetime);
  return time === undefined ? "" : `expires ${timestamp(time).slice(0, 16)}Z`;
}
