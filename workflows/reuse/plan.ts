/** Plans a run with `spec.reuse`. It adopts what a Retry of the earlier run would keep, unless that has changed. */

import { PlannedJob } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { boundOf } from "#api/schema/kind.ts";
import { withoutUndefined } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { listOf } from "../compile/field-error.ts";
import { gateDeciders } from "../gates/switches.ts";
import { hasGate, type JobPlan, type WorkflowPlan } from "../plan.ts";
import { hasApprovers, hasWorkLeft, neverRan, type Rerun, type RetrySet, retrySet } from "../retry/retry-set.ts";
import { mayUndoAnything, neededAgain } from "../retry/undone-jobs.ts";
import { memberOf, runValues } from "../values/values.ts";
import { changesOf, hasEditedMatrix } from "./job-changes.ts";
import { planItems } from "./kept-items.ts";
import { jobsCleanedBy } from "./left-out-cleanup.ts";
import { obstacleAfter, obstacleOf } from "./obstacles.ts";
import type { Change, RunPair } from "./run-pair.ts";
import { isSelected, whyNotUndone, writtenJobs } from "./selection.ts";
import { whyTextIsUnchecked } from "./untrusted-text.ts";

export interface ReusePlan {
  /** The decisions, in the order of the graph. */
  readonly jobs: PlannedJob[];
  /** The jobs that do not get their whole result from the earlier run. */
  readonly set: RetrySet;
}

export type ReuseResult = ({ readonly ok: true } & ReusePlan) | { readonly ok: false; readonly message: string };

interface Planning extends RunPair {
  /** The written jobs. The Git source is left out, because its changes are judged file by file. */
  readonly plan: WorkflowPlan;
  readonly changes: ReadonlyMap<string, readonly Change[]>;
  /** The jobs whose results decide a gate, each with a job that reads the result. */
  readonly deciders: ReadonlyMap<string, string>;
  /** Why a job runs in full, apart from the jobs that it needs. */
  readonly causes: ReadonlyMap<string, string>;
}

export function planReuse(pair: RunPair, now: number): ReuseResult {
  const jobs = writtenJobs(pair.current.plan);
  const order = jobs.map(({ id }) => id);
  const plan = { ...pair.current.plan, source: undefined, order, jobs: new Map(jobs.map((job) => [job.id, job])) };
  const deciders = gateDeciders(pair.current.definition.spec, pair.current.definition.templates);

  const changes = new Map(jobs.map((job) => [job.id, changesOf(job, pair)]));

  const planning = { ...pair, plan, changes, deciders, causes: new Map() };
  return complete({
    ...planning,
    causes: causesBy(jobs, (job) => obstacleOf(job, pair, now) ?? whyChanged(job, planning)),
  });
}

function causesBy(jobs: readonly JobPlan[], causeOf: (job: JobPlan) => string | undefined): Map<string, string> {
  return new Map(
    jobs.flatMap((job) => {
      const cause = causeOf(job);
      return cause === undefined ? [] : [[job.id, cause] as const];
    }),
  );
}

/** Returns why a job runs because of its changes. `keep` accepts them, unless that would disable a protection. */
function whyChanged(job: JobPlan, planning: Planning): string | undefined {
  const changes = planning.changes.get(job.id) ?? [];
  if (changes.length === 0) return undefined;

  // A gate that is skipped shows nobody the warning about a kept result.
  const reader = planning.deciders.get(job.id);
  if (reader !== undefined)
    return `${changes[0]?.subject} has changed, and job ${reader} decides from its result whether an approval is needed`;

  const isAccepted = planning.current.run.spec.reuse?.keep?.includes(job.id);
  const outdated = whyOutdated(job, changes, planning.plan);
  const cause = outdated && isAccepted ? whySkipIsUnsafe(job, outdated, planning) : outdated;
  return cause ?? whyTextIsUnchecked(job, planning);
}

