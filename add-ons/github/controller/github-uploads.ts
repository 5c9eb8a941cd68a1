/** Keeps two uploads in a run of a GitHub workflow from using the same artifact name. */

import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { hasFirstRules, rulesVersionOf } from "#api/workflows/rules-version.ts";
import type { JobContext } from "#controllers/workflow-run/job/context.ts";
import { isActive } from "#machines/work/derive.ts";
import { artifactId, nameTakenMessage } from "../artifact-names.ts";

/**
 * Returns why the artifacts of a successful Run cannot be added to its job.
 *
 * @param newIds the artifacts that must not replace an earlier upload
 */
export function whyNameTaken(context: JobContext, run: Run, newIds: readonly string[] = []): string | undefined {
  if (newIds.length === 0 || hasFirstRules({ rulesVersion: rulesVersionOf(context.root ?? context.run) }))
    return undefined;

  const names = (run.status?.artifactRefs ?? []).map(({ name }) => name);
  const newNames = new Set(names.filter((name) => newIds.includes(artifactId(name))));
  for (const [uploader, artifacts] of uploadsOfRun(context)) {
    const taken = artifacts.find(({ name }) => newNames.has(name));
    if (taken !== undefined) return nameTakenMessage(taken.name, uploader);
  }

  return undefined;
}

/** The jobs of one WorkflowRun advance one after another, so each job sees the uploads of the same reconcile. */
function* uploadsOfRun(context: JobContext): Generator<[uploader: string, artifacts: readonly ArtifactRef[]]> {
  const { job, jobs, jobStatus, relatives } = context;
  for (const [id, { artifacts = {} }] of Object.entries({ ...jobs, [job.id]: jobStatus }))
    yield [`job "${id}"`, Object.values(artifacts)];

  for (const { metadata, status } of relatives?.() ?? []) {
    for (const [id, other] of Object.entries(status?.jobs ?? {})) {
      const artifacts = [...Object.values(other.artifacts ?? {}), ...unrecordedUploads(context, other)];
      yield [`job "${id}" of WorkflowRun ${metadata.name}`, artifacts];
    }
  }
}

/**
 * Calling and called workflows reconcile at the same time, so their statuses can lack an upload. All Runs arrive through
 * one watch, so the later of two uploads always finds the Run of the earlier upload.
 */
function unrecordedUploads({ findRun }: JobContext, { steps = [] }: JobStatus): ArtifactRef[] {
  return steps.filter(isActive).flatMap(({ runName = "" }) => {
    const status = findRun?.(runName)?.status;
    return status?.phase === "Succeeded" ? (status.artifactRefs ?? []) : [];
  });
}
