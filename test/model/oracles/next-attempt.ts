/**
 * What a Retry or a Skip must do to a finished run, by docs/concepts/workflow-actions.md. The reference interpreter selects
 * the work that is kept. This file adds the rules for objects that the interpreter does not model.
 */
import { matchesGlob } from "node:path";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Program } from "#test/workflows/generator/program.ts";
import { anyStepRan } from "#test/workflows/interpreter/failed-step.ts";
import { keepsPossiblyUndoneWork } from "#test/workflows/interpreter/possibly-undone.ts";
import { applyRetry } from "#test/workflows/interpreter/retry.ts";
import { downloadsOf } from "#test/workflows/interpreter/script.ts";
import { applySkip } from "#test/workflows/interpreter/skip.ts";
import {
  dependenciesOf,
  instanceKey,
  type JobResult,
  type Result,
  rejectedWith,
  required,
  runContexts,
  type StoredRun,
} from "#test/workflows/interpreter/state.ts";
import { runsIf } from "#test/workflows/interpreter/undone.ts";
import { declarationsOf, expandMatrix } from "#test/workflows/interpreter/values.ts";
import { propertiesOf } from "#util/json.ts";
import type { FinishedRun, Request } from "../actions/finished-runs.ts";
import type { JobObjects, StoredObjects } from "../actions/stored-objects.ts";

/** A job, or an instance of a matrix that does not run again as a whole, at the start of the next attempt. */
export interface NextJob {
  readonly id: string;
  readonly job: string;
  readonly fate: "kept" | "skipped" | "reopened";
  readonly matrix?: JobResult["matrix"];
  /** Absent for a new instance. */
  readonly last?: JobResult | undefined;
  readonly objects?: JobObjects | undefined;
  readonly keptSteps?: Result["steps"];
  readonly keepsBatch?: boolean;
  readonly keptCall?: NextAttempt | undefined;
}

export interface NextAttempt {
  readonly old: StoredRun;
  readonly next: StoredRun;
  readonly jobs: readonly NextJob[];
}

/** An artifact of kept work that a reopened job needs, and that has expired or was deleted. */
export interface LostArtifact {
  readonly name: string;
  readonly loss: string;
  readonly consumer: string;
  readonly producer: string;
}

export interface Verdict {
  /** Empty if the action is applied. If several reasons apply, the manual does not specify which one is reported. */
  readonly reasons: readonly string[];
  /** Absent if the interpreter rejects the action. */
  readonly attempt?: NextAttempt;
  readonly lostArtifacts?: readonly LostArtifact[];
}

export function judge(run: FinishedRun, objects: StoredObjects, { retry = {}, skip }: Request): Verdict {
  const { program, stored: old, phase } = run;
  const restarts = (retry.restartSuccessful && retry.nodeFieldSelector) || Object.keys(retry.inputs ?? {}).length > 0;
  if (phase === "Succeeded" && !skip && !restarts) return { reasons: ["NothingToRetry"] };

  const applied = new Set<string>();
  const next = skip ? applySkip(program, old, skip, applied) : applyRetry(program, old, retry, applied);
  if (next === undefined) {
    const reason = required([...applied].find((rule) => rule.startsWith(rejectedWith))).slice(rejectedWith.length);
    return { reasons: [reason, ...hiddenReasons(reason, run, objects, { retry })] };
  }

  const attempt = nextAttempt(old, next, objects);
  const lostArtifacts = lostArtifactsOf(program, attempt, objects);
  const isMissing = lacksRun(attempt) || searchesAdoptedCall(program, attempt);
  const reasons = isMissing ? ["ArtifactMissing"] : lostArtifacts.length > 0 ? ["ArtifactExpired"] : [];
  if (continuesBesideSession(attempt)) reasons.push("CannotContinueJob");

  forgetLostBatches(attempt);
  if (!(skip ?? retry).ignoreCleanup && keepsPossiblyUndoneWork(old, next)) reasons.push("CleanupHasRun");
  return { reasons, attempt, lostArtifacts };
}

/** The interpreter does not know that a Batch was deleted or cancelled. */
function forgetLostBatches({ next, jobs }: NextAttempt): void {
  for (const { job, matrix, keepsBatch, keptCall } of jobs) {
    if (!keepsBatch) next.continuedBatches.delete(instanceKey(job, matrix));
    if (keptCall) forgetLostBatches(keptCall);
  }
}

const continuesBesideSession = ({ jobs }: NextAttempt): boolean =>
  jobs.some(({ keptSteps, keptCall, objects }) =>
    keptCall ? continuesBesideSession(keptCall) : keptSteps && objects?.hasOpenSession,
  );

