/**
 * Finds the changed files of a run's source. The controller reads no files, so an implicit job compares the two stored
 * folders on a Pod.
 */

import { changedPathsIn, maxListedChanges } from "#api/artifacts/comparison.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { fetchedFor } from "../git/fetched.ts";
import { fetchOf, gateOf, type JobPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { hasWorkLeft } from "../retry/retry-set.ts";
import { receivesSource } from "../source/source.ts";
import { memberOf } from "../values/values.ts";
import type { CompiledRun } from "./compiled-run.ts";

/** How the source differs from the source of the reused run. */
export interface SourceChanges {
  readonly files: readonly string[];
  /** Explains why the changed files are not known. Any file may have changed then. */
  readonly unknown?: string;
}

/** The stored files of a run's source. */
export interface StoredSource {
  readonly artifact: ArtifactRef;
  /** Identifies the files of a Git source, whose archives differ even for the same commit. */
  readonly tree?: string;
}

/** Returns undefined if the run has no source, or has not fetched it. */
export function sourceOf({ run, plan, inputs }: Omit<CompiledRun, "definition">): StoredSource | undefined {
  if (plan.source?.artifact !== undefined) return { artifact: plan.source.artifact };
  const fetched = fetchedFor(run.status?.gitSources, plan.source?.fetch, { inputs, run: {} });
  return fetched && { artifact: fetched.artifact, tree: `${fetched.commit}:${fetched.git.directory ?? ""}` };
}

export function isSameSource(before: StoredSource | undefined, after: StoredSource | undefined): boolean {
  if (before === undefined || after === undefined) return false;
  return before.artifact.digest === after.artifact.digest || (before.tree !== undefined && before.tree === after.tree);
}

/** Returns the Runtime that compares the sources. Returns undefined if that is unnecessary or impossible. */
export function comparingRuntime(current: CompiledRun, earlier: CompiledRun): string | undefined {
  const { plan } = current;
  const before = sourceOf(earlier);
  if (before === undefined || isSameSource(before, sourceOf(current))) return undefined;
  if (plan.source?.fetch !== undefined) return plan.source.fetch.git["runs-on"];

  const readers = [...plan.jobs.values()].filter((job) => receivesSource(plan, job));
  // The Runtime of a job that is kept may have no Pod.
  const unfinished = readers.filter(({ id }) => hasWorkLeft(memberOf(earlier.run.status?.jobs, id)));
  return [...unfinished, ...readers].map(literalRuntime).find((name) => name !== undefined);
}

function literalRuntime(job: JobPlan): string | undefined {
  const { work } = job;
  if (work.kind === "workflow" || (work.kind === "steps" && stepsOf(job).every(gateOf))) return undefined;
  const runsOn = (work.kind === "steps" && work.host?.runsOn) || work.runsOn;
  return runsOn.expressions.length === 0 ? runsOn.text : undefined;
}

/** Returns the part of the spec that makes a Run compare two sources. */
export const comparisonSpec = (before: ArtifactRef, after: ArtifactRef): Pick<RunSpec, "mode" | "artifactInputs"> => ({
  mode: { task: { compareInputs: true } },
  artifactInputs: [
    { ref: before, path: "before" },
    { ref: after, path: "after" },
  ],
});

/** The end of the Run that has compared the sources, or of its step. */
interface Comparison {
  readonly phase: string;
  readonly outputs?: Readonly<Record<string, string>>;
}

/** @param comparison undefined if the sources were not compared */
export function sourceChanges(
  before: StoredSource | undefined,
  after: StoredSource | undefined,
  comparison: Comparison | undefined,
): SourceChanges {
  if (after === undefined || isSameSource(before, after)) return { files: [] };
  if (comparison?.phase !== "Succeeded") return { files: [], unknown: "the sources could not be compared" };

  const files = changedPathsIn(comparison.outputs);
  return files ? { files } : { files: [], unknown: `too many files have changed (the limit is ${maxListedChanges})` };
}

/** Adds the job that compares the sources, until the run has its plan. Nothing may repeat the job after that. */
export function withCompareJob(plan: WorkflowPlan, reuse: ReuseStatus | undefined): WorkflowPlan {
  if (reuse?.comparedOn === undefined || reuse.jobs !== undefined || plan.jobs.has(compareJobId)) return plan;

  const jobs = [...plan.jobs.values()];
  const ordered = [...jobs.filter(fetchOf), compareJob(reuse.comparedOn), ...jobs.filter((job) => !fetchOf(job))];
  return { ...plan, order: ordered.map(({ id }) => id), jobs: new Map(ordered.map((job) => [job.id, job])) };
}

function compareJob(runtime: string): JobPlan {
  const common = { path: "spec.reuse", env: new Map(), continueOnError: false };
  const step = { ...common, name: "compare", index: 0, artifacts: [], work: { kind: "compare" as const } };
  return {
    ...common,
    id: compareJobId,
    needs: [],
    ancestors: [],
    dependents: [],
    source: "none",
    outputs: new Map(),
    timeoutMs: 5 * 60_000,
    // After a failure, every job that gets the source runs, which costs more than another attempt.
    retry: { attempts: 3, backoffMs: 1000 },
    continueOnError: true,
    work: { kind: "steps", runsOn: { text: runtime, expressions: [] }, steps: [step] },
  };
}
