/** The verbs that differ for Batches. */
import { kindRecords } from "#api/kind-records.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { describeObject } from "../output/describe.ts";
import { readErrorLines } from "./errors.ts";

export async function describe(batch: Batch, cluster: ClusterContext): Promise<string[]> {
  const { failedIndexes } = batch.status ?? {};
  const lines = describeObject(kindRecords.batches, batch, cluster.clock.now(), [["Failed indexes", failedIndexes]]);
  const errors = failedIndexes ? await readErrorLines(batch, cluster) : [];
  return errors.length === 0 ? lines : [...lines, "Errors:", ...errors];
}
