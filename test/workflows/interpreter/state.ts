import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Program } from "../generator/program.ts";
import type { Attempt } from "../scenario.ts";
import { type Contexts, holds, type Status, type Strings } from "./expressions.ts";

import type { Predicate, Timeline } from "./timeline.ts";

export type Phase = "Succeeded" | "Failed" | "Cancelled" | "Skipped";

export interface Result {
  readonly phase: Phase;
  readonly outputs?: Strings;
  /** `continue-on-error` applies, or a user has skipped the job. */
  readonly isTolerated?: boolean;
  /** Some of the work was rejected or replaced, so `retry` does not apply. */
  readonly isFinal?: boolean;
  /** The exit code or reason of a failure. A called Workflow has one for each failed job. */
  readonly causes?: readonly Cause[] | undefined;
  /** The job or step was skipped by a Stop, a timeout or fail-fast, and not on purpose. */
  readonly isInterrupted?: boolean;
  /** The steps of a job or an Action. */
  readonly steps?: Readonly<Record<string, Result>>;
  /** The job or Action was stopped or timed out. */
  readonly hasEndedEarly?: boolean;
}

type Cause = number | "Timeout" | "Other";

/** Reports whether `reasons` and `exitCodes` allow a retry. */
export function retryApplies(
  { reasons, exitCodes }: Partial<JobSpec["retry"]> = {},
  causes: readonly Cause[] = ["Other"],
): boolean {
  const listed: unknown[] = [...(reasons ?? []), ...(exitCodes ?? [])];
  const isListed = (cause: Cause) =>
    listed.includes(cause) || (typeof cause === "number" && listed.includes("ExitNonZero"));
  return listed.length === 0 || causes.every(isListed);
}

/** The result of a job or a matrix instance. */
export interface JobResult extends Result {
  /** The job's condition was true only because the run was stopping. */
  readonly ranForStop?: boolean;
  /** The execution that stored each artifact, by the artifact's name. */
  readonly artifacts?: Strings;
  readonly workspace?: Workspace;
  /** The last attempt of the job's child run. */
  readonly called?: StoredRun | undefined;
  /** The results of the job's child run no longer exist. */
  readonly hasLostChild?: boolean;
  /** `fail-fast` cancelled or skipped the instance. */
  readonly isFailFastVictim?: boolean;
  readonly matrix?: Contexts;
  /** The index under which a kept instance ran. */
  readonly ranAtIndex?: number;
  readonly isEmptyMatrix?: boolean;
  readonly instances?: readonly JobResult[];
  /** A concurrency group replaced the job, an instance or the called work, before any other request to stop. */
  readonly isSuperseded?: boolean;
  readonly hasBatch?: boolean;
  /** The files of the source that the job has opened. Undefined if there is no record. */
  readonly opened?: readonly string[] | undefined;
  /** Such a job has no record of what it has read. */
  readonly hasTimedOut?: boolean;
  /** The attempt of the run in which the job got its result. */
  readonly runAttempt?: number;
  /** The number of the run in which an adopted job ran. */
  readonly origin?: number;
  /** Something has changed since the adopted result was computed. */
  readonly hasWarning?: boolean;
  /** `onlyJobs` did not select the job. */
  readonly isLeftOut?: boolean;
}

export const leftOut: JobResult = { phase: "Skipped", isLeftOut: true };

/** How far a run with `spec.reuse` has come. All attempts of the run share this object. */
interface PlanState {
  hasComparison?: boolean;
  decisions?: Readonly<Record<string, string>>;
  isConfirmed?: boolean;
}

/** What one attempt of a run shares with the runs that it calls. */
export interface Environment {
  /** The commit of each ref that the top-level run has fetched, in any attempt. */
  readonly commits: Map<string, string>;
  /** The highest attempt of any top-level run so far, which determines the commits of the simulated repository. */
  readonly highestAttempt: number;
  readonly arePodsReplaced: Predicate;
  readonly program: Program;
  readonly time: Timeline;
  readonly answers: Attempt["answers"];
  readonly groups: Map<string, Member[]>;
  /** One entry for each start of a script or a Batch. */
  readonly executions: string[];
  /** The rules of the manual that have applied. */
  readonly applied: Set<string>;
}

export interface Gate {
  readonly spec: NonNullable<StepSpec["suspend"]>;
  isResumed: boolean;
}

