/** Plans a run with `spec.reuse`, and describes the decision for each job. */

import { PlannedJob } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { boundOf } from "#api/schema/kind.ts";
import { type Decision, planRerun } from "#machines/rerun/plan.ts";
import { withoutUndefined } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { listOf } from "../compile/field-error.ts";
import { neverRan, type RerunInstance, type RetrySet } from "../retry/job-work.ts";
import { memberOf } from "../values/values.ts";
import { planItems } from "./kept-items.ts";
import { jobsCleanedBy } from "./left-out-cleanup.ts";
import { type ReusedJob, reuseFacts } from "./reuse-facts.ts";
import type { Change, RunPair } from "./run-pair.ts";
import { isSelected, whyNotUndone } from "./selection.ts";
import { whyInputMayBeRenamed, whyWorkMayBeUndone } from "./unclear-plan.ts";

export interface ReusePlan {
  /** The decisions, in the order of the graph. */
  readonly jobs: PlannedJob[];
  /** The jobs that do not get their whole result from the earlier run. */
  readonly set: RetrySet;
}

export type ReuseResult = ({ readonly ok: true } & ReusePlan) | { readonly ok: false; readonly message: string };

type Decisions = ReadonlyMap<string, Decision<readonly RerunInstance[] | "items">>;

export function planReuse(pair: RunPair, now: number): ReuseResult {
  const facts = reuseFacts(pair, now);
  const decisions = planRerun("Reuse", facts);
  const set: RetrySet = new Map([...decisions].map(([id, { work }]) => [id, work === "items" ? "all" : work]));
  const jobs = facts.map((job) => plannedJob(job, decisions, pair));

  const invalidMatrix = facts.find(({ id, error }) => error !== undefined && set.get(id) !== "all");
  const message =
    whyInputMayBeRenamed(pair) ??
    invalidMatrix?.error ??
    whyRejected(jobs, decisions, pair) ??
    whyWorkMayBeUndone(pair, set);
  return message === undefined ? { ok: true, jobs, set } : { ok: false, message };
}

function plannedJob(job: ReusedJob, decisions: Decisions, pair: RunPair): PlannedJob {
  const { id } = job;
  const { current } = pair;
  const decision = decisions.get(id);
  const changes = withoutUndefined({ changes: listChanges(job.changes) });
  const explain = (text: string) => ({ id, message: clip(text, boundOf(PlannedJob.properties.message)) });
  if (decision === undefined) return { ...explain(whyKept(job, pair)), decision: "Keep", ...changes };
  if (!isSelected(current.plan, current.run.spec, id))
    return { ...explain(whyLeftOut(id, decisions, pair)), decision: "LeaveOut" };

  const { work, reason } = decision;
  if (work === "all") return { ...explain(reason), decision: "Run" };
  if (work === "items") return { id, decision: "Run", ...planItems(id, pair), ...changes };

  const kept = work.filter(({ runs }) => !runs).length;
  const message = `${work.length - kept} of its ${work.length} instances must run, and ${kept} can be kept`;
  return { ...explain(message), decision: "Run", ...(kept > 0 && changes) };
}

function whyLeftOut(id: string, decisions: Decisions, { current }: RunPair): string {
  const job = current.plan.jobs.get(id);
  const before = job === undefined ? [] : jobsCleanedBy(job, current, (other) => decisions.has(other));
  const cause = before.length > 0 ? `it cleans up after ${listOf(before)}` : "it would have to run";
  return `${cause}, but it is not selected`;
}

function whyKept({ id, changes, isAccepted }: ReusedJob, { earlier: { run } }: RunPair): string {
  const status = memberOf(run.status?.jobs, id);
  const result = describeResult(status, status?.origin?.name ?? run.metadata.name);
  return changes.length > 0 && isAccepted ? `${result}; you chose to keep it` : result;
}

function describeResult(status: JobStatus | undefined, run: string): string {
  if (status?.reason === "SkippedByUser") return `a user skipped it in ${run}`;
  if (neverRan(status)) return `it was skipped in ${run}`;
  return status?.phase === "Failed" ? `it failed in ${run}, with continue-on-error` : `it succeeded in ${run}`;
}

const maxChanges = boundOf(PlannedJob.properties.changes);
const maxSubjectLength = boundOf(PlannedJob.properties.changes.items);
const furtherChanges = "other files";

function listChanges(changes: readonly Change[]): string[] | undefined {
  const subjects = new Set(changes.map(({ subject }) => clip(subject, maxSubjectLength)));
  const isIncomplete = subjects.delete(furtherChanges) || subjects.size > maxChanges;
  if (isIncomplete) return [...[...subjects].slice(0, maxChanges - 1), furtherChanges];
  return subjects.size === 0 ? undefined : [...subjects];
}

function whyRejected(jobs: readonly PlannedJob[], decisions: Decisions, { current, earlier }: RunPair) {
  const { spec } = current.run;
  for (const id of spec.reuse?.keep ?? []) {
    const decision = decisions.get(id);
    if (decision?.work === "all")
      return `cannot keep job ${id}, because ${decision.reason}; remove it from the jobs to keep`;
  }

  const notUndone = whyNotUndone(current.plan, spec, (id) => decisions.has(id));
  if (notUndone !== undefined) return `${notUndone}; select that job too`;

  if (decisions.size > 0) return undefined;

  const changes = new Set(jobs.flatMap((job) => job.changes ?? []));
  const despite = changes.size > 0 ? `, despite changes to ${listOf(changes)}` : "";
  return `every job of ${earlier.run.metadata.name} would be kept${despite}; to run a job anyway, name it in --rerun (spec.reuse.rerun)`;
}
