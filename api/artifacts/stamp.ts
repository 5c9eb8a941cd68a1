/**
 * The fields of a reference that decide, together with the owner's lifetime, whether the artifact is available. The
 * stored data of releases up to 0.4.0 has no attempt, and this module has the rules for that data.
 */

import { parseTime } from "#util/time.ts";
import { batchEntry } from "../batches/children.ts";
import type { ArtifactRef } from "../kinds/artifact-ref.ts";
import type { Batch } from "../kinds/batch.ts";
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";

export type ArtifactStamp = Pick<ArtifactRef, "runAttempt" | "retentionSeconds" | "createdAt">;

/** Users can write annotations too, so any other value is ignored. */
function positiveNumber({ metadata }: KubeObject, key: string): number | undefined {
  const text = metadata.annotations?.[key];
  return /^[1-9]\d{0,8}$/.test(String(text)) ? Number(text) : undefined;
}

/** Returns the attempt of the top-level run that created an object. */
export const runAttemptOf = (object: KubeObject): number | undefined => positiveNumber(object, annotations.runAttempt);

/** Returns the stamp of a batch job's files, or undefined if the Batch has no files or keeps them as long as it exists. */
export function batchFilesStamp(batch: Batch): ArtifactStamp | undefined {
  const runAttempt = runAttemptOf(batch);
  if (runAttempt === undefined || !batch.spec.combine) return undefined;

  const retentionSeconds = positiveNumber(batch, annotations.retentionSeconds);
  return { runAttempt, ...(retentionSeconds && { retentionSeconds }) };
}

/**
 * Whether an artifact was stored in `attempt` or earlier. For an artifact without an attempt, the clock of its agent
 * must be compared with `storedBefore`, which comes from the controller's clock.
 */
export const wasStoredBy = ({ runAttempt, createdAt }: ArtifactStamp, attempt = 0, storedBefore?: string): boolean =>
  runAttempt === undefined ? isAtOrBefore(createdAt, storedBefore) : runAttempt <= attempt;

/** Whether an artifact is a batch job's result without an attempt, which is kept as long as its Batch. */
export function isKeptWithBatch({ runAttempt, location }: ArtifactRef): boolean {
  if (runAttempt !== undefined) return false;

  const entry = (location.filesystem?.path ?? location.s3?.key ?? "").split("/").at(-3);
  return entry?.startsWith(batchEntry("")) ?? false;
}

/** Returns false if either time is missing or invalid. */
export function isAtOrBefore(time: string | undefined, limit: string | undefined): boolean {
  return (parseTime(time) ?? Number.POSITIVE_INFINITY) <= (parseTime(limit) ?? Number.NEGATIVE_INFINITY);
}
