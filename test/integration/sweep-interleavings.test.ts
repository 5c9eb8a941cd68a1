/**
 * Interleaves sweeps, uploads, deletions, retries and crashes call by call, in random order. Everything counts as old
 * enough to remove, as with badly skewed clocks, so only references protect data.
 */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { KubeObject } from "#api/meta.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { controllerReference } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";
import { sweepArtifacts } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import { runUidOf } from "#stores/location.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { Interleaving, Killed } from "#test/support/interleaving.ts";
import { timestamp } from "#util/time.ts";

const namespace = "default";
const owner = { clusterUid: "cluster", namespace };

async function* bytes() {
  yield Buffer.from("data");
}

/** A failed call is retried or inspected, unless the actor was killed. */
function unlessKilled(error: unknown): undefined {
  if (error instanceof Killed) throw error;
}

class SweepScenario {
  readonly random;
  readonly clock = new VirtualClock();
  readonly api;
  readonly order;
  readonly volume = memoryVolume({ now: () => this.clock.now() });
  /** A client that sees everything immediately. */
  readonly admin: Client;
  /**
   * UIDs of Runs that exist, or whose artifacts have been referenced continuously since they existed, and whether each
   * has artifacts.
   */
  readonly #referred = new Map<string, boolean>();
  /** Runs that were unreferenced at some point. A later reference to them has no guarantee that the data exists. */
  readonly #given = new Set<string>();
  /** The number of running actors that hold references. */
  #working = 0;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.api = createApiServer({ crds: platformCrds(), clock: this.clock, random: seededRandom(seed + 1) });
    this.order = new Interleaving(this.random);
    this.admin = createClient(memoryTransport(this.api, this.clock));
    this.order.onTurn = (call) => this.#check(call);
  }

  client(deathRate = 0): Client {
    return createClient(this.order.guard(memoryTransport(this.api, this.clock), deathRate));
  }

  store(deathRate = 0): ArtifactStore {
    const files = this.order.guard(this.volume, deathRate);
    return createFilesystemStore({ files, owner, random: this.random, volumeClaimName: "store" });
  }

  async #list<T extends KubeObject>(resource: ResourceType<T>): Promise<T[]> {
    return (await this.admin.of(resource).list({ namespace })).items;
  }

  /** Returns the UIDs of all Runs whose artifacts must still exist. */
  async referred(): Promise<Set<string>> {
    const found = new Set<string>();
    const add = (refs: Iterable<Pick<ArtifactRef, "location">>) => {
      for (const ref of refs) found.add(runUidOf(ref) ?? "");
    };

    for (const { status } of await this.#list(workflowRuns)) {
      for (const job of Object.values(status?.jobs ?? {})) add(Object.values(job.artifacts ?? {}));
    }

    for (const { metadata, spec, status } of await this.#list(runs)) {
      found.add(metadata.uid);
      add(status?.artifactRefs ?? []);
      if (!isTerminal(status?.phase)) add((spec.artifactInputs ?? []).map(({ ref }) => ref));
    }

    return found;
  }

  /** Checks after each call that continuously referenced data still exists. */
  async #check(call: string): Promise<void> {
    if (call === "request") {
      const referred = await this.referred();
      for (const uid of this.#referred.keys()) {
        if (referred.has(uid)) continue;

        this.#referred.delete(uid);
        this.#given.add(uid);
      }

      for (const uid of referred) if (!this.#given.has(uid) && !this.#referred.has(uid)) this.#referred.set(uid, false);
    }

    for (const [uid, wasStored] of this.#referred) {
      const isStored = await this.isStored(uid);
      if (wasStored) expect([uid, isStored]).toEqual([uid, true]);
      else this.#referred.set(uid, isStored);
    }
  }

  async isStored(uid: string): Promise<boolean> {
    return (await this.volume.stat(`${this.volume.root}/runs/${uid}/artifacts/out`)) !== undefined;
  }

  /** Simulates a Run's agent, which stages inputs, stores an artifact and reports. It starts over if it is killed. */
  async agent(name: string): Promise<void> {
    for (;;) {
      try {
        if (await this.#attempt(name)) return;
      } catch (error) {
        if (!(error instanceof Killed)) throw error;
      }
    }
  }

  async #attempt(name: string): Promise<boolean> {
    const client = this.client(0.03);
    const store = this.store(0.03);
    const run = await ignoreNotFound(client.of(runs).get({ name, namespace }));
    if (run === undefined || isTerminal(run.status?.phase)) return true;

    const { uid } = run.metadata;
    for (const { ref } of run.spec.artifactInputs ?? []) {
      const opened = await store.open(ref).catch(unlessKilled);
      if (opened !== undefined) await opened.close();
      else if (this.#referred.get(runUidOf(ref) ?? "")) throw new Error(`the input of ${name} is gone`);
    }

    // Like a real agent, retry a failing store for as long as the Run exists.
    const stored = await store.put({ runUid: uid, name: "out" }, bytes(), { maxBytes: 100 }).catch(unlessKilled);
    if (stored === undefined) return false;

    const ref: ArtifactRef = { name: "out", driver: "Filesystem", type: "File", ...stored };
    return this.#report(client, run, { phase: "Succeeded", artifactRefs: [ref] });
  }

  async #report(client: Client, run: Run, end: Partial<RunStatus>): Promise<boolean> {
    const status = {
      attempt: 1,
      assignedPod: "p",
      assignedPodUID: "u",
      assignmentEpoch: 1,
      startTime: timestamp(this.clock.now()),
    };
    const write = async (object: Run, next: RunStatus): Promise<Run> =>
      client.of(runs).update({ ...object, status: next }, "status");
    try {
      const { attempt: _, startTime: __, ...placed } = status;
      const phase = run.status?.phase ?? "Pending";
      let next = phase === "Pending" ? await write(run, { phase: "Scheduled", ...placed }) : run;
      if (next.status?.phase === "Scheduled") next = await write(next, { phase: "Running", ...status });

      await write(next, { ...status, completionTime: timestamp(this.clock.now()), ...end } as RunStatus);
      return true;
    } catch (error) {
      if (isNotFound(error)) return true;
      if (isConflict(error)) return false;
      throw error;
    }
  }

  /**
   * Simulates a WorkflowRun. A Run produces an artifact, the status records the reference, and another Run consumes it,
   * possibly in several attempts.
   */
  async workflow(name: string, attempts: number): Promise<void> {
    this.#working++;
    const client = this.client();
    const jobs = { build: { "runs-on": "bash", steps: [{ name: "s", run: "true" }] } };
    const workflowRun = await client.of(workflowRuns).create({ metadata: { name, namespace }, spec: { jobs } });
    const children: string[] = [];
    const exists = async () =>
      (await ignoreNotFound(client.of(workflowRuns).get({ name, namespace })))?.metadata.uid !== undefined;
    const child = async (title: string, inputs: readonly ArtifactRef[]): Promise<Run | undefined> => {
      children.push(title);
      await client.of(runs).create({
        metadata: { name: title, namespace, ownerReferences: [controllerReference(workflowRuns, workflowRun)] },
        spec: {
          runtime: "bash",
          source: { inline: "x" },
          artifactInputs: inputs.map((ref, n) => ({ ref, path: `in-${n}` })),
        },
      });
      await this.agent(title);
      return ignoreNotFound(client.of(runs).get({ name: title, namespace }));
    };

    for (let attempt = 1; attempt <= attempts && (await exists()); attempt++) {
      const producer = await child(`${name}-${attempt}-make`, []);
      const refs = producer?.status?.artifactRefs ?? [];
      if (refs.length === 0 || !(await this.#record(client, name, refs))) continue;

      await child(`${name}-${attempt}-take`, refs);
    }

    // Simulate the garbage collection that follows some time after the owner is deleted.
    while (await exists()) if (this.random.next() < 0.3) await this.#remove(client, workflowRuns, name);
    for (const title of children) await this.#remove(client, runs, title);
    this.#working--;
  }

  /** Records references in the status if the WorkflowRun still exists. */
  async #record(client: Client, name: string, refs: readonly ArtifactRef[]): Promise<boolean> {
    for (;;) {
      const workflowRun = await ignoreNotFound(client.of(workflowRuns).get({ name, namespace }));
      if (workflowRun === undefined) return false;

      const artifacts = Object.fromEntries(refs.map((ref) => [ref.name, ref]));
      const status = { phase: "Running" as const, jobs: { build: { phase: "Running" as const, artifacts } } };
      try {
        await client.of(workflowRuns).update({ ...workflowRun, status }, "status");
        return true;
      } catch (error) {
        if (!isConflict(error) && !isNotFound(error)) throw error;
      }
    }
  }

  /** Deletes other actors' Runs at any stage, sometimes after creating Runs that consume their artifacts. */
  async deleter(): Promise<void> {
    const client = this.client();
    for (let n = 0; this.#working > 0; n++) {
      const { items } = await client.of(runs).list({ namespace });
      const victim = items[Math.floor(this.random.next() * items.length)];
      if (victim === undefined || this.random.next() < 0.7) continue;

      const refs = victim.status?.artifactRefs ?? [];
      if (refs.length > 0 && this.random.next() < 0.5) {
        const title = `mine-${n}`;
        await client.of(runs).create({
          metadata: { name: title, namespace },
          spec: { runtime: "bash", source: { inline: "x" }, artifactInputs: refs.map((ref) => ({ ref, path: "in" })) },
        });
        await this.#remove(client, runs, victim.metadata.name);
        await this.agent(title);
        await this.#remove(client, runs, title);
      } else if (this.random.next() < 0.3) {
        await this.#remove(client, runs, victim.metadata.name);
      }
    }
  }

  async #remove<T extends KubeObject>(client: Client, resource: ResourceType<T>, name: string): Promise<void> {
    await client
      .of(resource)
      .delete({ name, namespace }, { propagationPolicy: "Orphan" })
      .catch((error: unknown) => {
        if (!isNotFound(error)) throw error;
      });
  }

  /** Sweeps repeatedly, and is occasionally killed. */
  async sweeper(): Promise<void> {
    while (this.#working > 0) {
      const deps = { client: this.client(0.02), store: this.store(0.02) };
      await this.sweep(deps).catch((error: unknown) => {
        if (!(error instanceof Killed)) throw error;
      });
    }
  }

  async sweep(deps: { readonly client: Client; readonly store: ArtifactStore }): Promise<number> {
    const { clock } = this;
    return sweepArtifacts({ ...deps, clock, logger: silentLogger, namespace }, 0, new AbortController().signal);
  }

  async run(): Promise<void> {
    await this.order.run([
      () => this.workflow("one", 2),
      () => this.workflow("two", 1),
      () => this.deleter(),
      () => this.sweeper(),
      () => this.sweeper(),
    ]);
    // Two Pods share a Runtime and all actors have finished, so only referenced data should remain.
    const store = createFilesystemStore({ files: this.volume, owner, random: this.random, volumeClaimName: "store" });
    await this.sweep({ client: this.admin, store });
    const left = await this.volume.list(`${this.volume.root}/runs`, 1000).catch(() => []);
    const referred = await this.referred();
    expect(left.map(({ name }) => name).filter((uid) => !referred.has(uid))).toEqual([]);
    this.api.close();
  }
}

test("in any interleaving of sweep, upload, deletion, retry and crash, exactly the referenced data remains", {
  timeout: 120_000,
}, async () => {
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: 1_000_000 }), async (seed) => {
      await new SweepScenario(seed).run();
    }),
    { numRuns: 40, endOnFailure: true },
  );
});
