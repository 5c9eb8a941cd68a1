/** The verbs that differ for Batches. */
import { kindRecords } from "#api/kind-records.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { describeObject } from "../output/describe.ts";

export const describe = async (batch: Batch, { clock }: ClusterContext): Promise<string[]> =>
  describeObject(kindRecords.batches, batch, clock.now(), [["Failed indexes", batch.status?.failedIndexes]]);
