/** Finds what has changed for one job since an earlier run. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { type ExecRecord, recordedExecs } from "#api/workflows/exec-records.ts";
import { outdatedJobs } from "#api/workflows/reuse.ts";
import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import { jsonEqual, propertiesOf } from "#util/json.ts";
import { matrixUsesInputs, usesInputs, usesRunValue, usesStrategy } from "../inputs/input-use.ts";
import type { InputValue } from "../inputs/inputs.ts";
import { withSortedKeys } from "../matrix/order.ts";
import type { JobPlan, WorkflowPlan } from "../plan.ts";
import { neverRan } from "../retry/job-work.ts";
import { calledPlans, withCalledJobs } from "../templates/called-plans.ts";
import { instanceStatuses, memberOf } from "../values/values.ts";
import { callSharesSource } from "./compare-job.ts";
import { readChanges } from "./read-changes.ts";
import type { Change, RunPair } from "./run-pair.ts";
import { decisiveLimits, type WrittenJob, writtenJob, writtenMatrix, writtenWorkflows } from "./written-job.ts";

/** Returns the changes since the job ran, including those that the earlier run has accepted. */
export function changesOf(job: JobPlan, pair: RunPair): Change[] {
  const { current, earlier } = pair;
  const { status } = earlier.run;
  const written = writtenJob(current.definition, job.id);
  const accepted = outdatedJobs(status).find(({ id }) => id === job.id)?.changes ?? [];
  // Files cannot affect a job that its condition has skipped.
  const hasRun = !neverRan(memberOf(status?.jobs, job.id));

  return [
    ...definitionChanges(job, written, pair),
    ...changedInputs(pair)
      .filter((name) => usesInputs({ env: current.plan.env }, job, new Set([name])))
      .map((name) => changed(`input ${name}`)),
    ...changedRunValues(job, pair)
      .filter((name) => readsRunValue(current.plan, job, name, callSharesSource(job.id, pair)))
      .map((name) => ({ subject: `run.${name}`, message: `it reads run.${name}, which differs between the runs` })),
    ...(hasRun ? [...calledChanges(job, pair), ...readChanges(job, pair), ...manualEdits(job, pair)] : []),
    ...accepted.map((subject) => ({ subject })),
  ];
}

/** Whether a job can have other instances than before. */
export function hasEditedMatrix(job: JobPlan, pair: RunPair): boolean {
  const [before, after] = [pair.earlier, pair.current].map(({ definition }) => writtenMatrix(definition, job.id));
  // On the local cluster, a run that started before 0.7.0 had its instances in the order of the file.
  const { matrix } = propertiesOf(before);
  const hadOtherOrder =
    rulesVersionOf(pair.earlier.run) === 1 && JSON.stringify(matrix) !== JSON.stringify(withSortedKeys(matrix));
  return hadOtherOrder || !jsonEqual(before, after) || matrixUsesInputs(job, new Set(changedInputs(pair)));
}

const changed = (subject: string): Change => ({ subject, message: `${subject} has changed` });

function definitionChanges(job: JobPlan, after: WrittenJob, { current, earlier }: RunPair): Change[] {
  const before = writtenJob(earlier.definition, job.id);
  const called = [...calledPlans([job]).keys()];
  const withSources = !callSharesSource(job.id, { current, earlier });
  const ifDifferent = (subject: string, old: unknown, next: unknown) =>
    jsonEqual(old, next) ? [] : [changed(subject)];

  const edits = [
    ...ifDifferent("its definition", before.job, after.job),
    ...ifDifferent("the workflow's env, defaults or install", before.inherited, after.inherited),
    ...ifDifferent(
      "the Workflow that it calls",
      writtenWorkflows(earlier.definition, called, { withSources }),
      writtenWorkflows(current.definition, called, { withSources }),
    ),
  ];
  if (edits.length > 0) return edits;

  const earlierLimits = limitsReadBy(earlier.plan.jobs.get(job.id) ?? job);
  return [
    ...ifDifferent("strategy.max-parallel or strategy.fail-fast", earlierLimits, limitsReadBy(job)),
    ...ifDifferent(
      "a limit of work with continue-on-error",
      decisiveLimits(earlier.definition, job.id, called),
      decisiveLimits(current.definition, job.id, called),
    ),
  ];
}

