/**
 * The lifetime of artifacts. It counts from the end of their *owner*, which is the top-level WorkflowRun, or the Run
 * that stored them if that Run is not a step. The controller, the sweep and the clients all decide with these
 * functions.
 */

import { parseTime, timestamp } from "#util/time.ts";
import { batchEntry } from "../batches/children.ts";
import type { ArtifactRef } from "../kinds/artifact-ref.ts";
import type { Run } from "../kinds/run.ts";
import type { WorkflowRun, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { annotations, group } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { workflowRuns } from "../resources.ts";
import { gitSourceArtifact } from "../sources/git.ts";
import { maxExpiryRecords } from "./retention.ts";

export type ArtifactState = "Available" | "Expired" | "Deleted";

type ExpiryRecord = NonNullable<WorkflowRunStatus["expiredArtifacts"]>[number];

/** The facts about an owner that decide the state of its artifacts. */
export interface ArtifactLifetime {
  /** Absent while the owner is unfinished. */
  readonly completionTime?: string;
  /** The time at or after the owner's end up to which a user has deleted its artifacts. */
  readonly deletedUpTo?: string;
  readonly expiredArtifacts?: ExpiryRecord[];
}

export function lifetimeOf({ metadata, status }: Run | WorkflowRun): ArtifactLifetime {
  const completionTime = status?.completionTime;
  const deletedUpTo = metadata.annotations?.[annotations.artifactsDeleted];
  const expiredArtifacts = status && "expiredArtifacts" in status ? status.expiredArtifacts : undefined;
  return {
    ...(completionTime !== undefined && { completionTime }),
    ...(deletedUpTo !== undefined && { deletedUpTo }),
    ...(expiredArtifacts !== undefined && { expiredArtifacts }),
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

/** The results of a Batch are kept as long as the Batch, because a retry of its failed items combines them again. */
export function isBatchResult({ location }: ArtifactRef): boolean {
  const entry = (location.filesystem?.path ?? location.s3?.key ?? "").split("/").at(-3);
  return entry?.startsWith(batchEntry("")) ?? false;
}

/** Returns when an artifact expires, in milliseconds since the epoch. It is undefined without a retention or an end. */
export function expiryTime({ retentionSeconds }: ArtifactRef, lifetime: ArtifactLifetime): number | undefined {
  const end = parseTime(lifetime.completionTime);
  return end === undefined || retentionSeconds === undefined ? undefined : end + retentionSeconds * 1000;
}

/** An artifact that has expired or has been deleted never becomes available again. */
export function artifactState(ref: ArtifactRef, lifetime: ArtifactLifetime, now: number): ArtifactState {
  if (ref.name === gitSourceArtifact || isBatchResult(ref)) return "Available";
  const { completionTime, deletedUpTo, expiredArtifacts = [] } = lifetime;
  // The first comparison does not depend on the clock of the agent that stored the artifact.
  if (isAtOrBefore(completionTime, deletedUpTo) || isAtOrBefore(ref.createdAt, deletedUpTo)) return "Deleted";
  const { createdAt, retentionSeconds = Number.POSITIVE_INFINITY } = ref;
  const hadExpired = expiredArtifacts.some(
    (record) => retentionSeconds <= record.retentionSeconds && isAtOrBefore(createdAt, record.storedBefore),
  );
  return hadExpired || now >= (expiryTime(ref, lifetime) ?? Number.POSITIVE_INFINITY) ? "Expired" : "Available";
}

function isAtOrBefore(time: string | undefined, limit: string | undefined): boolean {
  return (parseTime(time) ?? Number.POSITIVE_INFINITY) <= (parseTime(limit) ?? Number.NEGATIVE_INFINITY);
}

/**
 * Returns `status.expiredArtifacts` for a run that is reopened now. The next end of the run starts the lifetimes again,
 * but not for the artifacts that the sweep may already have removed.
 *
 * The record covers every retention that has elapsed, because the run does not list the artifacts of its failed steps.
 */
export function recordExpiry(lifetime: ArtifactLifetime, now: number): ExpiryRecord[] | undefined {
  const end = parseTime(lifetime.completionTime) ?? now;
  const retentionSeconds = Math.floor((now - end) / 1000);
  if (retentionSeconds < 1) return undefined;
  const longer = (lifetime.expiredArtifacts ?? []).filter((record) => record.retentionSeconds > retentionSeconds);
  // The middle of the pause separates the two attempts even if the clock of an agent differs from the controller's.
  const storedBefore = timestamp((end + now) / 2);
  // The first records have the longest pauses, so they are the most likely to cover an artifact.
  return [...longer.slice(0, maxExpiryRecords - 1), { storedBefore, retentionSeconds }];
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
