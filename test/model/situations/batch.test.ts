import { type Accounted, account } from "#add-ons/batches/controller/account.ts";
import { batchObservers } from "#add-ons/batches/controller/observe.ts";
import type { ObservedState } from "#add-ons/batches/controller/observed-state.ts";
import { type Ledger, readLedger } from "#api/batches/ledger.ts";
import { packIndexes } from "#api/batches/packed-indexes.ts";
import type { BatchSpec } from "#api/kinds/batch.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { type BatchEvent, batchMachine } from "#machines/batch/machine.ts";
import { span } from "#util/index-set.ts";
import { at } from "../samples/samples.ts";
import { observerSituations, type Situation, testObservers } from "./situations.ts";

const now = at(5);
const object = <Kind extends string, Spec>(kind: Kind, name: string, spec: Spec) =>
  ({ apiVersion: "kruntimes.io/v1alpha1", kind, metadata: { name, uid: name, resourceVersion: "1" }, spec }) as const;
const runtime = object("Runtime", "bash", {}) as Runtime;

const items = (counts = {}): BatchEvent => ({
  type: "ITEMS_SEEN",
  total: 3,
  pending: 0,
  failed: 0,
  activeChunks: 0,
  now,
  ...counts,
});
const requested = (spec = {}): BatchEvent => ({
  type: "SPEC_SEEN",
  cancel: false,
  suspend: false,
  attempts: 1,
  now,
  ...spec,
});
const chunkFailed = (failure: object, backoffLimit = 6): BatchEvent[] => [
  items({ pending: 3 }),
  {
    type: "CHUNKS_FAILED",
    failures: [
      { message: "Run chunk failed (PodDeleted): lost", reason: "PodDeleted", isInvalid: false, inARow: 1, ...failure },
    ],
    backoffLimit,
  },
];

interface Overrides extends Partial<ObservedState> {
  readonly spec?: Partial<BatchSpec>;
  readonly ledger?: Partial<Ledger>;
  readonly run?: RunStatus;
}

/** A Batch whose three items are in one chunk. `reports` replaces the events of a chunk that is running. */
function situation(
  { spec, ledger, run = { phase: "Running" }, ...rest }: Overrides,
  ...reports: BatchEvent[]
): Situation<typeof batchMachine, ObservedState & Accounted & { now: number }> {
  const batch = object("Batch", "squares", { runtime: "bash", completions: 3, ...spec });
  const runs = new Map<number, Run>([[0, { ...object("Run", "chunk", { runtime: "bash" }), status: run }]]);
  const observed: ObservedState = { batch, runtime, runs, absent: new Map(), ...rest };
  const before = { ...readLedger(undefined, 0), chunks: [{ number: 0, indexes: span(0, 3) }], ...ledger };
  return () => ({
    observed: { ...observed, ...account(observed, before, now), now },
    reports: [{ type: "CREATED", now }, items({ activeChunks: 1 }), requested(), ...reports],
  });
}

const ended = (failed: number, finished = 3): RunStatus => ({
  phase: "Succeeded",
  chunk: {
    failed: packIndexes(span(0, failed)),
    succeeded: packIndexes(span(failed, finished)),
    held: "",
    segments: 1,
    startupMs: 0,
    workMs: 1,
  },
});
const lost: RunStatus = { phase: "Failed", reason: "PodDeleted", message: "lost" };
const notCreated = (isFinal: boolean) =>
  situation(
    { runs: new Map(), absent: new Map([[0, { message: "denied", isFinal }]]) },
    ...chunkFailed({ message: "denied", reason: "", isInvalid: isFinal, inARow: 0 }),
  );

testObservers("batch", {
  inputs: observerSituations(batchMachine, batchObservers, {
    "a chunk is running": situation({}),
    "results are not kept": situation({ ledger: { store: "none" } }),
    "all items succeeded": situation({ run: ended(0) }, items()),
    "there are no items": situation({ spec: { completions: 0 }, ledger: { chunks: [] } }, items({ total: 0 })),
    "an item failed": situation({ run: ended(1) }, items({ failed: 1 })),
    "too many items failed": situation(
      { run: ended(2, 2), spec: { maxFailedIndexes: 1 } },
      items({ pending: 1, failed: 2 }),
      { type: "FAILURES_SEEN", failed: 2, maxFailedIndexes: 1 },
    ),
    cancelled: situation({ spec: { cancel: true } }, requested({ cancel: true }), {
      type: "CANCELLED",
      message: "cancelled by user",
    }),
    "its WorkflowRun is stopping": situation(
      { workflow: { cancel: true, suspend: false } },
      requested({ cancel: true }),
      { type: "CANCELLED", message: "its WorkflowRun is stopping" },
    ),
    suspended: situation({ spec: { suspend: true } }, requested({ suspend: true })),
    "its WorkflowRun is suspended": situation(
      { workflow: { cancel: false, suspend: true } },
      requested({ suspend: true }),
    ),
    "another attempt is allowed": situation({ spec: { attempts: 2 } }, requested({ attempts: 2 })),
    "the store has changed": situation(
      { ledger: { store: "s3://old" } },
      {
        type: "STORE_CHANGED",
        message:
          "the results are in s3://old, which is no longer the artifact store of Runtime bash; restore its spec.artifactStore, or create a new Batch",
      },
    ),
    "a chunk was lost": situation({ run: lost }, ...chunkFailed({})),
    "a chunk was lost, and none may be": situation({ run: lost, spec: { backoffLimit: 0 } }, ...chunkFailed({}, 0)),
    "a quota denies a chunk": notCreated(false),
    "a chunk is invalid": notCreated(true),
  }),
});