/** A job that stays skipped also keeps its own gate, and the gates after it, from asking. */
function whySkipIsUnsafe({ id }: JobPlan, outdated: string, { plan, earlier }: Planning): string | undefined {
  if (!neverRan(memberOf(earlier.run.status?.jobs, id))) return undefined;

  const gated = plan.jobs.values().find((job) => hasGate(job) && (job.id === id || job.ancestors.includes(id)));
  return gated && `${outdated}, and job ${gated.id} may now need an approval`;
}

const approvalAfter = ({ id }: JobPlan, plan: WorkflowPlan): JobPlan | undefined =>
  plan.jobs.values().find((job) => job.ancestors.includes(id) && hasApprovers(job));

function whyOutdated(job: JobPlan, changes: readonly Change[], plan: WorkflowPlan): string | undefined {
  // Old tests must not vouch for new code.
  const approval = approvalAfter(job, plan);
  const beforeApproval =
    approval && `${changes[0]?.subject} has changed, and the approvers of job ${approval.id} rely on it`;
  return changes.find(({ message }) => message)?.message ?? beforeApproval;
}

/** Adds dependents, cleanup jobs and undone jobs, which can give further jobs a cause. */
function complete(planning: Planning): ReuseResult {
  const { plan, causes } = planning;
  const jobs = [...plan.jobs.values()];
  const chosen = retrySet(plan, validResults(planning), {
    restartSuccessful: false,
    changed: new Set(),
    editedMatrices: new Set(jobs.filter((job) => hasEditedMatrix(job, planning)).map(({ id }) => id)),
    values: valuesOf(planning),
  });
  if (!chosen.ok) return chosen;

  const { set } = chosen;
  const added = causesBy(
    jobs.filter(({ id }) => !causes.has(id)),
    (job) => (job.needs.some((need) => set.has(need)) ? undefined : obstacleAfter(job, set, planning)),
  );
  if (added.size > 0) return complete({ ...planning, causes: new Map([...causes, ...added]) });

  const decisions = jobs.map((job) => decide(job, set, planning));
  const message = whyRejected(decisions, set, planning);
  return message === undefined ? { ok: true, jobs: decisions, set } : { ok: false, message };
}

const valuesOf = ({ current }: RunPair) => runValues(current.run, current.inputs);

/** Returns the jobs of the earlier run, without those that have a cause to run. A Retry would start a missing job. */
function validResults({ earlier, plan, causes }: Planning): Record<string, JobStatus> {
  const isValid = ([key]: [string, JobStatus]) => {
    const [id = key] = key.split(".");
    return plan.jobs.has(id) && !causes.has(id);
  };

  return Object.fromEntries(Object.entries(earlier.run.status?.jobs ?? {}).filter(isValid));
}

function decide(job: JobPlan, set: RetrySet, planning: Planning): PlannedJob {
  const { id } = job;
  const rerun = set.get(id);
  if (rerun !== undefined && !isSelected(planning.plan, planning.current.run.spec, id))
    return { id, decision: "LeaveOut", message: whyLeftOut(job, set, planning) };

  const items = planItems(job, set, planning);
  if (items !== undefined)
    return { id, decision: "Run", ...items, ...withoutUndefined({ changes: listChanges(planning.changes.get(id)) }) };

  const keepsResult = rerun !== "all" && (rerun?.some(({ runs }) => !runs) ?? true);
  const message = rerun === undefined ? whyKept(job, set, planning) : whyRuns(job, rerun, set, planning);
  return {
    id,
    decision: rerun === undefined ? "Keep" : "Run",
    message: clip(message, boundOf(PlannedJob.properties.message)),
    ...withoutUndefined({ changes: keepsResult ? listChanges(planning.changes.get(id)) : undefined }),
  };
}

function whyLeftOut(job: JobPlan, set: RetrySet, { current }: Planning): string {
  const before = jobsCleanedBy(job, current, (id) => set.has(id));
  const cause = before.length > 0 ? `it cleans up after ${listOf(before)}` : "it would have to run";
  return clip(`${cause}, but it is not selected`, boundOf(PlannedJob.properties.message));
}

