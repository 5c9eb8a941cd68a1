import { hash } from "node:crypto";

/**
 * Artifacts are identified by name here. Deriving the numeric ID from the name lets `artifact-ids` find an artifact in
 * a later job.
 */
export const artifactId = (name: string): string => String(hash("sha256", name, "buffer").readUIntBE(0, 6));

export const nameTakenMessage = (name: string, uploader: string): string =>
  `${uploader} has already uploaded an artifact named "${name}" in this run. Give each upload a different name, and download them with "pattern" and "merge-multiple: true". To replace the artifact, set "overwrite: true".`;
