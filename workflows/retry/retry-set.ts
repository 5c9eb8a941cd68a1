/** Selects the jobs that a Retry runs again. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { sourceJobId } from "#api/sources/git.ts";
import { guards } from "#machines/rerun/graph.ts";
import { planRerun } from "#machines/rerun/plan.ts";
import { matrixUsesInputs, usesCommit, usesInputs } from "../inputs/input-use.ts";
import { fetchOf, isComparison, type RunValues, type WorkflowPlan } from "../plan.ts";
import { receivesSource } from "../source/source.ts";
import { memberOf } from "../values/values.ts";
import { hasWorkLeft, type RetrySet } from "./job-work.ts";
import { type RetryChoice, requestedWork } from "./requested-work.ts";
import { rerunFacts } from "./rerun-facts.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

type RetrySetResult =
  | {
      readonly ok: true;
      readonly set: RetrySet;
      /** The jobs whose gates must ask again, because a later job gets a new value. */
      readonly unapproved: readonly string[];
    }
  /** A matrix has no values with the new inputs. */
  | { readonly ok: false; readonly message: string };

export function retrySet(plan: WorkflowPlan, jobs: Jobs, choice: RetryChoice): RetrySetResult {
  const { changed, values } = choice;
  const isSourceMissing = lacksGitSource(plan, jobs, values);
  const facts = [...plan.jobs.values()].map((job) => {
    const { work, error } = requestedWork(plan, job, jobs, choice);
    return {
      ...rerunFacts(job, { plan, jobs, values }, changed),
      requested: work,
      error,
      usesNewValue: usesInputs(plan, job, changed) || matrixUsesInputs(job, changed),
      lacksSource:
        isSourceMissing && (fetchOf(job) !== undefined || receivesSource(plan, job) || usesCommit(plan, job)),
      isComparison: isComparison(job),
    };
  });

  const set = new Map([...planRerun("Retry", facts)].map(([id, { work }]) => [id, work]));
  const message = facts.find(({ id, error }) => error !== undefined && set.get(id) !== "all")?.error;
  if (message !== undefined) return { ok: false, message };

  const unapproved = facts.filter((job) => guards(job, facts, "usesNewValue") || guards(job, facts, "lacksSource"));
  return { ok: true, set, unapproved: unapproved.map(({ id }) => id) };
}

function lacksGitSource(plan: WorkflowPlan, jobs: Jobs, values: RunValues): boolean {
  if (plan.source?.fetch === undefined) return false;

  // The top-level run can reject the result of a successful fetch.
  const wasRejected = !values.run.commit && Object.values(jobs).some(({ reason }) => reason === "SourceFailed");
  return wasRejected || hasWorkLeft(memberOf(jobs, sourceJobId));
}
