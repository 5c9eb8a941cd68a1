/** Guarantees 4, 5 and 6 for a run with `spec.reuse`: which jobs it repeats, and which results it adopts. */

import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { scriptsOf } from "#api/workflows/job-times.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { runUidOf } from "#stores/location.ts";
import { sourceFile } from "#test/workflows/facts.ts";
import { uploadedFiles } from "#test/workflows/sources.ts";
import { jsonEqual } from "#util/json.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { Rule } from "../rules/rule.ts";
import { canBeCleanupJob } from "./conditions.ts";
import { containsGate, inputsOf } from "./retries.ts";
import {
  attemptOf,
  compareJobId,
  definitionOf,
  dependenciesOf,
  hasPassed,
  type JobView,
  jobsOf,
  onRunUpdate,
  templatesOf,
} from "./views.ts";

type Jobs = WorkflowSpec["jobs"];

/** A run that has just stored its plan, and the run that it reuses. */
interface Reuse {
  readonly cluster: SimulatedCluster;
  readonly workflowRun: WorkflowRun;
  readonly earlier: WorkflowRun;
  /** The files that the programs of each Run have opened, by its name. */
  readonly opened: ReadonlyMap<string | undefined, readonly string[]>;
}

export function reuseRules(cluster: SimulatedCluster): Rule {
  /** How each attempt of a run ended, by UID and attempt. */
  const ended = new Map<string, WorkflowRun>();
  /** The UIDs of the Runs whose artifacts an agent has removed. */
  const swept = new Set<string | undefined>();
  const opened = new Map<string | undefined, readonly string[]>();

  function checkPlan(workflowRun: WorkflowRun): void {
    const { uid = "", attempt } = workflowRun.status?.reuse ?? {};
    // A run that is deleted unfinished ends only in the archive.
    const earlier = ended.get(`${uid} ${attempt}`) ?? cluster.archive?.records.get(uid)?.workflowRun;
    if (earlier === undefined) throw new Error(`WorkflowRun ${workflowRun.metadata.name} reuses an unfinished run`);

    const reuse = { cluster, workflowRun, earlier, opened };
    for (const job of adoptedJobsOf(cluster, workflowRun)) checkAdopted(reuse, job);
    for (const job of jobsOf(cluster, earlier)) checkNotRepeated(reuse, job);
    for (const job of jobsOf(cluster, earlier)) checkGateDecision(reuse, job);
  }

  /** From now on, `rules/artifacts.ts` checks that the artifacts stay. */
  function checkArtifacts(workflowRun: WorkflowRun): void {
    for (const { subject, status } of adoptedJobsOf(cluster, workflowRun)) {
      for (const ref of Object.values(status.artifacts ?? {}))
        cluster.check("an adopted artifact exists when jobs start", !swept.has(runUidOf(ref)), subject, ref.name);
    }
  }

  return {
    start: ({ request, script }) =>
      void opened.set(request.platformEnv?.KRUNTIME_RUN_NAME, [sourceFile, ...script.reads]),
    removeStored: (runUid) => void swept.add(runUid),
    change: onRunUpdate((workflowRun, old) => {
      const { metadata, status } = workflowRun;
      if (hasEnded(status?.phase)) ended.set(`${metadata.uid} ${attemptOf(workflowRun)}`, workflowRun);
      if (status?.reuse?.jobs && !old.status?.reuse?.jobs) checkPlan(workflowRun);
      if (status?.reuse?.confirmed && !old.status?.reuse?.confirmed) checkArtifacts(workflowRun);
    }),
  };
}

const adoptedJobsOf = (cluster: SimulatedCluster, workflowRun: WorkflowRun): JobView[] =>
  jobsOf(cluster, workflowRun).filter(({ status }) => status.origin !== undefined);

const isAdopted = ({ status }: WorkflowRun, id: string): boolean => status?.jobs?.[id]?.origin !== undefined;

const isSameJob = (a: JobView, b: JobView): boolean => a.id === b.id && jsonEqual(a.status.matrix, b.status.matrix);

const warningOf = ({ status }: WorkflowRun, id: string): readonly string[] | undefined =>
  status?.reuse?.jobs?.find((planned) => planned.id === id)?.changes;

