import { hash } from "node:crypto";

/**
 * Artifacts are identified by name here. Deriving the numeric ID from the name lets `artifact-ids` find an artifact in
 * a later job.
 */
export const artifactId = (name: string): string => String(hash("sha256", name, "buffer").readUIntBE(0, 6));
