/**
 * Finds the changed files of a run's source. The controller reads no files, so an implicit job compares the two stored
 * folders on a Pod.
 */

import {
  changedPathsIn,
  formatUseRequest,
  type UseReport,
  useReportIn,
  useRequestVariable,
} from "#api/artifacts/comparison.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { runtimeName } from "../compile/runtime-name.ts";
import type { ContextValues } from "../expressions/evaluate.ts";
import { fetchedFor } from "../git/fetched.ts";
import { instancesOf } from "../matrix/matrix.ts";
import { chainOf, fetchOf, gateOf, type JobPlan, type StepsWork, stepsOf, type WorkflowPlan } from "../plan.ts";
import { hasWorkLeft } from "../retry/retry-set.ts";
import { receivesSource } from "../source/source.ts";
import { memberOf, runValues } from "../values/values.ts";
import type { CompiledRun } from "./compiled-run.ts";
import { useRequest } from "./job-texts.ts";

/** How the source differs from the source of the reused run. */
export interface SourceChanges {
  readonly files: readonly string[];
  /** Which jobs use the files. It is absent if a limit was exceeded. */
  readonly report?: UseReport | undefined;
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

/**
 * Returns the Runtime that compares the sources. Returns undefined if that is unnecessary or impossible.
 *
 * @param readyPods returns the number of ready Pods of a Runtime, or undefined if the Runtime is unknown
 */
export function comparingRuntime(
  current: CompiledRun,
  earlier: CompiledRun,
  readyPods: (runtime: string) => number | undefined = () => undefined,
): string | undefined {
  const { plan, run, inputs } = current;
  const before = sourceOf(earlier);
  if (before === undefined || isSameSource(before, sourceOf(current))) return undefined;
  if (plan.source?.fetch !== undefined) return plan.source.fetch.git["runs-on"];

  const readers = [...plan.jobs.values()].filter((job) => receivesSource(plan, job));
  // The Runtime of a job that is kept may have no Pod.
  const selected = readers.filter(({ id }) => run.spec.onlyJobs?.includes(id));
  const unfinished = readers.filter(({ id }) => hasWorkLeft(memberOf(earlier.run.status?.jobs, id)));
  const values = { ...runValues(run, inputs) };
  const names = [...new Set([...selected, ...unfinished, ...readers])].flatMap((job) => knownRuntimes(job, values));

  return names.find((name) => readyPods(name)) ?? names.find((name) => readyPods(name) !== undefined) ?? names[0];
}

/** Returns the Runtimes that a job can use, unless they depend on other jobs. A matrix counts as its first instance. */
function knownRuntimes(job: JobPlan, values: ContextValues): string[] {
  const { id, work, strategy } = job;
  if (work.kind === "workflow" || (work.kind === "steps" && stepsOf(job).every(gateOf))) return [];

  const matrix = strategy && instancesOf(id, strategy.matrix, values);
  const contexts = { ...values, ...(matrix?.ok && { matrix: matrix.instances[0]?.values ?? {} }) };
  const { host, isImage } = chainOf(job) ?? {};
  const names = [host && runtimeName(host.runsOn, contexts), runtimeName(work.runsOn, contexts, isImage)];
  return names.flatMap((name) => (name?.ok ? [name.value] : []));
}

/** Returns the part of the spec that makes a Run compare two sources. */
export function comparisonSpec(
  before: ArtifactRef,
  after: ArtifactRef,
  runs: { readonly current: CompiledRun; readonly earlier: CompiledRun },
): Pick<RunSpec, "mode" | "artifactInputs" | "env"> {
  const request = formatUseRequest(useRequest(runs.current, runs.earlier));
  return {
    mode: { task: { compareInputs: true } },
    artifactInputs: [
      { ref: before, path: "before" },
      { ref: after, path: "after" },
    ],
    ...(request && { env: [{ name: useRequestVariable, value: request }] }),
  };
}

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
  if (files === undefined) return { files: [], unknown: "the list of changed files is too long" };
  return { files, report: useReportIn(comparison.outputs) };
}

/** Adds the job that compares the sources, until the run has its plan. Nothing may repeat the job after that. */
export function withCompareJob(plan: WorkflowPlan, reuse: ReuseStatus | undefined): WorkflowPlan {
  if (reuse?.comparedOn === undefined || reuse.jobs !== undefined || plan.jobs.has(compareJobId)) return plan;

  const jobs = [...plan.jobs.values()];
  const comparison = compareJob(reuse.comparedOn, isolationOn(reuse.comparedOn, jobs));
  const ordered = [...jobs.filter(fetchOf), comparison, ...jobs.filter((job) => !fetchOf(job))];
  return { ...plan, order: ordered.map(({ id }) => id), jobs: new Map(ordered.map((job) => [job.id, job])) };
}

/** A Runtime may have no shared Pod if all of its jobs are isolated. */
function isolationOn(runtime: string, jobs: readonly JobPlan[]): Pick<StepsWork, "isolation"> {
  const chains = jobs.flatMap((job) => chainOf(job) ?? []);
  const users = chains.filter(({ host, runsOn }) => [host?.runsOn.text, runsOn.text].includes(runtime));
  return users.length > 0 && users.every(({ isolation }) => isolation === "Pod") ? { isolation: "Pod" } : {};
}

function compareJob(runtime: string, isolation: Pick<StepsWork, "isolation">): JobPlan {
  const common = { path: "spec.reuse", env: new Map(), continueOnError: false };
  const step = { ...common, name: "compare", index: 0, artifacts: [], work: { kind: "compare" as const } };
  return {
    ...common,
    id: compareJobId,
    needs: [],
    ancestors: [],
    source: "none",
    outputs: new Map(),
    timeoutMs: 5 * 60_000,
    // After a failure, every job that gets the source runs, which costs more than another attempt.
    retry: { attempts: 3, backoffMs: 1000 },
    continueOnError: true,
    work: { kind: "steps", runsOn: { text: runtime, expressions: [] }, ...isolation, steps: [step] },
  };
}