const resultKeys = ["phase", "reason", "continued", "outputs", "artifacts", "steps"] as const;

/** An adopted artifact belongs to the attempt that adopts it, because deletions and expiries count those attempts. */
function asAdopted(job: JobView["status"], workflowRun: WorkflowRun): JobView["status"] {
  if (job.artifacts === undefined) return job;

  const runAttempt = attemptOf(workflowRun);
  const artifacts = Object.entries(job.artifacts).map(([name, ref]) => [name, { ...ref, runAttempt }]);
  return { ...job, artifacts: Object.fromEntries(artifacts) };
}

function checkAdopted(reuse: Reuse, job: JobView): void {
  const { cluster, workflowRun, earlier } = reuse;
  const { id, subject, spec, status } = job;
  const before = jobsOf(cluster, earlier).find((each) => isSameJob(each, job));

  const { name, uid } = earlier.metadata;
  const isCopy =
    before !== undefined &&
    resultKeys.every((key) => jsonEqual(status[key], asAdopted(before.status, workflowRun)[key])) &&
    jsonEqual(status.origin, before.status.origin ?? { name, uid });
  const isExcluded = status.reason === "ConditionNotMet" || status.reason === "NeedsNotSucceeded";
  const isValid =
    isCopy &&
    (hasPassed(status) || isExcluded) &&
    !workflowRun.spec.reuse?.rerun?.includes(id) &&
    dependenciesOf(definitionOf(cluster, workflowRun).jobs, id).every((need) => isAdopted(workflowRun, need)) &&
    (isExcluded || !isUndone(reuse, id));
  cluster.check("an adopted result is a valid result of the earlier run", isValid, subject, JSON.stringify(status));

  if (before !== undefined) {
    const stale = staleness(reuse, before);
    const changes = [...changesOf(reuse, before), ...(isExcluded ? [] : stale)];
    const isReported = changes.length === 0 || warningOf(workflowRun, id) !== undefined;
    cluster.check("a fresh run would compute an adopted result, or the plan warns", isReported, subject, `${changes}`);
  }

  if (before?.status.startTime !== undefined)
    cluster.check("an approval is never adopted", !containsGate(cluster, spec), subject, "");

  const isRegular = workflowRun.spec.trial === undefined;
  if (isRegular) cluster.check("a trial's result never enters a regular run", !earlier.spec.trial, subject, name);
}

/** A warning is not enough if a fresh run could stop at a gate. */
function checkGateDecision(reuse: Reuse, before: JobView): void {
  const { cluster, workflowRun } = reuse;
  const { jobs } = definitionOf(cluster, workflowRun);
  if (!hasPassed(before.status) || !(before.id in jobs) || !decidesGate(cluster, jobs, before.id)) return;

  const changes = [...changesOf(reuse, before), ...staleness(reuse, before)];
  if (changes.length === 0) return;

  const isKept = adoptedJobsOf(cluster, workflowRun).some((job) => isSameJob(job, before));
  const subject = `WorkflowRun ${workflowRun.metadata.name} job ${before.key}`;
  cluster.check("an outdated result never decides whether a gate asks", !isKept, subject, `${changes}`);
}

/** Whether a condition on the way to a gate certainly reads the result of a job, or of one of its dependents. */
function decidesGate(cluster: SimulatedCluster, jobs: Jobs, id: string): boolean {
  const withDependencies = (job: string) => [job, ...dependenciesOf(jobs, job)];
  const gated = Object.entries(jobs).filter(([, job]) => containsGate(cluster, job));
  const conditions = gated.flatMap(([gate, { steps = [] }]) => [
    ...withDependencies(gate).map((job) => jobs[job]?.if),
    ...steps.filter(({ suspend }) => suspend).map((step) => step.if),
  ]);

  const read = conditions.join(" ").match(/(?<=\bneeds\.)[\w-]+/g) ?? [];
  return read.flatMap(withDependencies).includes(id);
}

