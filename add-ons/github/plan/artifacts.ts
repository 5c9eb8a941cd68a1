/** Looks up the artifacts that a step can download, at the time when the step starts. */
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunArtifactInput } from "#api/kinds/run-inputs.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { type ArtifactQuery, mayMatch } from "#workflows/artifacts/artifact-uses.ts";
import { type StoreOwner, whyUnreadable } from "#workflows/artifacts/artifacts.ts";
import { maxDownloads } from "#workflows/runs/run-size.ts";
import type { AvailableArtifact } from "#workflows/step-runner/protocol.ts";

/** The limit for a step that might not use the artifacts at all. */
const maxSpeculativeDownloads = 32;

/** Returns the artifacts of some jobs, oldest first. If several jobs have used the same name, the latest upload wins. */
export function artifactsOf(jobs: readonly JobStatus[]): ArtifactRef[] {
  const ordered = jobs
    .toSorted((a, b) => (a.startTime ?? "").localeCompare(b.startTime ?? ""))
    .flatMap(({ artifacts = {} }) => Object.entries(artifacts))
    .toSorted(([, a], [, b]) => (a.createdAt ?? "").localeCompare(b.createdAt ?? ""));
  return [...new Map(ordered).values()];
}

export type StagedArtifacts =
  | { readonly ok: true; readonly available: AvailableArtifact[]; readonly inputs: RunArtifactInput[] }
  | { readonly ok: false; readonly reason: "ArtifactStoreMismatch"; readonly message: string };

/** @param query undefined if the step may download any artifact, or none */
export function stageArtifacts(
  artifacts: readonly ArtifactRef[],
  query: ArtifactQuery | undefined,
  runtime: StoreOwner,
): StagedArtifacts {
  const trimmed = { name: query?.name?.trim(), pattern: query?.pattern?.trim() };
  const wanted = artifacts.filter(({ name }) => mayMatch(name, trimmed));
  for (const ref of query === undefined ? [] : wanted) {
    const why = whyUnreadable(ref, runtime);
    if (why !== undefined)
      return {
        ok: false,
        reason: "ArtifactStoreMismatch",
        message: `the step needs artifact "${ref.name}", but ${why}`,
      };
  }

  const inputs = wanted
    .filter((ref) => whyUnreadable(ref, runtime) === undefined)
    .slice(0, query === undefined ? maxSpeculativeDownloads : maxDownloads)
    .map((ref, index) => ({ ref, path: `.krt-artifacts/${index}` }));
  const available = artifacts.map(({ name }) => {
    const path = inputs.find(({ ref }) => ref.name === name)?.path;
    return { name, ...(path !== undefined && { path }) };
  });
  return { ok: true, available, inputs };
}
