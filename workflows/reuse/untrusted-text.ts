/** Finds the results that can contain a webhook sender's text, which the new run would no longer recognize. */

import { annotations } from "#api/labels.ts";
import { outdatedJobs } from "#api/workflows/reuse.ts";
import { canSpanLines } from "#util/injected-entries.ts";
import { matrixUsesInputs, usesInputs } from "../inputs/input-use.ts";
import { plainTriggers } from "../plain/triggers.ts";
import type { JobPlan } from "../plan.ts";
import { memberOf } from "../values/values.ts";
import type { CompiledRun } from "./compiled-run.ts";
import { markedInputs } from "./inherited-metadata.ts";
import type { RunPair } from "./run-pair.ts";

/** Steps recognize the text of a webhook's sender by comparing values with the inputs of their own run. */
export function replacedSenderInput(job: JobPlan, { current, earlier }: RunPair): string | undefined {
  return senderInputs(earlier)
    .filter((name) => memberOf(current.run.spec.inputs, name) !== memberOf(earlier.run.spec.inputs, name))
    .find((name) => mayHaveRead(job.id, name, earlier));
}

/** Returns the inputs in which a sender's text is dangerous. An input has no mark if the sender wrote all of its lines. */
function senderInputs({ run, definition }: CompiledRun): string[] {
  const delivered = Object.keys(plainTriggers(definition.spec).webhook?.inputs ?? {});
  return [
    ...markedInputs(annotations.untrustedInputs, run),
    ...markedInputs(annotations.senderText, run),
    ...delivered.filter((name) => canSpanLines(`${memberOf(run.spec.inputs, name) ?? ""}`)),
  ];
}

/** Whether a job, or a job before it, may have read the value that the run was created with. */
function mayHaveRead(id: string, input: string, { run, plan, inputs }: CompiledRun): boolean {
  const related = [id, ...(plan.jobs.get(id)?.ancestors ?? [])];
  // An outdated result can come from a definition that the earlier run no longer has.
  if (outdatedJobs(run.status).some((outdated) => related.includes(outdated.id))) return true;
  // A Retry with another value has repeated the jobs that read the input.
  if (memberOf(inputs, input) !== memberOf(run.spec.inputs, input)) return false;

  const names = new Set([input]);
  const reads = (job: JobPlan) => usesInputs({ env: plan.env }, job, names) || matrixUsesInputs(job, names);
  return plan.jobs.values().some((job) => related.includes(job.id) && reads(job));
}
