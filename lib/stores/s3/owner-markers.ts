import { Readable } from "node:stream";
import { readAll } from "#files/bytes.ts";
import { runPath } from "#stores/location.ts";
import { measure } from "#stores/measure.ts";
import { encodeOwner, foreignError, isOwner, maxOwnerMarkerBytes, ownerMarkerName } from "#stores/owner.ts";
import type { PutOptions, StoreOwner } from "#stores/port.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import type { Bucket } from "./bucket.ts";

export const markerPath = (runUid: string) => `${runPath(runUid)}/${ownerMarkerName}`;

/** Reads and writes the object that names the owner of a Run's data. */
export class OwnerMarkers {
  readonly #bucket: Bucket;
  readonly #owner: StoreOwner;
  /** The latest Runs that were claimed. Their markers probably exist, so it is cheaper to read them first. */
  readonly #claimed = new BoundedMap<string, true>(1000);
  /** Whether the server has refused to replace a marker. Some servers ignore the condition, or reject it. */
  #keepsExisting: Promise<boolean> | undefined;

  constructor(bucket: Bucket, owner: StoreOwner) {
    this.#bucket = bucket;
    this.#owner = owner;
  }

  /** Returns undefined if the Run has no marker. */
  async isOwned(runUid: string, accepts = isOwner): Promise<boolean | undefined> {
    const marker = await this.#bucket.get(markerPath(runUid), 0, maxOwnerMarkerBytes);
    return marker && accepts((await readAll(marker)).toString(), this.#owner);
  }

  /** Whether this owner has stored anything for the Run. @throws ArtifactInvalidError if the Run has another owner */
  async has(runUid: string, accepts = isOwner): Promise<boolean> {
    const isOwned = await this.isOwned(runUid, accepts);
    if (isOwned === false) throw foreignError(runUid);
    return isOwned === true;
  }

  /**
   * Ensures that the Run has this owner's marker. Most Runs store only a log, so creating the marker without reading it
   * first saves a third of their requests.
   *
   * @throws ArtifactInvalidError if the Run has another owner
   */
  async claim(runUid: string, limits: PutOptions): Promise<void> {
    const path = markerPath(runUid);
    const content = Buffer.from(encodeOwner(this.#owner));
    const create = () => this.#bucket.create(path, content, limits.signal);
    const isNew = !this.#claimed.has(runUid);
    this.#claimed.set(runUid, true);
    if (isNew && (await this.#keepsExisting) && (await create()) === "Created") return;
    if (await this.has(runUid)) return;

    // This needs no condition, because nobody else knows the UID of a Run that has stored nothing.
    const source = measure(ownerMarkerName, Readable.from([content]), { maxBytes: maxOwnerMarkerBytes });
    await this.#bucket.put(path, source, limits);
    // An isolated Pod has only one Run, and would gain nothing.
    if (this.#claimed.size === 1) return;

    // Try the condition where it can do no harm: on the marker that was just written, with the same content.
    this.#keepsExisting ??= create().then(
      (result) => result === "Exists",
      () => false,
    );
    await this.#keepsExisting;
  }
}