function whyRuns(job: JobPlan, rerun: Rerun, set: RetrySet, { earlier, causes }: Planning): string {
  if (rerun !== "all") {
    const kept = rerun.filter(({ runs }) => !runs).length;
    return `${rerun.length - kept} of its ${rerun.length} instances must run, and ${kept} can be kept`;
  }

  const need = job.needs.find((id) => set.has(id));
  const status = memberOf(earlier.run.status?.jobs, job.id);
  const cause = causes.get(job.id) ?? (need && `it needs job ${need}, which runs`);
  if (cause !== undefined) return cause;
  if (neverRan(status) || hasWorkLeft(status)) return `it has no result in ${earlier.run.metadata.name}`;
  return job.if?.asksStatus ? "it is a cleanup job" : "its matrix has changed";
}

function whyKept(job: JobPlan, set: RetrySet, planning: Planning): string {
  const { current, earlier, changes } = planning;
  const status = memberOf(earlier.run.status?.jobs, job.id);
  const origin = status?.origin?.name ?? earlier.run.metadata.name;
  const cleanup = possibleCleanup(job, set, planning);
  const isChosen = changes.get(job.id)?.length && current.run.spec.reuse?.keep?.includes(job.id);

  return [
    describeResult(status, origin),
    ...(isChosen ? ["you chose to keep it"] : []),
    ...(cleanup ? [`job ${cleanup.id} may have undone its work (set undoes on that job to repeat such work)`] : []),
  ].join("; ");
}

function describeResult(status: JobStatus | undefined, run: string): string {
  if (status?.reason === "SkippedByUser") return `a user skipped it in ${run}`;
  if (neverRan(status)) return `it was skipped in ${run}`;
  return status?.phase === "Failed" ? `it failed in ${run}, with continue-on-error` : `it succeeded in ${run}`;
}

/** Returns a job without `undoes` that has cleaned up after a job whose work is needed again. */
function possibleCleanup({ id }: JobPlan, set: RetrySet, planning: Planning): JobPlan | undefined {
  const { plan, earlier } = planning;
  const context = { plan, jobs: earlier.run.status?.jobs ?? {}, values: valuesOf(planning), set };
  return plan.jobs
    .values()
    .find((job) => mayUndoAnything(job) && set.has(job.id) && neededAgain(job, context).includes(id));
}

const maxChanges = boundOf(PlannedJob.properties.changes);
const maxSubjectLength = boundOf(PlannedJob.properties.changes.items);
const furtherChanges = "other files";

function listChanges(changes: readonly Change[] = []): string[] | undefined {
  const subjects = new Set(changes.map(({ subject }) => clip(subject, maxSubjectLength)));
  const isIncomplete = subjects.delete(furtherChanges) || subjects.size > maxChanges;
  if (isIncomplete) return [...[...subjects].slice(0, maxChanges - 1), furtherChanges];
  return subjects.size === 0 ? undefined : [...subjects];
}

function whyRejected(decisions: readonly PlannedJob[], set: RetrySet, planning: Planning): string | undefined {
  const { current, earlier, plan } = planning;
  const { spec } = current.run;

  const keepsItems = (id: string) => decisions.some((decision) => decision.id === id && decision.keptItems);
  const unkept = spec.reuse?.keep?.find((id) => set.get(id) === "all" && !keepsItems(id));
  const job = plan.jobs.get(unkept ?? "");
  if (job !== undefined)
    return `cannot keep job ${job.id}, because ${whyRuns(job, "all", set, planning)}; remove it from the jobs to keep`;

  const notUndone = whyNotUndone(plan, spec, (id) => set.has(id));
  if (notUndone !== undefined) return `${notUndone}; select that job too`;

  if (set.size > 0) return undefined;

  const changes = new Set(decisions.flatMap((decision) => decision.changes ?? []));
  const despite = changes.size > 0 ? `, despite changes to ${listOf(changes)}` : "";
  return `every job of ${earlier.run.metadata.name} would be kept${despite}; to run a job anyway, name it in --rerun (spec.reuse.rerun)`;
}