/** Whether a later job that has a gate, or comes before or after one, has a setting that can depend on a result. */
function mayDecideGate(cluster: SimulatedCluster, jobs: Jobs, id: string): boolean {
  const precedes = (first: string, second: string) => dependenciesOf(jobs, second).includes(first);
  const gated = Object.keys(jobs).filter((job) => containsGate(cluster, jobs[job] ?? {}));

  return Object.keys(jobs)
    .filter((later) => precedes(id, later))
    .filter((later) => gated.some((gate) => gate === later || precedes(gate, later) || precedes(later, gate)))
    .some((later) => /"(if|continue-on-error|matrix|with)":/.test(JSON.stringify(jobs[later])));
}

function checkNotRepeated(reuse: Reuse, before: JobView): void {
  const { cluster, workflowRun, earlier } = reuse;
  const { jobs } = definitionOf(cluster, workflowRun);
  const { id, status } = before;
  const spec = jobs[id];
  if (spec === undefined || status.phase !== "Succeeded" || before.isMatrix) return;

  const { reuse: request, onlyJobs = [] } = workflowRun.spec;
  const successor = jobsOf(cluster, workflowRun).find((each) => isSameJob(each, before));
  const isKept = successor?.status.origin !== undefined;
  const precedesApprovers = Object.keys(jobs).some(
    (later) => dependenciesOf(jobs, later).includes(id) && containsGate(cluster, jobs[later] ?? {}, true),
  );
  const mustBeCurrent = precedesApprovers || mayDecideGate(cluster, jobs, id);
  const hasReason =
    [...onlyJobs, ...(request?.rerun ?? [])].includes(id) ||
    dependenciesOf(jobs, id).some((need) => !isAdopted(workflowRun, need)) ||
    containsGate(cluster, spec) ||
    canBeCleanupJob(spec.if) ||
    isUndone(reuse, id) ||
    changesOf(reuse, before).length > 0 ||
    hasOtherDecisiveLimits(reuse, before) ||
    (staleness(reuse, before).length > 0 && mustBeCurrent) ||
    mayHaveReadChange(reuse, before) ||
    (before.key !== id && mayRepeatInstance(reuse, before)) ||
    // A run that was stopped before it had a plan can have run its cleanup jobs.
    attemptOf(workflowRun) > 1;

  const subject = `WorkflowRun ${workflowRun.metadata.name} job ${before.key}`;
  const details = `it succeeded in ${earlier.metadata.name}: ${JSON.stringify(workflowRun.status?.reuse?.jobs)}`;
  cluster.check("a new run repeats valid work only for a reason", isKept || hasReason, subject, details);
}

/** An instance is not kept if its matrix has changed, or if the matrix has no valid result. */
function mayRepeatInstance(reuse: Reuse, { id, spec }: JobView): boolean {
  const { cluster, workflowRun, earlier } = reuse;
  const { strategy } = definitionOf(cluster, workflowRun).jobs[id] ?? {};
  const hasNewMatrix = !jsonEqual(strategy?.matrix, spec.strategy?.matrix) || readsChangedInput(reuse, strategy);
  const instances = jobsOf(cluster, earlier).filter((job) => job.id === id && !job.isMatrix);
  const isOnlyMatrixUnfinished = instances.every(({ status }) => hasPassed(status));
  return (
    hasNewMatrix ||
    workflowRun.spec.onlyJobs !== undefined ||
    (isOnlyMatrixUnfinished && earlier.status?.jobs?.[id]?.phase !== "Succeeded")
  );
}

/** Whether the job's work was undone by a job whose result the new run does not have. */
function isUndone({ cluster, workflowRun, earlier }: Reuse, id: string): boolean {
  return jobsOf(cluster, earlier).some(
    ({ id: cleanup, spec, status }) =>
      [spec.undoes].flat().includes(id) &&
      (status.phase !== "Skipped" || status.continued || status.attempts !== undefined) &&
      !isAdopted(workflowRun, cleanup),
  );
}

const limits = ["timeout", "timeout-minutes", "retry", "resources", "concurrency", "strategy"];

/** Returns the parts of a Workflow that one job or instance computes its result from. */
function computationOf({ jobs, env }: WorkflowSpec, id: string): unknown {
  const parts = [jobs[id], jobs[id]?.uses === undefined && env];
  return JSON.parse(JSON.stringify(parts, (key, value) => (limits.includes(key) ? undefined : value)));
}

