/** Measures the time from a WorkflowAction's creation to its result, next to a bare status write in the same minute. */

import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { New } from "#api/meta.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { withStatus } from "#api/status.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";

export interface ActionLatency {
  /** The number of WorkflowRuns that were Running during the measurement. */
  readonly running: number;
  /** The median milliseconds of a status write to a WorkflowRun that nothing else processes. */
  readonly floorMs: number;
  /** The median and 95th percentile of the milliseconds from creating the action to seeing its result in a watch. */
  readonly p50Ms: number;
  readonly p95Ms: number;
  /** `p50Ms` divided by `floorMs`. */
  readonly ratio: number;
}

export interface LatencyOptions {
  readonly client: Client;
  /** A dedicated namespace, which the caller deletes. */
  readonly namespace: string;
  readonly samples: number;
}

/** The number of concurrent creations. */
const lanes = 16;

/** Keeps a run that is being deleted, which controllers then ignore. */
const finalizer = "kruntimes.io/measured";

/** Measures actions on runs whose only job waits for a workspace, because its Runtime does not exist. */
export class ActionBench {
  readonly #client: Client;
  readonly #namespace: string;
  readonly #samples: number;
  readonly #answers = new Map<string, (at: number) => void>();
  readonly #ending = new AbortController();
  #running = 0;
  #asked = 0;

  constructor({ client, namespace, samples }: LatencyOptions) {
    this.#client = client;
    this.#namespace = namespace;
    this.#samples = samples;
  }

  async start(): Promise<this> {
    const { resourceVersion } = (await this.#client.of(workflowActions).list({ namespace: this.#namespace })).metadata;
    void this.#watch(resourceVersion);
    const held = this.#run("held");
    await this.#client.of(workflowRuns).create({ ...held, metadata: { ...held.metadata, finalizers: [finalizer] } });
    await this.#untilRunning(["held"]);
    await this.#client.of(workflowRuns).delete(held.metadata);
    return this;
  }

  /** Stops the benchmark's background work. The runs remain. */
  async stop(): Promise<void> {
    this.#ending.abort();
    const ref = { namespace: this.#namespace, name: "held" };
    await this.#client
      .of(workflowRuns)
      .patch(ref, { metadata: { finalizers: null } })
      .catch((error: unknown) => {
        if (!isNotFound(error)) throw error;
      });
  }

  /**
   * Waits until the given number of runs are running. The number cannot decrease.
   *
   * @param client creates the runs, and may be faster than the measured client
   */
  async prepare(running: number, client = this.#client): Promise<void> {
    const fresh = Array.from({ length: running }, (_, index) => `run-${index}`).slice(this.#running);
    this.#running = running;
    const rest = [...fresh];
    const lane = async () => {
      for (let name = rest.pop(); name !== undefined; name = rest.pop()) {
        await client.of(workflowRuns).create(this.#run(name));
      }
    };
    await Promise.all(Array.from({ length: lanes }, lane));
    await this.#untilRunning(fresh);
  }

  /** Measures actions on some of the runs, and bare writes between them. */
  async measure(): Promise<ActionLatency> {
    const running = this.#running;
    const floor: number[] = [];
    const times: number[] = [];
    const stride = Math.max(1, Math.floor(running / this.#samples));
    // The first samples are a warm-up and are not counted.
    for (let sample = -4; sample < this.#samples; sample++) {
      const name = `run-${(Math.abs(sample) * stride) % running}`;
      const bare = await this.#bareWrite();
      const suspended = await this.#ask(name, "Suspend");
      const resumed = await this.#ask(name, "Resume");
      if (sample < 0) continue;
      floor.push(bare, await this.#bareWrite());
      times.push(suspended, resumed);
    }
    const floorMs = at(floor, 0.5);
    const p50Ms = at(times, 0.5);
    return { running, floorMs, p50Ms, p95Ms: at(times, 0.95), ratio: p50Ms / floorMs };
  }

  #run(name: string): New<WorkflowRun> {
    const steps = [{ name: "wait", run: "true" }];
    return { metadata: { name, namespace: this.#namespace }, spec: { jobs: { a: { "runs-on": "none", steps } } } };
  }

  /** Returns the milliseconds until the action completes. */
  async #ask(name: string, action: "Suspend" | "Resume"): Promise<number> {
    const own = `ask-${++this.#asked}`;
    const answered = new Promise<number>((resolve) => this.#answers.set(own, resolve));
    const begun = performance.now();
    await this.#client.of(workflowActions).create({
      metadata: { name: own, namespace: this.#namespace },
      spec: { workflowRef: { name }, action },
    });
    return (await answered) - begun;
  }

  /** Measures consecutive status writes, in milliseconds. */
  async #bareWrite(): Promise<number> {
    const held = this.#client.of(workflowRuns);
    const live = await held.get({ namespace: this.#namespace, name: "held" });
    const begun = performance.now();
    const message = `${performance.now()}`;
    await held.update(withStatus(live, { ...live.status, phase: "Running" as const, message }), "status");
    return performance.now() - begun;
  }

  async #watch(resourceVersion: string | undefined): Promise<void> {
    const { signal } = this.#ending;
    const scope = { namespace: this.#namespace, signal, ...(resourceVersion !== undefined && { resourceVersion }) };
    try {
      for await (const event of await this.#client.of(workflowActions).watch(scope)) {
        if (event.type !== "ADDED" && event.type !== "MODIFIED") continue;
        const { metadata, status } = event.object;
        if (status?.phase !== "Succeeded" && status?.phase !== "Failed") continue;
        this.#answers.get(metadata.name)?.(performance.now());
        this.#answers.delete(metadata.name);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  async #untilRunning(names: readonly string[]): Promise<void> {
    const open = new Set(names);
    const look = ({ metadata, status }: WorkflowRun) => {
      const waits = status?.conditions?.some(
        ({ type, status: holds }) => type === "WorkspaceReady" && holds === "False",
      );
      if (status?.phase === "Running" && waits) open.delete(metadata.name);
    };
    const signal = AbortSignal.timeout(300_000);
    const { items, metadata } = await this.#client.of(workflowRuns).list({ namespace: this.#namespace });
    for (const item of items) look(item);
    const { resourceVersion } = metadata;
    const scope = { namespace: this.#namespace, signal, ...(resourceVersion !== undefined && { resourceVersion }) };
    if (open.size === 0) return;
    for await (const event of await this.#client.of(workflowRuns).watch(scope)) {
      if (event.type === "ADDED" || event.type === "MODIFIED") look(event.object);
      if (open.size === 0) return;
    }
    throw new Error(`the watch ended, and ${open.size} runs are not at work`);
  }
}

/** Returns the value at a quantile (0 to 1) of the sorted list. */
function at(times: readonly number[], share: number): number {
  const sorted = times.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}
