/** Finds the changes in what a job has read: files of the source, ConfigMap values and packages. */

import type { Edit } from "#api/artifacts/comparison.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { openedIn, uniteConfigMaps } from "#api/runs/reads.ts";
import { has, unite } from "#util/index-set.ts";
import { parseTime } from "#util/time.ts";
import { runtimeName } from "../compile/runtime-name.ts";
import { callOf, type JobPlan } from "../plan.ts";
import { hasWorkLeft } from "../retry/job-work.ts";
import { installOf } from "../source/install.ts";
import { calledPlans } from "../templates/called-plans.ts";
import { headValues, memberOf, runValues } from "../values/values.ts";
import { callSharesSource } from "./compare-job.ts";
import { configMapKeys, installationsOf, opensFiles, workOf } from "./job-reads.ts";
import type { Change, RunPair } from "./run-pair.ts";

export function readChanges(job: JobPlan, pair: RunPair): Change[] {
  const all = workOf(pair.earlier.run.status?.jobs, job.id);
  // An unfinished instance runs anyway, and the fix in its file must not repeat the other instances.
  const work = job.strategy === undefined ? all : all.filter((status) => !hasWorkLeft(status));
  if (work.length === 0) return [];

  const usesSource = callOf(job) === undefined || callSharesSource(job.id, pair);
  return [
    ...(usesSource && opensFiles(pair.current.plan, job)
      ? [...fileChanges(work, pair), ...guessedFiles(job, work, pair)]
      : []),
    ...configMapChanges(job, work, pair),
    ...packageChanges(job, work, pair),
  ];
}

const visibleEdits = {
  added: "was added",
  removed: "was removed",
  altered: "has changed in a way that a job can see without opening it",
} as const satisfies Record<Exclude<Edit, number>, string>;

function fileChanges(work: readonly JobStatus[], { source: { files, edits, unknown } }: RunPair): Change[] {
  if (unknown !== undefined) return [{ subject: "the source", message: unknown }];

  const records = work.map(({ reads }) => edits && openedIn(reads?.source, edits.listing));
  const opened = records.every((record) => record !== undefined) ? records.reduce(unite, []) : undefined;

  return files.flatMap((subject, index) => {
    const edit = edits?.edits[index];
    if (typeof edit === "string") return { subject, message: `${subject} ${visibleEdits[edit]}` };
    if (edit === undefined || opened === undefined)
      return { subject, message: `${subject} has changed, and there is no record of the files that the job read` };
    return has(opened, edit) ? { subject, message: `it read ${subject}, which has changed` } : [];
  });
}

/** Stored data: a run of 0.6.0 kept jobs without a record, although files had changed. */
function guessedFiles({ id }: JobPlan, work: readonly JobStatus[], { earlier: { run } }: RunPair): Change[] {
  const isGuess = work.some(({ origin, reads }) => origin !== undefined && reads?.source === undefined);
  const files = isGuess && !run.spec.reuse?.keep?.includes(id) ? run.status?.reuse?.changedFiles : undefined;
  return (files ?? []).map((subject) => ({ subject, message: `${subject} has changed since the job ran` }));
}

function configMapChanges(job: JobPlan, work: readonly JobStatus[], { current, source }: RunPair): Change[] {
  const keys = new Set(configMapKeys(current.plan, job));
  const before = uniteConfigMaps(work.map(({ reads }) => reads?.configMaps));

  return [...keys].flatMap((key) => {
    const [old, next] = [before, source.configMaps].map((hashes) => memberOf(hashes, key));
    // Only a step that was skipped has this key.
    if (before !== undefined && old === undefined) return [];

    const subject = `ConfigMap value ${key}`;
    if (old === undefined || next === undefined) return { subject, message: `${subject} could not be compared` };
    return old === next ? [] : { subject, message: `it read ${subject}, which has changed` };
  });
}

/** The same dependency files yield the same versions, until the Runtime's installations are reset or evicted. */
function packageChanges(job: JobPlan, work: readonly JobStatus[], pair: RunPair): Change[] {
  // A run keeps the versions that its first job has installed.
  const startTimes = [pair.earlier.run.status, ...work].flatMap((status) => parseTime(status?.startTime) ?? []);
  const reset = installingRuntimes(job, work, pair).find((runtime) => wasResetSince(Math.min(...startTimes), runtime));
  const subject = "its packages";
  if (reset) return [{ subject, message: `the packages of Runtime ${reset.metadata.name} were refreshed or purged` }];

  const isStored = installationsOf(work).every((hash) => pair.source.installations?.includes(hash));
  return isStored
    ? []
    : [{ subject, message: "its packages were not found in the artifact store, so their versions can change" }];
}

/** A called Workflow can compute the names of its Runtimes, so every Runtime counts for it. */
function installingRuntimes(job: JobPlan, work: readonly JobStatus[], pair: RunPair): readonly Runtime[] {
  const { current, earlier, runtimes = [] } = pair;
  const isInstalledByCall = calledPlans([job])
    .values()
    .some(({ source }) => source?.install !== undefined);
  if (isInstalledByCall) return runtimes;
  if (!("runsOn" in job.work) || installOf(current.plan, job) === undefined) return [];

  const { runsOn } = job.work;
  const isImage = job.work.kind === "steps" && job.work.isImage;
  const values = headValues(job, earlier.run.status?.jobs ?? {}, runValues(current.run, current.inputs));
  const names = work.map(({ matrix = {} }) => runtimeName(runsOn, { ...values, matrix }, isImage));
  return runtimes.filter(({ metadata }) => names.some((name) => name.ok && name.value === metadata.name));
}

/** krt writes the time into these annotations. Any other value could have been set at any time. */
function wasResetSince(time: number, { metadata }: Runtime): boolean {
  return [annotations.installationsRefreshed, annotations.installationsPurged]
    .flatMap((key) => metadata.annotations?.[key] ?? [])
    .some((value) => (parseTime(value) ?? time) >= time);
}