function readsChangedInput({ cluster, workflowRun, earlier }: Reuse, part: unknown): boolean {
  const [before = {}, after = {}] = [earlier, workflowRun].map((run) => inputsOf(definitionOf(cluster, run), run));
  const changed = Object.keys(after).filter((name) => before[name] !== after[name]);
  return changed.some((name) => JSON.stringify(part ?? "").includes(`inputs.${name}`));
}

/** Returns the changes that certainly reach a job. */
function changesOf(reuse: Reuse, { id }: JobView): string[] {
  const { cluster, workflowRun, earlier } = reuse;
  const computation = computationOf(definitionOf(cluster, workflowRun), id);
  const wasRetried = jobsOf(cluster, earlier).some((job) => job.id === id && (job.status.opened?.runAttempt ?? 1) > 1);
  return [
    ...(jsonEqual(computation, computationOf(definitionOf(cluster, earlier), id)) ? [] : ["its definition"]),
    ...(readsChangedInput(reuse, computation) ? ["an input"] : []),
    ...(wasRetried && readsAttempt(cluster, definitionOf(cluster, workflowRun).jobs[id]) ? ["the attempt"] : []),
  ];
}

/** A new timeout or `retry` can turn a tolerated failure into a success. */
function hasOtherDecisiveLimits({ cluster, workflowRun, earlier }: Reuse, { id }: JobView): boolean {
  const [before, after = {}] = [earlier, workflowRun].map((run) => definitionOf(cluster, run).jobs[id]);
  const isTolerant = JSON.stringify([after, ...templatesOf(cluster, after)]).includes('"continue-on-error"');
  return isTolerant && !jsonEqual(before, after);
}

function readsAttempt(cluster: SimulatedCluster, job: JobSpec = {}): boolean {
  return /\b(run|job)\.attempt/.test(JSON.stringify([job, ...templatesOf(cluster, job)]));
}

/** Returns the changes that a plan can keep a job despite, but must then report. */
function staleness(reuse: Reuse, before: JobView): string[] {
  const { cluster, earlier } = reuse;
  const wasAdopted = jobsOf(cluster, earlier).some((job) => job.id === before.id && job.status.origin !== undefined);
  const files = before.isMatrix || before.status.startTime === undefined ? [] : changedFilesOf(reuse, before);
  return [...files, ...(wasAdopted ? (warningOf(earlier, before.id) ?? []) : [])];
}

const sourcesOf = ({ cluster, workflowRun, earlier }: Reuse) =>
  [earlier, workflowRun].map((run) => definitionOf(cluster, run).source?.artifact);

/** Returns the edited files that the programs of a job have really opened, and the added and removed files. */
function changedFilesOf(reuse: Reuse, { spec, status }: JobView): string[] {
  if (spec.uses !== undefined || spec.source === "none" || spec.steps?.every(({ suspend }) => suspend)) return [];

  const [before = {}, after = {}] = sourcesOf(reuse).map(uploadedFiles);
  const opened = scriptsOf(status).flatMap(({ runName }) => reuse.opened.get(runName ?? "") ?? []);
  return Object.keys({ ...before, ...after }).filter(
    (path) => before[path] !== after[path] && (opened.includes(path) || !(path in before && path in after)),
  );
}

/** A fault can lose the record of a job, or the comparison. The instances of a matrix share their fate. */
function mayHaveReadChange(reuse: Reuse, { id, spec }: JobView): boolean {
  const { cluster, workflowRun, earlier } = reuse;
  const work = jobsOf(cluster, earlier).filter((job) => job.id === id && !job.isMatrix);
  const isCompared = workflowRun.status?.jobs?.[compareJobId]?.phase === "Succeeded";
  const parts = [spec, definitionOf(cluster, workflowRun).env, ...templatesOf(cluster, spec)];
  if (
    JSON.stringify(parts).includes("configMapKeyRef") &&
    !(isCompared && work.every(({ status }) => status.reads?.configMaps))
  )
    return true;

  const [before, after] = sourcesOf(reuse);
  const isInDoubt = (job: JobView) => !isCompared || job.status.reads?.source === undefined;
  return (
    before?.digest !== after?.digest && work.some((job) => isInDoubt(job) || changedFilesOf(reuse, job).length > 0)
  );
}
