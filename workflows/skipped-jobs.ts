/**
 * Finds jobs that are skipped although all jobs in their `needs` have succeeded. As on GitHub, `success()` also requires the
 * indirect dependencies, so a skipped job skips everything after a job that runs regardless. The run then succeeds without that work.
 */
import type { Expr } from "@actions/expressions";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { invalid } from "#api/validation/rule.ts";
import { toData } from "./expressions/data.ts";
import { parseCondition, requirementsOf, type Situation, truthIn } from "./expressions/partial.ts";
import { asksStatus } from "./expressions/usage.ts";
import { type FieldError, under } from "./field-error.ts";
import { ancestorsOf, buildGraph } from "./graph.ts";
import { plainJobs } from "./plain/jobs.ts";

interface Job {
  readonly id: string;
  readonly needs: readonly string[];
  readonly ancestors: readonly string[];
  readonly hasCondition: boolean;
  readonly condition: Expr;
  readonly hasStatusFunction: boolean;
}

const maxWarnings = 10;

/** The limit for the number of conditions times their total length, which limits the time of an admission request. */
const maxCost = 500_000;

export function skippedJobWarnings({ jobs: written, github }: Pick<WorkflowSpec, "jobs" | "github">): FieldError[] {
  // A GitHub workflow skips the same jobs on GitHub.
  if (github !== undefined) return [];
  const conditions = Object.values(written).flatMap((job) => (job.if === undefined ? [] : String(job.if)));
  if (conditions.length < 2 || conditions.length * conditions.join("").length > maxCost) return [];
  const jobs = orderedJobs(written);
  const warnings = new Map<string, FieldError>();
  for (const optional of jobs) {
    for (const job of surprisedBy(optional, jobs)) {
      if (!warnings.has(job.id)) warnings.set(job.id, warning(job, optional));
    }
  }
  return [...warnings.values()].slice(0, maxWarnings);
}

function orderedJobs(written: WorkflowSpec["jobs"]): Job[] {
  const jobs = plainJobs({ jobs: written });
  const { graph } = buildGraph(jobs, "");
  return graph.order.flatMap((id) => {
    const condition = parseCondition(jobs[id]?.if);
    // The compiler reports an invalid condition.
    if (condition === undefined) return [];
    return {
      id,
      needs: graph.needs.get(id) ?? [],
      ancestors: ancestorsOf(id, graph),
      hasCondition: jobs[id]?.if !== undefined,
      condition,
      hasStatusFunction: asksStatus(condition),
    };
  });
}

/** Assumes that the condition of `optional` is false and nothing fails. Returns the jobs that only `success()` then skips. */
function surprisedBy(optional: Job, jobs: readonly Job[]): Job[] {
  const skipped = new Set<string>();
  const ownTruth = truthIn(situationOf(skipped, true), optional.condition);
  if (ownTruth === true) return [];
  skipped.add(optional.id.toLowerCase());

  function mayRun({ condition, hasStatusFunction }: Job, success: boolean): boolean {
    if (!success && !hasStatusFunction) return false;
    const truths = requirementsOf(condition).map((part) => truthIn(situationOf(skipped, success), part));
    // A job that repeats the condition of the optional job is meant to be skipped with it.
    return !truths.includes(false) && !truths.includes(ownTruth);
  }

  const surprised: Job[] = [];
  for (const job of jobs.filter(({ ancestors }) => ancestors.includes(optional.id))) {
    if (mayRun(job, false)) continue;
    const haveNeedsSucceeded = job.needs.every((id) => !skipped.has(id.toLowerCase()));
    // The job does not count as skipped, because the jobs after it need the same correction.
    if (haveNeedsSucceeded && mayRun(job, true)) surprised.push(job);
    else skipped.add(job.id.toLowerCase());
  }
  return surprised;
}

/** @param skipped the lowercase IDs of the skipped jobs. All other jobs have succeeded. */
function situationOf(skipped: ReadonlySet<string>, success: boolean): Situation {
  return {
    status: { success, failure: false, cancelled: false },
    hasResult: (result) => (result === "failure" || result === "cancelled" ? false : undefined),
    valueAt([context, id = "", field, output]) {
      if (context !== "needs" && context !== "jobs") return undefined;
      if (field === "result") return toData(skipped.has(id) ? "skipped" : "success");
      return field === "outputs" && output !== undefined && skipped.has(id) ? toData("") : undefined;
    },
  };
}

function warning({ id, needs, hasCondition, hasStatusFunction }: Job, optional: Job): FieldError {
  const checks = ["!failure()", "!cancelled()", ...needs.map((need) => `needs.${need}.result == 'success'`)].join(
    " && ",
  );
  const change = hasStatusFunction ? `replace success() with ${checks}` : `add ${checks} to its condition`;
  const fix = hasCondition ? change : `write if: \${{ ${checks} }}`;
  return invalid(
    under("spec.jobs", id, "needs"),
    `this job is skipped whenever job "${optional.id}" is skipped, even if its needs succeed; to run it, ${fix}`,
    `If you intend to skip it, add ${optional.id} to its needs.`,
  );
}
