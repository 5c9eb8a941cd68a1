/**
 * How restores and downloads find a Pod with space. The agent publishes a {@link PodSpace} in its disk report, and the
 * pool controller copies it to the Pod. The report lags, so the agent also reserves the space before it writes.
 */
import type { PersistentWorkspace } from "../kinds/persistent-workspace.ts";
import type { Run } from "../kinds/run.ts";
import { reserveOf } from "../runs/limits.ts";
import { parseArchive } from "./archive.ts";

export interface PodSpace {
  /** Includes the files of finished jobs, which are deleted on demand. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** The executor stops a Run above this usage, so whatever a job could write can also be restored. */
export const usableBytesOf = (capacityBytes: number): number =>
  Math.floor(capacityBytes - reserveOf(capacityBytes) / 2);

/** The free space is rounded down to a multiple of this step, so that its report rarely changes. */
export const spaceStepOf = (totalBytes: number): number => Math.ceil(totalBytes / 20);

/** What an empty Pod reports. */
const maxFreeOf = (totalBytes: number): number => 19 * spaceStepOf(totalBytes);

/** Returns `FREE/TOTAL`. */
export function formatSpace({ freeBytes, totalBytes }: PodSpace): string {
  const free = Math.max(0, Math.min(freeBytes, maxFreeOf(totalBytes)));
  return `${free - (free % spaceStepOf(totalBytes))}/${totalBytes}`;
}

export function parseSpace(text: string | undefined): PodSpace | undefined {
  const match = /^(\d{1,16})\/(\d{1,16})$/.exec(text ?? "");
  return match === null ? undefined : { freeBytes: Number(match[1]), totalBytes: Number(match[2]) };
}

/**
 * An empty Pod accepts any size, because waiting for a better Pod would never end. Its agent reports files that cannot
 * fit.
 *
 * @param space undefined if the Pod has no known limit
 * @param promisedBytes the bytes that other work is about to download to the Pod
 */
export const hasSpaceFor = (space: PodSpace | undefined, bytes: number, promisedBytes = 0): boolean =>
  space === undefined || bytes === 0 || Math.min(bytes, maxFreeOf(space.totalBytes)) + promisedBytes <= space.freeBytes;

/** Returns 0 for a stored archive of release 0.3.0, whose ID does not have a size. */
export const restoreBytesOf = (workspace: PersistentWorkspace | undefined): number =>
  parseArchive(workspace?.spec.restoreFrom?.archive ?? "").diskBytes ?? 0;

export const inputBytesOf = ({ artifactInputs = [] }: Run["spec"]): number =>
  artifactInputs.reduce((sum, { ref }) => sum + ref.sizeBytes, 0);

const downloadStep = 16 * 2 ** 20;

/** The size is rounded down, so that the scheduler can treat Runs with similar inputs alike. */
export function downloadBytesOf({ spec, status }: Run): number {
  // The saved files of a paused session already contain the inputs.
  const bytes = status?.snapshot?.sizeBytes ?? inputBytesOf(spec);
  return bytes - (bytes % downloadStep);
}