/** The interpreter stops at the first rejection, so it does not know whether these reasons apply too. */
function hiddenReasons(reason: string, run: FinishedRun, objects: StoredObjects, { retry }: Request): string[] {
  if (reason === "InvalidOutputParameters") return ["CannotSkipJob"];
  if (reason !== "CannotContinueJob") return [];

  const { reasons } = judge(run, objects, { retry: { ...retry, fromFailedStep: false } });
  const hasLoss = [...objects.ofJob.values()].some(({ artifacts }) => artifacts.some(({ loss }) => loss));
  return [...reasons, ...(hasLoss ? ["ArtifactExpired"] : [])];
}

function nextAttempt(old: StoredRun, next: StoredRun, objects: StoredObjects): NextAttempt {
  const current = { ...next, jobs: old.jobs };

  function member(id: string, job: string, last?: JobResult, kept?: JobResult): NextJob {
    const common = { id, job, last, matrix: last?.matrix, objects: last && objects.ofJob.get(last) };
    if (kept) return { ...common, fate: kept === last || kept.ranAtIndex !== undefined ? "kept" : "skipped" };
    if (last === undefined || last.instances) return { ...common, fate: "reopened" };

    const key = instanceKey(job, last.matrix);
    const call = next.continuedCalls.get(key);
    return {
      ...common,
      fate: "reopened",
      keptSteps: anyStepRan(last.steps) ? next.continuedJobs.get(key)?.steps : undefined,
      keepsBatch: next.continuedBatches.has(key) && common.objects?.nextBatchAttempt !== undefined,
      keptCall: call && nextAttempt(call.last, call.next, objects),
    };
  }

  const jobs = Object.entries(old.workflow.jobs).flatMap(([job, spec]) => {
    const last = required(old.jobs.get(job));
    const { instances = [] } = last;
    if (next.jobs.get(job) === last && instances.length > 0)
      return instances.map((instance, index) => member(`${job}.${index}`, job, instance, instance));

    const isPartial = next.partialMatrices.has(job) && (next.startedMatrices.has(job) || runsIf(current, job, []));
    const combinations = isPartial ? expandMatrix(spec, runContexts(current)) : [];
    if (combinations.length === 0) return [member(job, job, last, next.jobs.get(job))];

    return combinations.map((matrix, index) => {
      const key = instanceKey(job, matrix);
      const instance = instances.find((each) => instanceKey(job, each.matrix) === key);
      return { ...member(`${job}.${index}`, job, instance, next.keptInstances.get(key)), matrix };
    });
  });

  const fetch = old.git.job && member("source", "source", old.git.job, next.git.job);
  return { old, next, jobs: fetch ? [fetch, ...jobs] : jobs };
}

/** Returns the jobs in which something changes. */
export const reopenedJobs = ({ old, next }: NextAttempt): [string, JobSpec][] =>
  Object.entries(old.workflow.jobs).filter(([id]) => !next.jobs.has(id));

/** Reports whether a reopened job names an artifact of kept work whose Run is deleted. */
function lacksRun(attempt: NextAttempt): boolean {
  return reopenedJobs(attempt)
    .flatMap(([, spec]) => downloadsOf(spec))
    .some(({ from }) => {
      const [, producer, , name] = from.replace(".instances.*", "").split(".");
      return attempt.jobs
        .filter(({ job, fate }) => job === producer && fate === "kept")
        .some(({ objects }) => objects?.artifacts.some((each) => each.name === name && each.isRunDeleted));
    });
}

/** Reports whether a reopened job uses `actions/download-artifact` after a kept call that was adopted. */
function searchesAdoptedCall(program: Program, attempt: NextAttempt): boolean {
  const adopted = attempt.jobs
    .filter(({ fate, objects }) => fate === "kept" && objects?.status.origin && objects.status.workflowRunName)
    .map(({ job }) => job);
  return reopenedJobs(attempt)
    .flatMap(([id, spec]) => neededDownloads(program, attempt.old, id, spec))
    .some(({ producer, seesCalledRuns }) => seesCalledRuns && adopted.includes(producer));
}

type Artifacts = JobObjects["artifacts"];

interface Download {
  readonly producer: string;
  readonly pattern: string;
  readonly seesCalledRuns: boolean;
}

/** Follows "Expired artifacts". */
function lostArtifactsOf(program: Program, attempt: NextAttempt, objects: StoredObjects): LostArtifact[] {
  const own = reopenedJobs(attempt).flatMap(([consumer, spec]) =>
    neededDownloads(program, attempt.old, consumer, remainingWork(attempt, consumer, spec)).flatMap(
      ({ producer, pattern, seesCalledRuns }) =>
        keptArtifacts(attempt, producer, seesCalledRuns, objects).flatMap(({ name, loss }) =>
          loss && matchesGlob(name, pattern) ? { name, loss, consumer, producer } : [],
        ),
    ),
  );
  const nested = attempt.jobs.flatMap(({ id, job, keptCall }) =>
    (keptCall ? lostArtifactsOf(program, keptCall, objects) : []).map((lost) => ({
      ...lost,
      consumer: `${id}/${lost.consumer}`,
      producer: job,
    })),
  );
  return [...own, ...nested];
}

