/** Finds the record of what a finished job has read. It affects only later runs, and never the job's own result. */

import type { Batch } from "#api/kinds/batch.ts";
import type { Reads } from "#api/kinds/reads.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { scriptsOf } from "#api/workflows/job-times.ts";
import type { JobFields } from "#machines/job/status.ts";
import { callOf, type JobPlan } from "#workflows/plan.ts";
import { readsOfCall, readsOfSteps } from "#workflows/reuse/job-reads.ts";
import { bytesOf } from "#workflows/runs/status-budget.ts";
import { ifOwned } from "../run/context.ts";
import { budgetOf, type JobContext } from "./context.ts";

/** @param otherBytes what the end of the job adds to the status besides the record */
export function readsIfFitting(context: JobContext, reads: Reads | undefined, otherBytes: number): { reads?: Reads } {
  return reads && budgetOf(context).fits(otherBytes + bytesOf({ reads })) ? { reads } : {};
}

export function stepReads(context: JobContext, job: JobFields): Reads | undefined {
  const names = scriptsOf(job).flatMap(({ runName }) => runName ?? []);
  const runs = names.map((name) => ifOwned(context.runs.get(name)) ?? context.cachedRun?.(name));
  return readsOfSteps(context.plan, context.job, runs).reads;
}

/** A Batch without items has no record, but it has not read a ConfigMap either. */
export const batchReads = ({ status }: Batch): Reads | undefined =>
  status?.reason === "BatchEmpty" ? { configMaps: {} } : status?.ledger?.reads;

export function callReads({ status }: WorkflowRun, job: JobPlan): Reads | undefined {
  const called = callOf(job)?.plan;
  return called && readsOfCall(called, status?.jobs).reads;
}
