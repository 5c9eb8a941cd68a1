import { ArtifactInvalidError, type StoreOwner } from "#stores/port.ts";

/** Name of the marker beside the `artifacts` directory of a Run. */
export const ownerMarkerName = "owner.json";
/** Owner markers are small, so a larger file was not written by kruntimes. */
export const maxOwnerMarkerBytes = 4096;

/** Content of the marker. */
export function encodeOwner({ clusterUid, namespace }: StoreOwner): string {
  return `${JSON.stringify({ clusterUid, namespace })}\n`;
}

/** Returns the markers of the data that an owner can read, starting with its own marker. */
export function readableMarkers({ clusterUid, namespace, previousClusters = [] }: StoreOwner): string[] {
  return [clusterUid, ...previousClusters.map(({ uid }) => uid)].map((uid) =>
    encodeOwner({ clusterUid: uid, namespace }),
  );
}

export function canRead(marker: string, owner: StoreOwner): boolean {
  return readableMarkers(owner).includes(marker);
}

/** Whether the data can also be listed, changed and removed. */
export function isOwner(marker: string, owner: StoreOwner): boolean {
  return canRead(marker, { ...owner, previousClusters: owner.previousClusters?.filter(({ isOwned }) => isOwned) });
}

/**
 * The error for artifacts that have another owner, regardless of the reference. The message does not reveal the owner.
 */
export function foreignError(runUid: string): ArtifactInvalidError {
  return new ArtifactInvalidError(
    `the artifacts of Run ${runUid} belong to another cluster or namespace, and cannot be read from this namespace`,
  );
}
