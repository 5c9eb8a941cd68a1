import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { checkArtifactName } from "#api/validation/paths.ts";
import { encodeOwner } from "#stores/owner.ts";
import { ArtifactInvalidError, type ArtifactTarget, type LogTarget, type StoreOwner } from "#stores/port.ts";
import { sha256 } from "#util/hash.ts";

/** The path of artifacts below the root (or prefix) of any store: `runs/<run-uid>/artifacts/<name>`. */

const uidPattern = /^[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?$/;

/** The path of an artifact below the root of the store. */
export function artifactPath({ runUid, name }: ArtifactTarget): string {
  const violation = checkArtifactName(name);
  if (violation !== undefined) throw new ArtifactInvalidError(`${violation.message}; ${violation.advice}`);
  return `${runPath(runUid)}/artifacts/${name}`;
}

/** The directory of the logs of a Run. */
export const logsPath = (runUid: string): string => `${runPath(runUid)}/logs`;

/**
 * The path of an attempt's log below the root of the store: the lines that its agent has printed, compressed with gzip.
 */
export const logPath = ({ runUid, attempt }: LogTarget): string => `${logsPath(runUid)}/${attempt}.jsonl.gz`;

export const storeAreas = ["caches", "workspaces", "installations", "installation-holds"] as const;

/** The start of the paths of all owners' areas. */
export const storeAreasPrefix = "runs/_";

/**
 * The directory of an owner's objects that belong to no Run. It is in `runs/`, because bucket policies allow only
 * that prefix. Its name is not a valid UID, so the sweep does not mistake it for the entry of a Run.
 */
export const cachesPath = (owner: StoreOwner, area: (typeof storeAreas)[number] = "caches"): string =>
  `${storeAreasPrefix}${area}-${sha256(encodeOwner(owner)).slice(0, 32)}`;

export function objectPath(directory: string, name: string): string {
  const violation = checkArtifactName(name);
  if (violation !== undefined) throw new ArtifactInvalidError(violation.message);
  return `${directory}/${name}`;
}

/** The directory of everything that is stored for a Run. */
export function runPath(runUid: string): string {
  if (!isRunUid(runUid)) throw new ArtifactInvalidError(`"${runUid}" is not the UID of a Run`);
  return `runs/${runUid}`;
}

/** Whether a string is the name of a store entry. Uploads and sources are stored like the artifacts of Runs. */
export function isRunUid(text: string): boolean {
  return uidPattern.test(text) || isSourceEntry(text);
}

/**
 * Whether an entry holds an uploaded folder or a Git commit. The prefix is part of the stored format, and cannot
 * occur in a UID, which has no underscore.
 */
export const isSourceEntry = (entry: string): boolean => /^source_[0-9a-f]{1,48}$/.test(entry);

/** The inverse of {@link artifactPath}. It rejects any path which that function would not produce. */
export function parseArtifactPath(path: string): ArtifactTarget {
  const [runs, runUid = "", artifacts, name = "", ...rest] = path.split("/");
  if (runs !== "runs" || artifacts !== "artifacts" || rest.length > 0 || !isRunUid(runUid)) {
    throw new ArtifactInvalidError(`"${path}" is not of the form runs/<run-uid>/artifacts/<name>`);
  }

  const violation = checkArtifactName(name);
  if (violation !== undefined) throw new ArtifactInvalidError(`"${path}": ${violation.message}`);
  return { runUid, name };
}

const storedAt = /(?:^|\/)runs\/([^/]+)\/artifacts\/([^/]+)$/;

/** Returns the Run and the name that a reference points to, in any store. */
export function targetOf({ location }: Pick<ArtifactRef, "location">): ArtifactTarget | undefined {
  const [, runUid, name] = storedAt.exec(location.filesystem?.path ?? location.s3?.key ?? "") ?? [];
  return runUid === undefined || name === undefined ? undefined : { runUid, name };
}

/**
 * Returns the UID of the Run whose artifact a reference points to, in any store. Returns undefined if the reference
 * points to no artifact.
 */
export function runUidOf(ref: Pick<ArtifactRef, "location">): string | undefined {
  return targetOf(ref)?.runUid;
}
