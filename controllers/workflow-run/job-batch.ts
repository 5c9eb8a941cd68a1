/** The child of a job with `batch`. */
import { hasBatchEnded } from "#api/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { New } from "#api/meta.ts";
import { childMeta, shareAnnotations } from "#workflows/child-meta.ts";
import { scriptVariables } from "#workflows/env.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import type { batchOutputs } from "#workflows/jobs/batch.ts";
import type { BatchWork } from "#workflows/plan.ts";
import { runtimeName } from "#workflows/runtime-name.ts";
import { envOf, headOf, type JobContext } from "./job-context.ts";

type Built = { readonly ok: true; readonly batch: New<Batch> } | { readonly ok: false; readonly message: string };

/** Builds the Batch that a job's status names. */
export function buildBatch(context: JobContext, work: BatchWork, { attempt = 1, batchName = "" }: JobStatus): Built {
  const values = headOf(context);
  const runtime = runtimeName(work.runsOn, values);
  if (!runtime.ok) return { ok: false, message: `runs-on: ${runtime.message}` };
  const items = work.items && evaluateTemplate(work.items, values);
  if (items?.ok === false) return { ok: false, message: `batch.items: ${items.message}` };
  if (items?.value === "")
    return { ok: false, message: "batch.items is empty; use `if` to skip a job that has no items" };
  const env = envOf(context);
  const environment = env.ok ? scriptVariables({ text: "", variables: [] }, values, env.env) : env;
  if (!environment.ok) return environment;
  const owner = context.seen.run;
  const belonging = { owner, job: context.job.id, jobAttempt: attempt, runtime: runtime.value };
  const batch = {
    metadata: { ...childMeta(batchName, "workflow-job", belonging), annotations: shareAnnotations(owner) },
    spec: {
      ...work.settings,
      runtime: runtime.value,
      source: { inline: work.run },
      ...(items && { items: { inline: items.value } }),
      ...(environment.variables.length > 0 && { env: environment.variables }),
    },
  };
  return { ok: true, batch };
}

/** Returns how a Batch ended, in the terms of a WorkflowRun. Returns undefined if it has not ended. */
export function endOfBatch({
  metadata,
  status,
}: Batch): Pick<WorkflowRunStatus, "phase" | "reason" | "message" | "outputs"> | undefined {
  if (status === undefined || !hasBatchEnded(status.phase)) return undefined;
  const { phase, reason = "", message = "", succeeded = 0, failed = 0 } = status;
  const outputs: Record<(typeof batchOutputs)[number], string> = {
    batch: metadata.name,
    succeeded: String(succeeded),
    failed: String(failed),
  };
  return { phase: phase === "Succeeded" ? phase : "Failed", reason, message, outputs };
}