/** One attempt of a WorkflowRun. */
export interface RunState extends Environment {
  readonly workflow: WorkflowSpec;
  readonly scheduledTime: string;
  readonly inputs: Contexts;
  readonly attempt: number;
  /** A Retry has changed an input of the top-level run. */
  readonly hasChangedInputs: boolean;
  /** The jobs that have finished, or that a Retry has kept. */
  readonly jobs: Map<string, JobResult>;
  /** The instances that a Retry has kept of the matrices that run again, by {@link instanceKey}. */
  readonly keptInstances: ReadonlyMap<string, JobResult>;
  /** The matrices in which a Skip has skipped an instance. They continue without evaluating their condition. */
  readonly startedMatrices: Set<string>;
  /** The instances whose Batch a Retry continues, by {@link instanceKey}. */
  readonly continuedBatches: Set<string>;
  /** What the jobs and instances that continue from their failed step have kept, by {@link instanceKey}. */
  readonly continuedJobs: Map<string, KeptWork>;
  /** The child runs that a Retry continues, by {@link instanceKey}. */
  readonly continuedCalls: Map<string, ContinuedCall>;
  /** The highest attempt number of each job and its instances. A Retry continues from there. */
  readonly attempts: Map<string, number>;
  /** For each instance that has begun, by {@link instanceKey}: whether it has at most its cleanup steps left. */
  readonly isWindingDown: Map<string, Predicate>;
  readonly git: GitState;
  readonly waitingGates: Set<Gate>;
  readonly slots: { free: number };
  readonly isSuspended: Predicate;
  /** True after a Stop, a Terminate or the timeout. */
  readonly isStopping: Predicate;
  readonly isTerminated: Predicate;
  readonly hasTimedOut: Predicate;
}

/** The result of the job `source`. */
interface GitState {
  job?: JobResult;
  commit?: string;
  /** The commit that a stopped job had already fetched, if a Retry continues that job. */
  keptCommit?: string | undefined;
}

/** A run or a job in a concurrency group. */
export interface Member {
  isReplaced: boolean;
  readonly hasTurn: Predicate;
  leave(): void;
}

/** The files of one attempt of a job. */
export interface Workspace {
  /** The contents of `$KRUNTIME_ENV`. */
  readonly variables: Strings;
  readonly artifacts: Strings;
  /** The contents of the files in the working directory, by path. */
  readonly files: Strings;
  readonly packages: readonly string[];
  /** The files that scripts have opened. Undefined until a script has started. */
  opened?: readonly string[];
  isPodStarting: boolean;
  /** Whether the job is on a Pod that has replaced the original Pods. */
  hasNewPod?: boolean;
}

interface ContinuedCall {
  readonly last: StoredRun;
  readonly next: StoredRun;
}

export type KeptWork = Required<Pick<JobResult, "steps" | "workspace" | "artifacts">>;

/** What a step inherits from its job or Action. */
export interface StepScope {
  readonly run: RunState;
  readonly workspace: Workspace;
  readonly attempt: number;
  readonly contexts: Contexts;
  readonly env: Strings;
  /** The names that a step's `env` sets, which `$KRUNTIME_ENV` does not override. */
  readonly stepEnv: readonly string[];
  /** Artifacts that the next script receives. */
  readonly downloads: string[];
  /** The jobs whose work this job reverses. */
  readonly undoes?: readonly string[];
  /** Returns `job.status` for the steps of an Action. */
  readonly jobStatus?: () => string;
  readonly isCancelled: Predicate;
  readonly hasTimedOut: Predicate;
  /** Not even cleanup can continue. */
  readonly isAborted: Predicate;
  /** Gives the job around an Action more time for its cleanup. */
  readonly extendCleanup?: (ms: number) => void;
}

/** Identifies a job, or an instance by its values, across Retries. */
export const instanceKey = (id: string, matrix: Contexts = {}): string => `${id} ${Object.entries(matrix).sort()}`;

export const canStartWork =
  (run: RunState): Predicate =>
  () =>
    !run.isSuspended() || run.isStopping();

const outcomes = { Succeeded: "success", Failed: "failure", Cancelled: "cancelled", Skipped: "skipped" } as const;

export const conclusionOf = ({ phase, isTolerated }: Result) =>
  phase !== "Cancelled" && isTolerated ? "success" : outcomes[phase];

function resultValues(result: JobResult): Contexts {
  const { outputs, matrix, phase } = result;
  const conclusion = conclusionOf(result);
  return { outputs, matrix, outcome: outcomes[phase], conclusion, result: conclusion };
}

