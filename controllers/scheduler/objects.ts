import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";

/** The caches that decisions are made from. Keys are `namespace/name`. */
export interface Objects {
  run(key: string): Run | undefined;
  runtime(key: string): Runtime | undefined;
  replicaSet(key: string): ReplicaSet | undefined;
  workspace(key: string): PersistentWorkspace | undefined;
  /** Returns the Pods that are labelled with the Runtime. `poolKey` is `namespace/runtime`. */
  podsOf(poolKey: string): Iterable<Pod>;
}

/** The part of the two clocks that decisions need. */
export interface Times {
  /** Milliseconds since the epoch, for timestamps in objects. */
  now(): number;
  /** Used for all durations that the engine measures. */
  monotonic(): number;
}
