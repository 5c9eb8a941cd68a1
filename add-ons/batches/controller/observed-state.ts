import type { Batch } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { EarlierBatch } from "./kept-items.ts";

/** Why the Run of a chunk does not exist. */
export interface Absence {
  readonly message: string;
  /** Whether the API server would reject the Run again. */
  readonly isFinal: boolean;
}

/** Everything that the decisions about one Batch depend on. */
export interface ObservedState {
  readonly batch: Batch;
  /** What the WorkflowRun requires, if the Batch is one of its jobs. */
  readonly workflow?: { readonly cancel: boolean; readonly suspend: boolean; readonly attempts?: number | undefined };
  /** The Batch whose successful items this Batch keeps, until the ledger has recorded them. */
  readonly earlier?: EarlierBatch | undefined;
  readonly runtime: Runtime | undefined;
  /** False on a local cluster. */
  readonly hasContainers?: boolean;
  /** The Runs of the Batch, by the number of their chunk. */
  readonly runs: ReadonlyMap<number, Run>;
  /** The active chunks that have no Run. */
  readonly absent: ReadonlyMap<number, Absence>;
}