/** The limits of a matrix affect a result only if an expression reads them. */
const limitsReadBy = (job: JobPlan): unknown[] =>
  withCalledJobs(job)
    .filter((each) => usesStrategy(each, ["fail-fast", "max-parallel"]))
    .map(({ strategy }) => [strategy?.failFast, strategy?.maxParallel]);

/** An artifact that was uploaded again has a new reference, but the same digest. */
const contentOf = (value: InputValue | undefined): unknown => (typeof value === "object" ? value.digest : value);

function changedInputs({ current, earlier }: RunPair): string[] {
  const names = Object.keys({ ...earlier.inputs, ...current.inputs });
  return names.filter(
    (name) => contentOf(memberOf(earlier.inputs, name)) !== contentOf(memberOf(current.inputs, name)),
  );
}

function changedRunValues({ id }: JobPlan, { current, earlier }: RunPair): string[] {
  const { jobs, commit } = earlier.run.status ?? {};
  const attemptOf = (status: JobStatus | undefined) => status?.opened?.runAttempt ?? 1;
  const attempts = [memberOf(jobs, id), ...instanceStatuses(jobs, id)].map(attemptOf);
  // After a Retry, equal run attempts do not imply equal job attempts, and an adopted job counts as a first attempt.
  const hasOtherAttempt = [...attempts, current.run.status?.attempt ?? 1].some((attempt) => attempt > 1);
  const hasOtherCommit = commit !== current.run.status?.commit;
  return [
    "name",
    "uid",
    "reason",
    "message",
    ...(hasOtherAttempt ? ["attempt"] : []),
    ...(hasOtherCommit ? ["commit"] : []),
  ];
}

function readsRunValue(plan: WorkflowPlan, job: JobPlan, name: string, sharesSource: boolean): boolean {
  const isReadIn = (called: WorkflowPlan) => called.jobs.values().some((each) => usesRunValue(called, each, name));
  // A called run has its own reason to fail, and its own commit unless it has the same source.
  const reachesCalledRuns = ["name", "uid", "attempt", ...(sharesSource ? ["commit"] : [])].includes(name);
  return usesRunValue(plan, job, name) || (reachesCalledRuns && calledPlans([job]).values().some(isReadIn));
}

/** Only a called run resolves its Git ref, unless the top-level run has the same source. */
function calledChanges(job: JobPlan, pair: RunPair): Change[] {
  const { current, earlier } = pair;
  const isCompared = callSharesSource(job.id, pair);
  const isUnchanged = ({ github, source: { fetch } = {} }: WorkflowPlan): boolean => {
    if (github !== undefined) return false;
    if (isCompared || fetch === undefined || /^[0-9a-f]{40,64}$/.test(fetch.ref.text)) return true;

    const isShared = [current, earlier].every(({ plan }) => jsonEqual(plan.source?.fetch?.git, fetch.git));
    return isShared && fetch.ref.expressions.length === 0 && current.run.status?.commit === earlier.run.status?.commit;
  };

  if (calledPlans([job]).values().every(isUnchanged)) return [];

  const subject = "the repository of the Workflow that it calls";
  return [{ subject, message: `${subject} may have changed` }];
}

/** A Retry from the failed step continues with the files that a command may have edited in the job's workspace. */
function manualEdits({ id }: JobPlan, { earlier: { run } }: RunPair): Change[] {
  const isEdited = ({ job }: ExecRecord) =>
    job.split(".")[0] === id && memberOf(run.status?.jobs, job)?.opened?.filesOf !== undefined;
  return recordedExecs(run).some(isEdited) ? [{ subject: "its workspace by krt workflow exec" }] : [];
}
