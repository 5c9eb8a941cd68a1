import type { KubeDeps } from "#kube/resource.ts";
import type { CacheStore } from "#stores/port.ts";
import type { Epoch } from "./names.ts";

export interface SharingDeps extends KubeDeps {
  readonly self: Readonly<Record<"pod" | "podUid" | "namespace" | "runtime" | "runtimeUid", string>>;
}

export interface InstallationStore {
  readonly entries: CacheStore;
  readonly holds: CacheStore;
  /** For all entries of the namespace. With 0, the Runtime stores none. */
  readonly budgetBytes: number;
}

export interface InstallationKey extends Epoch {
  readonly holder: string;
  /** The same on all Pods that can share the installation. */
  readonly stored: string;
  /** The name on this Pod's volume. It starts with the group. */
  readonly local: string;
}
