/**
 * Finds the causes in "Which jobs run" of docs/concepts/failures.md that `--keep` can override.
 *
 * `concurrency`, `fail-fast`, `max-parallel` and a job's `name` are not part of its definition. A job that reads
 * `run.name`, `run.uid`, `run.reason` or `run.message` always counts as changed.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { jsonEqual } from "#util/json.ts";
import { sourceFile } from "../facts.ts";
import type { Program } from "../generator/program.ts";
import { filesOf } from "../source-files.ts";
import { isCacheSave } from "./caches.ts";
import { isUnfinished, type JobResult, neverRan, required, type StoredRun } from "./state.ts";
import { declarationsOf } from "./values.ts";

/** A run, and the definitions that it uses. */
export interface Version {
  readonly program: Program;
  readonly run: StoredRun;
}

export interface JobChanges {
  /** Why the whole job is outdated. */
  readonly causes: readonly string[];
  /** The matrix or an input of it has changed, so its instances must be matched. */
  readonly hasNewMatrix: boolean;
}

const limitKeys = ["timeout", "timeout-minutes", "retry", "resources"];
const notInDefinition = [...limitKeys, "concurrency", "fail-fast", "max-parallel"];

const withoutLimits = (part: unknown): unknown =>
  JSON.parse(JSON.stringify(part, (key, value) => (notInDefinition.includes(key) ? undefined : value)));

/** Returns the Actions and Workflows that a job uses, at every depth. */
function usedBy(program: Program, part: JobSpec | StepSpec): { steps?: StepSpec[]; jobs?: WorkflowSpec["jobs"] }[] {
  const action = program.actions[part.uses ?? ""];
  const called = program.workflows[part.uses ?? ""];
  const steps = "steps" in part ? part.steps : action?.steps;
  const inner = steps ?? Object.values(called?.jobs ?? {});
  return [...[action ?? called ?? []].flat(), ...inner.flatMap((each) => usedBy(program, each))];
}

const getsSource = ({ uses, source }: JobSpec): boolean => uses === undefined && source !== "none";

/** Returns the parts of a definition that are evaluated with the run's inputs, except for the matrix. */
function ownPartsOf({ run: { workflow } }: Version, id: string): unknown {
  const { strategy, ...job } = required(workflow.jobs[id]);
  const env = job.uses === undefined && workflow.env;
  const install = job.uses === undefined && job.source === undefined && workflow.source?.install;
  return withoutLimits({ job, isMatrix: strategy !== undefined, env, install });
}

const usedPartsOf = ({ program, run }: Version, id: string): unknown =>
  withoutLimits(usedBy(program, required(run.workflow.jobs[id])).map(withoutUnusedEnv));

/** A job that calls a Workflow inherits no variables. */
const withoutUnusedEnv = (used: ReturnType<typeof usedBy>[number]): object =>
  used.jobs && Object.values(used.jobs).every(({ uses }) => uses) ? { ...used, env: undefined } : used;

/** Returns the timeouts, retries and resources of a job in which some part has `continue-on-error`. */
function decisiveLimitsOf({ program, run }: Version, id: string): unknown {
  const job = required(run.workflow.jobs[id]);
  const limits: string[] = [];
  let isTolerant = false;
  JSON.stringify([job, usedBy(program, job)], (key, value) => {
    if (key === "steps") return (value as StepSpec[] | undefined)?.filter((step) => !isCacheSave(step));
    if (key === "continue-on-error" && value) isTolerant = true;
    if (limitKeys.includes(key) && value !== undefined) limits.push(JSON.stringify([key, value]));
    return value;
  });
  return isTolerant ? limits.sort() : undefined;
}

function sourceFilesOf({ workflow: { source }, git }: StoredRun): Record<string, string> | undefined {
  if (source?.git === undefined) return source?.path === undefined ? {} : filesOf(source.path);
  return git.commit === undefined ? undefined : { [sourceFile]: git.commit };
}

/** Returns undefined if a run has not fetched its source. */
function changedFiles(old: StoredRun, current: StoredRun): string[] | undefined {
  const [before, after] = [sourceFilesOf(old), sourceFilesOf(current)];
  return before && after && Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path]);
}

/** Whether the record of a job names packages. The simulated store never evicts them. */
function hasUsedPackages({ program, run: { workflow, jobs } }: Version, id: string): boolean {
  const [job, result] = [workflow.jobs[id], jobs.get(id)];
  if (job === undefined || result === undefined) return false;

  const isInstalledByCall = usedBy(program, job).some((used) => (used as Partial<WorkflowSpec>).source?.install);
  const isInstalled = job.uses ? isInstalledByCall : workflow.source?.install && job.source === undefined;
  return Boolean(isInstalled) && (result.instances ?? [result]).some(({ opened }) => opened !== undefined);
}

/** Sources, ConfigMaps and packages are compared on the Runtime of a job that reads them, and gates need no Runtime. */
export function needsComparison(earlier: Version, version: Version): boolean {
  const old = earlier.run;
  const { source, jobs } = version.run.workflow;
  if (Object.keys(jobs).some((id) => readsConfigMap(version, id) || hasUsedPackages(earlier, id))) return true;

  const readers = Object.values(jobs).filter((job) => getsSource(job) && !hasOnlyGates(job));
  return Boolean(changedFiles(old, version.run)?.length) && (source?.git !== undefined || readers.length > 0);
}

