/**
 * Keeps the snapshots of sessions in an artifact store. Each is stored like the artifact of a Run with a random UID, so
 * the rules for ownership apply unchanged, and the snapshot can outlive its session.
 */
import type { ArtifactTarget } from "#stores/port.ts";

export const snapshotTarget = (uuid: string): ArtifactTarget => ({ runUid: `snapshot-${uuid}`, name: "files.tar" });
