import type { Clock, Random } from "#system/ports.ts";
import type { AdmissionRule, MutationRule } from "./admission.ts";
import type { Registry } from "./registry.ts";
import type { Change, Storage, StorageKey } from "./storage.ts";
import type { Draft, StoredObject } from "./types.ts";
import type { WatchHub } from "./watch-hub.ts";

/** The state that all verbs share. */
export interface Context {
  readonly registry: Registry;
  /** For reading only. Writes use {@link put} and {@link remove}, which notify watchers. */
  readonly storage: Storage;
  readonly hub: WatchHub;
  readonly clock: Clock;
  readonly random: Random;
  readonly admission: readonly AdmissionRule[];
  readonly mutation?: MutationRule | undefined;
  /** The number of unread events at which a watch is closed. */
  readonly watchBuffer: number;
  put(resource: string, draft: Draft): StoredObject;
  remove(key: StorageKey): StoredObject;
}

/** Called right after each change is stored, before the response is sent. */
export type ChangeListener = (change: Change) => void;

/** Formats a time as an API timestamp in whole seconds, e.g. `2026-01-01T00:00:00Z`. */
export function timestamp(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, 19)}Z`;
}

/** Returns the storage key of an object. */
export function keyOfObject(resource: string, object: StoredObject): StorageKey {
  return { resource, namespace: object.metadata.namespace ?? "", name: object.metadata.name };
}
