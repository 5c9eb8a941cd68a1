import type { AnyMachineSnapshot } from "xstate";
import { createBatchController } from "#add-ons/batches/controller/controller.ts";
import type { BatchSpec } from "#api/kinds/batch.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { batches, runs, runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { type BatchEvent, type BatchSnapshot, restoreBatch } from "#machines/batch/machine.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { arranged, type Fixture } from "./arranged.ts";
import { namespace, Pool } from "./pool.ts";

const ref = { name: "squares", namespace };
const now = 1_751_803_200_000;
const message = "text for people";
/** Enough items that the Batch starts both chunks together. */
const completions = 400;

/** The real controller with two chunks. The test has the role of the scheduler and the agents. */
class BatchFixture implements Fixture {
  readonly #plane = new ControlPlane();
  readonly #batches = this.#plane.client.of(batches);
  readonly #runs = this.#plane.client.of(runs);
  readonly #spec: Partial<BatchSpec>;

  constructor(spec: Partial<BatchSpec> = {}) {
    this.#spec = spec;
  }

  async setStore(volumeClaimName: string): Promise<void> {
    const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName } };
    await this.#plane.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { artifactStore } });
  }

  async start(): Promise<void> {
    await new Pool(this.#plane.client).ensureRuntime();
    await this.setStore("first");
    await this.#batches.create({
      metadata: ref,
      spec: { runtime: "bash", args: ["true"], completions, parallelism: 2, ...this.#spec },
    });
    await this.#plane.start((deps, informers) => [createBatchController(deps, informers)]);
    if (this.#spec.completions !== 0) await this.claim();
  }

  /** Starts the chunks that are waiting, so that a suspension does not cancel them. */
  async claim(): Promise<void> {
    await this.until(async () => (await this.#active()).length > 0);
    await this.#plane.settle();
    for (const run of await this.#active()) {
      if (run.status?.phase !== "Pending") continue;

      await this.#write(await this.#write(run, { phase: "Scheduled" }), { phase: "Running" });
    }
  }

  async change(spec: Partial<BatchSpec>): Promise<void> {
    await this.#batches.patch(ref, { spec });
  }

  async retry(): Promise<void> {
    const { status } = await this.#batches.get(ref);
    await this.setStore("first");
    await this.change({ attempts: (status?.attempt ?? 0) + 1, cancel: false, suspend: false });
    await this.claim();
  }

  async failOneChunk(): Promise<void> {
    const [run] = await this.#active();
    if (run !== undefined) await this.#write(run, { phase: "Failed", reason: "StartFailed", message });
  }

  /** Ends the chunks. A chunk that the controller has cancelled reports nothing. */
  async finish(result: "succeeded" | "failed", count?: number): Promise<void> {
    await this.#plane.settle();
    for (const run of (await this.#active()).slice(0, count)) {
      const report = { succeeded: "", failed: "", held: "", segments: 1, startupMs: 0, workMs: 1 };
      const chunk = { ...report, [result]: run.spec.mode?.task?.chunk?.indexes };
      await this.#write(run, run.spec.termination ? { phase: "Cancelled" } : { phase: "Succeeded", chunk });
    }
  }

  until(holds: () => boolean | Promise<boolean>, ms?: number): Promise<void> {
    return this.#plane.until(holds, ms);
  }

  async state(): Promise<string | undefined> {
    return (await this.#plane.find(batches, ref.name))?.status?.phase;
  }

  stop(): void {
    this.#plane.stop();
  }

  #write(run: Run, status: RunStatus): Promise<Run> {
    return this.#runs.update({ ...run, status }, "status");
  }

  async #active(): Promise<Run[]> {
    return (await this.#runs.list({ namespace })).items.filter(({ status }) => !isTerminal(status?.phase));
  }
}

const stops: readonly BatchEvent[] = [
  { type: "CANCELLED", message },
  { type: "STORE_CHANGED", message },
  {
    type: "CHUNKS_FAILED",
    failures: [{ message, reason: "StartFailed", isInvalid: false, inARow: 1 }],
    backoffLimit: 6,
  },
];
const tooMany: BatchEvent = { type: "FAILURES_SEEN", failed: 1, maxFailedIndexes: 0 };
const finish = (failed: number, activeChunks = 0): BatchEvent => ({
  type: "ITEMS_SEEN",
  total: completions,
  pending: 0,
  failed,
  activeChunks,
  now,
});
const noItems: BatchEvent = { type: "ITEMS_SEEN", total: 0, pending: 0, failed: 0, activeChunks: 0, now };
const create: BatchEvent = { type: "CREATED", now };
const resume: BatchEvent = { type: "SPEC_SEEN", cancel: false, suspend: false, attempts: 1, now };
const suspend: BatchEvent = { ...resume, suspend: true };
const retry: BatchEvent = { ...resume, attempts: 2 };

const events: Readonly<Record<string, readonly BatchEvent[]>> = {
  Pending: [create],
  Running: [suspend, ...stops, finish(0), finish(completions)],
  Suspended: [resume, ...stops],
  Stopping: [finish(0), finish(0, 1)],
  Failed: [retry],
  Cancelled: [retry],
};

export const batchArrangements = arranged<BatchFixture, BatchEvent>({
  scenarios: [
    {
      name: "a Batch with two chunks",
      start: restoreBatch(undefined),
      events(snapshot: AnyMachineSnapshot) {
        const { value, context } = snapshot as BatchSnapshot;
        return (context.status.attempt ?? 0) > 1 ? [] : (events[value] ?? []);
      },
      build: async () => new BatchFixture(),
    },
    {
      name: "a Batch that allows no failed item",
      start: restoreBatch(undefined),
      events: ({ value }) =>
        ({ Pending: [create], Running: [suspend, tooMany], Suspended: [tooMany] })[String(value)] ?? [],
      build: async () => new BatchFixture({ maxFailedIndexes: 0 }),
    },
    {
      name: "a Batch without items",
      start: restoreBatch(undefined),
      events: ({ value }) => (value === "Pending" ? [create] : []),
      follows: ({ value }) => (value === "Running" ? noItems : undefined),
      build: async () => new BatchFixture({ completions: 0 }),
    },
  ],
  arrange: {
    CREATED: (fixture) => fixture.start(),
    ITEMS_SEEN: (fixture, { failed, activeChunks }) =>
      activeChunks > 0 ? undefined : fixture.finish(failed > 0 ? "failed" : "succeeded"),
    CANCELLED: (fixture) => fixture.change({ cancel: true }),
    STORE_CHANGED: (fixture) => fixture.setStore("second"),
    CHUNKS_FAILED: (fixture) => fixture.failOneChunk(),
    FAILURES_SEEN: (fixture) => fixture.finish("failed", 1),
    SPEC_SEEN: (fixture, event) => (event === retry ? fixture.retry() : fixture.change({ suspend: event.suspend })),
  },
});