/** Returns a job with only the steps that can run in the next attempt. */
function remainingWork({ jobs }: NextAttempt, id: string, spec: JobSpec): JobSpec {
  const members = jobs.filter(({ job, fate }) => job === id && fate === "reopened");
  if (spec.steps === undefined || spec.retry !== undefined || members.length === 0) return spec;

  const steps = spec.steps.filter(({ id: step = "" }) =>
    members.some(({ keptSteps }) => keptSteps?.[step] === undefined || keptSteps[step].isInterrupted),
  );
  return { ...spec, steps };
}

function neededDownloads(program: Program, { workflow }: StoredRun, id: string, spec: JobSpec): Download[] {
  const declared = downloadsOf(spec).map(({ from, pattern = "*" }) => {
    const [, producer = "", , name = pattern] = from.replace(".instances.*", "").split(".");
    return { producer, pattern: name.includes("${{") ? "*" : name, seesCalledRuns: false };
  });
  const byAction = patternsOfActions(program, spec).flatMap((pattern) =>
    [id, ...dependenciesOf(workflow, id)].map((producer) => ({ producer, pattern, seesCalledRuns: true })),
  );
  return [...declared, ...byAction];
}

function patternsOfActions(program: Program, { uses = "", steps = [] }: JobSpec): string[] {
  const own = steps
    .filter((step) => step.uses?.startsWith("actions/download-artifact"))
    .map((step) => String(propertiesOf(step.with).name ?? propertiesOf(step.with).pattern ?? "*"))
    .map((pattern) => (pattern.includes("${{") ? "*" : pattern));
  const called = Object.values(program.workflows[uses]?.jobs ?? {});
  return [...own, ...called.flatMap((job) => patternsOfActions(program, job))];
}

/** Returns the artifacts of a job that the next attempt does not produce again. */
function keptArtifacts(
  attempt: NextAttempt,
  producer: string,
  seesCalledRuns: boolean,
  objects: StoredObjects,
): Artifacts {
  const below = ({ called }: JobResult): Artifacts =>
    [...(called?.jobs.values() ?? [])]
      .flatMap((job) => job.instances ?? job)
      .flatMap((job) => [...required(objects.ofJob.get(job)).artifacts, ...below(job)]);

  return attempt.jobs.flatMap(({ job, fate, last, objects: own, keptSteps, keptCall }) => {
    if (job !== producer || last === undefined || own === undefined) return [];
    if (fate === "kept" || keptSteps) return [...own.artifacts, ...(seesCalledRuns ? below(last) : [])];
    if (keptCall === undefined) return [];

    const { workflow } = keptCall.old;
    const returned = Object.entries(declarationsOf(workflow).outputs ?? {}).flatMap(([name, { from = "" }]) => {
      const [, inner = "", , stored] = from.split(".");
      return keptArtifacts(keptCall, inner, false, objects).flatMap((each) =>
        each.name === stored ? { ...each, name } : [],
      );
    });
    const others = seesCalledRuns ? Object.keys(workflow.jobs) : [];
    return [...returned, ...others.flatMap((inner) => keptArtifacts(keptCall, inner, true, objects))];
  });
}

/** Returns the options of `krt workflow retry` that repeat the producers, and the earlier jobs that they need. */
export function repeatOptions({ program, stored: old }: FinishedRun, objects: StoredObjects, verdict: Verdict): string {
  const ids = [...(old.git.job ? ["source"] : []), ...Object.keys(old.workflow.jobs)];
  const producers = new Set(verdict.lostArtifacts?.map(({ producer }) => producer));
  const selector = () => ids.flatMap((id) => (producers.has(id) ? [] : `job!=${id}`)).join();

  for (let known = 0; known < producers.size; ) {
    known = producers.size;
    const retry = { nodeFieldSelector: selector() || "type=Job", restartSuccessful: true };
    // As for a called run, the interpreter then ignores the artifacts that were never produced.
    const next = required(applyRetry(program, old, retry, new Set(), true));
    for (const { producer } of lostArtifactsOf(program, nextAttempt(old, next, objects), objects))
      producers.add(producer);
  }

  const first = [...producers].filter((id) => !dependenciesOf(old.workflow, id).some((need) => producers.has(need)));
  if (first.length === 1) return `--job ${first[0]}`;
  // A longer selector would not fit into the message.
  return selector() && selector().length <= 200
    ? `--restart-successful --node-field-selector '${selector()}'`
    : "--all-jobs";
}