/** Returns the `steps`, `needs` or `jobs` context. */
export function resultsContext(results: Iterable<readonly [string, JobResult]>): Contexts {
  const entries = [...results].map(([id, result]) => {
    const { instances = [result] } = result;
    const hasAllOutputs = !result.isEmptyMatrix && instances.every((instance) => instance.phase === "Succeeded");
    return [id, { ...resultValues(result), hasAllOutputs, instances: result.instances?.map(resultValues) ?? [] }];
  });
  return Object.fromEntries(entries);
}

export function runContexts({
  inputs,
  attempt,
  jobs,
  scheduledTime,
  git,
}: Pick<RunState, "git" | "scheduledTime" | "inputs" | "attempt" | "jobs">): Contexts {
  const needs = resultsContext(jobs);
  return {
    inputs,
    run: { attempt, commit: git.commit, "scheduled-date": scheduledTime.split("T")[0] },
    needs,
    jobs: needs,
  };
}

/** Reports whether a result keeps the run from succeeding. */
export const isUnfinished = (job: JobResult): boolean =>
  job.isInterrupted || ["failure", "cancelled"].includes(conclusionOf(job));

export const neverRan = (result: JobResult): boolean => conclusionOf(result) === "skipped";

export const needsOf = (job: JobSpec | undefined): string[] => [job?.needs ?? []].flat().map(String);

/** Returns the direct and indirect dependencies of a job. */
export const dependenciesOf = (workflow: WorkflowSpec, id: string): string[] =>
  needsOf(workflow.jobs[id]).flatMap((need) => [need, ...dependenciesOf(workflow, need)]);

export function required<T>(value: T | undefined): T {
  if (value === undefined) throw new Error("the program refers to something that it does not define");
  return value;
}

export const rejectedWith = "WorkflowAction: is rejected with ";

/** Records why a Retry or a Skip is rejected. */
export function reject(applied: Set<string>, reason: string): undefined {
  applied.add(rejectedWith + reason);
}

/** Returns the state of a run before its first attempt. */
export const newRunState = (workflow: WorkflowSpec, inputs: Contexts, scheduledTime = "") => ({
  scheduledTime,
  workflow,
  inputs,
  attempt: 1,
  hasChangedInputs: false,
  git: {} as GitState,
  plan: {} as PlanState,
  jobs: new Map<string, JobResult>(),
  /** The results of the earlier attempts. A kept result is the same object in each. */
  history: [] as ReadonlyMap<string, JobResult>[],
  keptInstances: new Map<string, JobResult>(),
  startedMatrices: new Set<string>(),
  /** The reopened matrices that do not run again as a whole. */
  partialMatrices: new Set<string>(),
  continuedBatches: new Set<string>(),
  continuedJobs: new Map<string, KeptWork>(),
  continuedCalls: new Map<string, ContinuedCall>(),
  attempts: new Map<string, number>(),
  isWindingDown: new Map<string, Predicate>(),
  waitingGates: new Set<Gate>(),
  slots: { free: Infinity },
});

export type StoredRun = ReturnType<typeof newRunState>;

export const wasReplaced = ({ phase, isSuperseded }: JobResult): boolean => phase === "Cancelled" && !!isSuperseded;

type Results = Pick<RunState, "workflow" | "git" | "scheduledTime" | "inputs" | "attempt" | "jobs">;

export const followsReplacedJob = ({ workflow, jobs }: Results, id: string): boolean =>
  dependenciesOf(workflow, id).some((need) => wasReplaced(required(jobs.get(need))));

/** Evaluates a job's `if` in a run that is not stopping. After a replaced job, it must also be true for a Stop. */
export const isDue = (run: Results, id: string): boolean =>
  [false, followsReplacedJob(run, id)].every((isCancelled) =>
    holds(run.workflow.jobs[id]?.if, runContexts(run), jobStatus(run, id, isCancelled)),
  );

/** Returns the status functions for a job's `if`. */
export function jobStatus(
  { workflow, jobs }: Pick<RunState, "workflow" | "jobs">,
  id: string,
  cancelled: boolean,
): Status {
  const needs = dependenciesOf(workflow, id);
  const results = needs.map((need) => conclusionOf(required(jobs.get(need))));
  return {
    success: !cancelled && results.every((result) => result === "success"),
    failure: results.includes("failure"),
    cancelled,
  };
}
