/**
 * Finds the changed files of a run's source, and the current ConfigMap values. The controller reads neither, so an
 * implicit job does that on a Pod.
 */

import {
  changedPathsIn,
  configMapKeysVariable,
  configMapsIn,
  type Edits,
  editsIn,
  installationsIn,
  installationsVariable,
} from "#api/artifacts/comparison.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { jsonEqual } from "#util/json.ts";
import { runtimeName } from "../compile/runtime-name.ts";
import type { ContextValues } from "../expressions/evaluate.ts";
import { fetchedFor } from "../git/fetched.ts";
import { instancesOf } from "../matrix/matrix.ts";
import { chainOf, fetchOf, gateOf, type JobPlan, type StepsWork, stepsOf, type WorkflowPlan } from "../plan.ts";
import { hasWorkLeft } from "../retry/job-work.ts";
import { receivesSource } from "../source/source.ts";
import { calledPlans, withCalledJobs } from "../templates/called-plans.ts";
import { memberOf, runValues } from "../values/values.ts";
import type { CompiledRun } from "./compiled-run.ts";
import { configMapKeys, installationsOf, workOf } from "./job-reads.ts";

/** How the source differs from the source of the reused run. */
export interface SourceChanges {
  readonly files: readonly string[];
  /** How each file has changed. Without this, any job may notice any of the changes. */
  readonly edits?: Edits | undefined;
  /** The hashes of the current ConfigMap values, by `NAME/KEY`. */
  readonly configMaps?: Readonly<Record<string, string>> | undefined;
  /** The hashes of the earlier run's installations that the store still has. */
  readonly installations?: readonly string[] | undefined;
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

/** Whether the comparison covers the Workflows that a job calls, because they have no other source than their caller. */
export function callSharesSource(id: string, runs: Readonly<Record<"current" | "earlier", CompiledRun>>): boolean {
  return [runs.current, runs.earlier].every(({ plan }) => {
    const job = plan.jobs.get(id);
    const sources = [...calledPlans(job ? [job] : []).values()].flatMap(({ source }) => source ?? []);
    const isShared = ({ artifact, fetch }: (typeof sources)[number]) =>
      fetch === undefined
        ? artifact?.digest === plan.source?.artifact?.digest
        : fetch.ref.expressions.length === 0 && jsonEqual(fetch.git, plan.source?.fetch?.git);
    return sources.length > 0 && sources.every(isShared);
  });
}

/**
 * Returns the Runtime that compares the sources, the ConfigMap values and the installations. Returns undefined if that
 * is unnecessary or impossible.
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
  const mayDiffer = plan.source !== undefined && before !== undefined && !isSameSource(before, sourceOf(current));
  const jobs = [...plan.jobs.values()];
  const getsSource = (job: JobPlan) => receivesSource(plan, job) || callSharesSource(job.id, { current, earlier });
  // Only the Runtime of such a job is sure to have the source's store, or to list the ConfigMaps.
  const readers = mayDiffer ? jobs.filter(getsSource) : [];
  const withConfigMaps = jobs.filter((job) => configMapKeys(plan, job).length > 0);
  const withBoth = withConfigMaps.filter((job) => readers.includes(job));
  const fetching = mayDiffer ? plan.source?.fetch?.git["runs-on"] : undefined;
  if (fetching !== undefined && withBoth.length === 0) return fetching;

  const withPackages = jobs.filter(({ id }) => installationsOf(workOf(earlier.run.status?.jobs, id)).length > 0);
  const candidates = [withBoth, readers, withConfigMaps, withPackages].find(({ length }) => length > 0) ?? [];
  // The Runtime of a job that is kept may have no Pod.
  const selected = candidates.filter(({ id }) => run.spec.onlyJobs?.includes(id));
  const unfinished = candidates.filter(({ id }) => hasWorkLeft(memberOf(earlier.run.status?.jobs, id)));
  const values = { ...runValues(run, inputs) };
  const names = [...new Set([...selected, ...unfinished, ...candidates])].flatMap((job) =>
    withCalledJobs(job).flatMap((each) => knownRuntimes(each, each === job ? values : {})),
  );

  return (
    names.find((name) => readyPods(name)) ?? names.find((name) => readyPods(name) !== undefined) ?? names[0] ?? fetching
  );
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

/** Returns the hashes of the installations that the jobs of a run have used. */
export const usedInstallations = ({ status }: WorkflowRun): string[] =>
  installationsOf(Object.values(status?.jobs ?? {}));

/** Returns the part of the spec that makes a Run compare what the earlier run has used with what the new run gets. */
export function comparisonSpec(
  earlier: CompiledRun,
  plan: WorkflowPlan,
  after: ArtifactRef | undefined,
): Pick<RunSpec, "mode" | "artifactInputs" | "env"> {
  const before = sourceOf(earlier)?.artifact;
  const keys = [...new Set(plan.jobs.values().flatMap((job) => configMapKeys(plan, job)))].slice(0, maxComparedKeys);
  const installations = usedInstallations(earlier.run).slice(0, maxComparedKeys);
  const artifactInputs =
    before && after && before.digest !== after.digest
      ? [
          { ref: before, path: "before" },
          { ref: after, path: "after" },
        ]
      : undefined;
  const env = [
    ...(keys.length > 0 || !artifactInputs ? [{ name: configMapKeysVariable, value: keys.join(" ") }] : []),
    ...(installations.length > 0 ? [{ name: installationsVariable, value: installations.join(" ") }] : []),
  ];
  return {
    mode: { task: { compareInputs: true } },
    ...(artifactInputs && { artifactInputs }),
    ...(env.length > 0 && { env }),
  };
}

/** Keeps the list below the limit of one variable. */
const maxComparedKeys = 128;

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
  const outputs = comparison?.phase === "Succeeded" ? comparison.outputs : undefined;
  const values = { configMaps: configMapsIn(outputs), installations: installationsIn(outputs) };
  if (after === undefined || isSameSource(before, after)) return { files: [], ...values };
  if (before === undefined || outputs === undefined)
    return { files: [], ...values, unknown: "the sources could not be compared" };

  const files = changedPathsIn(outputs);
  if (files === undefined) return { files: [], ...values, unknown: "the list of changed files is too long" };
  return { files, ...values, edits: editsIn(outputs) };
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
