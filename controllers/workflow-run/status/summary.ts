/** Builds the `status.jobs` of a large run, for the readers that do not load its pages. */

import { type JobStatus, maxListedJobs } from "#api/kinds/workflow-run.ts";
import type { JobStatuses } from "#api/workflows/job-changes.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { runUidOf } from "#stores/location.ts";
import { withoutUndefined } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { bytesOf, shortMessage } from "#workflows/runs/status-budget.ts";

/** The number of instances that are listed because they failed, wait at a gate, or call a Workflow, respectively. */
const maxExamples = 16;

const gatesOf = ({ phase, steps = [] }: JobStatus) =>
  phase === "Suspended" ? steps.filter((step) => step.phase === "Suspended" && step.reason === "WaitsForResume") : [];

function summaryOf(job: JobStatus): JobStatus {
  const { phase, reason, instances, continued, workflowRunName } = job;
  const steps = gatesOf(job).map((gate) => ({
    ...gate,
    ...(gate.message !== undefined && { message: clip(gate.message, 2 * shortMessage) }),
  }));
  return {
    phase,
    ...withoutUndefined({ reason, instances, continued, workflowRunName }),
    ...(steps.length > 0 && { steps }),
  };
}

export function summarizeJobs(jobs: JobStatuses): JobStatuses {
  const entries = Object.entries(jobs);
  const examples = (matches: (job: JobStatus) => boolean) =>
    entries.filter(([, job]) => matches(job)).slice(0, maxExamples);
  const listed = [
    ...entries.filter(([, { matrix }]) => matrix === undefined),
    ...examples(({ phase }) => phase === "Failed"),
    ...examples((job) => gatesOf(job).length > 0),
    ...examples(({ phase, workflowRunName }) => workflowRunName !== undefined && !hasEnded(phase)),
  ];
  return Object.fromEntries(listed.map(([id, job]) => [id, summaryOf(job)]));
}

/**
 * Adds as many artifacts of a finished run as fit, so that the agent's artifact server and the webhook rarely need
 * its pages. One reference identifies the Run of its step, so the first artifact of each step takes precedence.
 */
export function withArtifacts(summary: JobStatuses, jobs: JobStatuses, freeBytes: number): JobStatuses {
  const allArtifacts = Object.entries(jobs).flatMap(([id, job]) =>
    Object.entries(job.artifacts ?? {}).map(([name, ref]) => ({ id, job, name, ref })),
  );
  const bySteps = [...Map.groupBy(allArtifacts, ({ ref }) => runUidOf(ref)).values()];
  const listed = new Map(Object.entries(summary));
  let free = freeBytes;
  for (const { id, job, name, ref } of new Set([...bySteps.flatMap((refs) => refs.slice(0, 1)), ...allArtifacts])) {
    if (!listed.has(id) && listed.size >= maxListedJobs) continue;

    const entry = listed.get(id) ?? summaryOf(job);
    free -= bytesOf([name, ref]) + (listed.has(id) ? 0 : bytesOf([id, entry, "artifacts"]));
    if (free < 0) break;

    listed.set(id, { ...entry, artifacts: { ...entry.artifacts, [name]: ref } });
  }

  return Object.fromEntries(listed);
}
