import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { type KubeObject, keyOf, objectKey } from "#api/meta.ts";
import { isTerminal } from "#api/runs/spec.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreRun, runMachine, runStatus } from "#machines/run/machine.ts";
import { trimRun } from "../caches.ts";
import { Engine } from "../engine.ts";
import type { Plugins } from "../framework.ts";
import { newCounters } from "../metrics.ts";
import type { Objects } from "../objects.ts";
import { schedulerObservers } from "../observe.ts";
import type { PendingWrite, WriteResult } from "../pending-write.ts";
import { defaultPlugins } from "../plugins.ts";
import { makeReplicaSet, makeRuntime } from "./builders.ts";

/** The engine sees only the fields that the real cache keeps. */
const trimmed = (run: Run | undefined): Run | undefined => run && trimRun(run);

type Listener<T> = (old: T | undefined, next: T | undefined) => void;

/** The objects of one kind, both as they really are and as the engine has observed them. */
class Kind<T extends KubeObject> {
  readonly stored = new Map<string, T>();
  readonly cached = new Map<string, T>();
  readonly #listener: Listener<T>;
  readonly #isWatched: (object: T) => boolean;
  readonly #undelivered: string[] = [];

  constructor(listener: Listener<T>, isWatched: (object: T) => boolean = () => true) {
    this.#listener = listener;
    this.#isWatched = isWatched;
  }

  get lag(): number {
    return this.#undelivered.length;
  }

  set(object: T): void {
    this.stored.set(keyOf(object), object);
    this.#undelivered.push(keyOf(object));
  }

  delete(key: string): void {
    this.stored.delete(key);
    this.#undelivered.push(key);
  }

  /**
   * Delivers changes, oldest first. Each key delivers its latest state, because watches may skip intermediate states.
   */
  deliver(count = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < count; i++) {
      const key = this.#undelivered.shift();
      if (key === undefined) return;

      this.show(key);
    }
  }

  /** Delivers one object to the engine now, as happens after its own write. */
  show(key: string): void {
    const old = this.cached.get(key);
    const object = this.stored.get(key);
    const next = object !== undefined && this.#isWatched(object) ? object : undefined;
    if (old === next) return;
    if (next === undefined) this.cached.delete(key);
    else this.cached.set(key, next);
    if (old !== undefined && next !== undefined && old.metadata.uid !== next.metadata.uid) {
      this.#listener(old, undefined);
      this.#listener(undefined, next);
    } else this.#listener(old, next);
  }
}

/** An engine with an in-memory environment: a clock, objects, lagging watches and failing writes. */
export class FakeCluster {
  time = 0;
  readonly wall = Date.UTC(2026, 0, 1, 12);
  readonly counters = newCounters();
  readonly runs: Kind<Run>;
  readonly runtimes: Kind<Runtime>;
  readonly pods: Kind<Pod>;
  readonly sets: Kind<ReplicaSet>;
  readonly workspaces: Kind<PersistentWorkspace>;
  readonly engine: Engine;
  readonly pendingWrites: PendingWrite[] = [];
  #version = 1;

  constructor(plugins: Plugins = defaultPlugins) {
    const objects: Objects = {
      run: (key) => trimmed(this.runs.cached.get(key)),
      runtime: (key) => this.runtimes.cached.get(key),
      replicaSet: (key) => this.sets.cached.get(key),
      workspace: (key) => this.workspaces.cached.get(key),
      podsOf: (pool) =>
        [...this.pods.cached.values()].filter(
          ({ metadata }) => objectKey(metadata.namespace, metadata.labels?.[labels.runtime]) === pool,
        ),
    };
    const times = { now: () => this.wall + this.time, monotonic: () => this.time };
    const engine = new Engine(objects, plugins, times, this.counters);
    this.engine = engine;
    this.runs = new Kind<Run>(
      (old, next) => engine.runChanged(trimmed(old), trimmed(next)),
      (run) => !isTerminal(run.status?.phase),
    );
    this.runtimes = new Kind((old, next) => engine.view.runtimeChanged(old, next));
    this.pods = new Kind((old, next) => engine.view.podChanged(old, next));
    this.sets = new Kind((old, next) => engine.view.replicaSetChanged(old, next));
    this.workspaces = new Kind((old, next) => engine.view.workspaceChanged(old, next));
  }

  /** A Runtime `bash` with its ReplicaSet. */
  withRuntime(resources: Record<string, number> = { runs: 2 }): this {
    this.runtimes.set(makeRuntime("bash", resources));
    this.sets.set(makeReplicaSet());
    this.deliver();
    return this;
  }

  deliver(): void {
    for (const kind of [this.runtimes, this.sets, this.workspaces, this.pods, this.runs]) kind.deliver();
  }

  version(): string {
    return String(++this.#version);
  }

  /** Changes the status of a Run, as another writer would. */
  setStatus(key: string, status: RunStatus): void {
    const run = this.runs.stored.get(key);
    if (run === undefined) return;

    this.runs.set({ ...run, metadata: { ...run.metadata, resourceVersion: this.version() }, status });
  }

  /** Makes all pending decisions, and queues their writes in {@link pendingWrites}. */
  decide(): void {
    for (;;) {
      const pendingWrite = this.engine.next(true);
      if (pendingWrite === undefined) return;
      if (pendingWrite !== "more") this.pendingWrites.push(pendingWrite);
    }
  }

  /**
   * Performs a write against the real objects.
   * @param fault with `lost`, nothing is written. With `unseen`, the write succeeds, but the engine learns of it only
   * through the watch.
   */
  perform(pendingWrite: PendingWrite, fault?: "lost" | "unseen"): void {
    this.engine.finished(pendingWrite, this.#write(pendingWrite, fault));
  }

  #write({ run, intent }: PendingWrite, fault: "lost" | "unseen" | undefined): WriteResult {
    const { key, uid } = run;
    const known = this.runs.cached.get(key);
    if (known?.metadata.uid !== uid) return { kind: "superseded" };

    const version = known.metadata.resourceVersion;
    const { snapshot, changed } = settle({
      machine: runMachine,
      snapshot: restoreRun(known.status),
      observe: (current) =>
        nextEvent(
          runMachine,
          current,
          schedulerObservers,
          { run: known, intent, now: this.wall + this.time },
          "scheduler",
        ),
    });
    if (!changed) return { kind: "superseded" };
    if (this.runs.stored.get(key)?.metadata.resourceVersion !== version) return { kind: "superseded", version };
    if (fault === "lost") return { kind: "failed" };

    this.setStatus(key, runStatus(snapshot));
    if (fault === "unseen") return { kind: "unseen", version };

    this.runs.show(key);
    return { kind: "written" };
  }

  /** Decides and writes until nothing is left to do and all watches are up to date. */
  settle(): void {
    for (let round = 0; round < 1000; round++) {
      this.deliver();
      this.decide();
      const pendingWrite = this.pendingWrites.shift();
      if (pendingWrite === undefined) return;

      this.perform(pendingWrite);
    }

    throw new Error("the engine does not come to rest");
  }

  /** Advances the clock and lets the engine do the work that becomes due. */
  elapse(ms: number): void {
    const end = this.time + ms;
    for (;;) {
      this.settle();
      const due = this.engine.nextDue(true);
      if (due === undefined || due > end) break;

      this.time = Math.max(this.time, due);
    }

    this.time = end;
    this.settle();
  }
}