const hasOnlyGates = ({ steps }: JobSpec): boolean => steps?.every(({ suspend }) => suspend) ?? false;

/** The generated ConfigMaps never change, so they matter only to a job that has no record. */
const readsConfigMap = (version: Version, id: string): boolean =>
  !hasOnlyGates(required(version.run.workflow.jobs[id])) &&
  JSON.stringify([ownPartsOf(version, id), usedPartsOf(version, id)]).includes("configMapKeyRef");

/** A job has no record if it has timed out, or has failed before it started. A call unites the records of its jobs. */
function lacksRecord(old: Version, { phase, called, workspace, hasBatch, hasTimedOut }: JobResult): boolean {
  if (called === undefined) return hasTimedOut === true || (phase === "Failed" && !workspace && !hasBatch);

  const inner = { ...old, run: called };
  return [...called.jobs].some(
    ([id, result]) =>
      readsConfigMap(inner, id) && (result.instances ?? [result]).some((work) => lacksRecord(inner, work)),
  );
}

function knownChanges(old: StoredRun, current: StoredRun): string[] | undefined {
  const files = changedFiles(old, current);
  return files?.length === 0 || current.plan.hasComparison ? files : undefined;
}

/** Whether a called Workflow fetches a branch whose commit may not be the commit that it had in the earlier run. */
function callsChangedBranch(old: Version, { program, run }: Version, job: JobSpec): boolean {
  const branches = usedBy(program, job).flatMap((used) => (used as Partial<WorkflowSpec>).source?.git ?? []);
  const ref = run.workflow.source?.git?.commitSHA;
  return branches.some(
    ({ commitSHA }) => commitSHA !== ref || commitSHA?.includes("${{") || run.git.commit !== old.run.git.commit,
  );
}

/** An unfinished instance runs anyway, so what it has read does not count for the others. */
const keepableWork = (result: JobResult): JobResult[] =>
  (result.instances?.filter((instance) => !isUnfinished(instance)) ?? [result]).filter(
    ({ phase }) => phase !== "Skipped",
  );

/** Follows "Changed files". */
function usesChangedFile(old: Version, { run }: Version, id: string, result: JobResult): boolean {
  const job = required(run.workflow.jobs[id]);
  const results = keepableWork(result);
  if (!getsSource(job) || hasOnlyGates(job) || results.length === 0) return false;

  const [before = {}, after = {}] = [old.run, run].map(sourceFilesOf);
  const isUsed = (path: string) =>
    !(path in before && path in after) || results.some(({ opened }) => opened?.includes(path) ?? true);
  return knownChanges(old.run, run)?.some(isUsed) ?? true;
}

export function changesOf(old: Version, current: Version, id: string, result: JobResult): JobChanges {
  const job = required(current.run.workflow.jobs[id]);
  const { strategy } = job;
  // An expression in `resources` can fail a job, so it counts although its text is not part of the definition.
  const calledJobs = usedBy(current.program, job).flatMap(({ jobs = {} }) => Object.values(jobs));
  const own = JSON.stringify([ownPartsOf(current, id), job.resources]);
  const used = JSON.stringify([usedPartsOf(current, id), calledJobs.map(({ resources }) => resources)]);
  const matrix = JSON.stringify(strategy?.matrix ?? {});
  const attempts = [current.run.attempt, ...[result, ...(result.instances ?? [])].map(({ runAttempt }) => runAttempt)];

  const inputs = Object.keys(declarationsOf(current.run.workflow).inputs ?? {});
  const changedInputs = inputs.filter((name) => current.run.inputs[name] !== old.run.inputs[name]);
  const readsChangedInput = (text: string) => changedInputs.some((name) => text.includes(`inputs.${name}`));
  const reads = (name: string) => (own + used).includes(name);

  const cases = {
    definition:
      !jsonEqual(ownPartsOf(old, id), ownPartsOf(current, id)) ||
      !jsonEqual(usedPartsOf(old, id), usedPartsOf(current, id)),
    limits: !jsonEqual(decisiveLimitsOf(old, id), decisiveLimitsOf(current, id)),
    "called branch": !neverRan(result) && callsChangedBranch(old, current, job),
    input: readsChangedInput(own),
    "run name": reads("run.name"),
    commit: own.includes("run.commit") && current.run.git.commit !== old.run.git.commit,
    attempt: (reads("run.attempt") || reads("job.attempt")) && attempts.some((attempt) => attempt !== 1),
    "used file": usesChangedFile(old, current, id, result),
    "unrecorded ConfigMap": readsConfigMap(current, id) && keepableWork(result).some((work) => lacksRecord(old, work)),
  };
  return {
    causes: Object.entries(cases).flatMap(([cause, applies]) => (applies ? cause : [])),
    hasNewMatrix:
      readsChangedInput(matrix) ||
      !jsonEqual(withoutLimits(strategy ?? {}), withoutLimits(old.run.workflow.jobs[id]?.strategy ?? {})),
  };
}
