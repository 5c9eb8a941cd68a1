/** Selects the jobs that get a new result when a user skips failed jobs. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { guards } from "#machines/rerun/graph.ts";
import { planRerun } from "#machines/rerun/plan.ts";
import { usesOutputs } from "../inputs/input-use.ts";
import { memberOf } from "../values/values.ts";
import { instanceKeys, type RerunInstance, type RetrySet } from "./job-work.ts";
import { type JobFacts, rerunFacts } from "./rerun-facts.ts";
import type { LastAttempt } from "./undone-jobs.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

interface SkipChoice {
  /** The skipped jobs, and the matrices of the skipped instances. */
  readonly selected: ReadonlySet<string>;
  readonly suppliesValues: boolean;
}

export interface SkipSet {
  /** The selected jobs, the repeated jobs, and the dependents of both. */
  readonly set: RetrySet;
  /** The jobs that must run again because a gate must ask, or because they were undone. */
  readonly repeated: ReadonlySet<string>;
  /** The jobs whose gates come before a job that uses a supplied value, including selected jobs. */
  readonly gated: readonly string[];
}

export function skipSet(last: LastAttempt, { selected, suppliesValues }: SkipChoice): SkipSet {
  const { plan, jobs } = last;
  const facts = [...plan.jobs.values()].map((job) => ({
    ...rerunFacts(job, last),
    ...(selected.has(job.id) && skippedWork(jobs, job.id)),
    usesNewValue: suppliesValues && usesOutputs(job, selected),
    // A job with a condition must evaluate it again.
    staysSkipped: memberOf(jobs, job.id)?.reason === "SkippedByUser" && job.if === undefined && !job.undoes?.length,
  }));

  const decisions = [...planRerun("Skip", facts)];
  return {
    set: new Map(decisions.map(([id, { work }]) => [id, work])),
    repeated: new Set(decisions.filter(([, { rule }]) => rule !== "Skipped" && rule !== "Dependent").map(([id]) => id)),
    gated: facts.filter((job) => guards(job, facts, "usesNewValue")).map(({ id }) => id),
  };
}

/** The instances that fail-fast cancelled run again, and the matrix then combines all of its instances again. */
function skippedWork(jobs: Jobs, id: string): Pick<JobFacts, "skipped" | "isWhollySkipped"> {
  const instances = instanceKeys(jobs, id).map((from): RerunInstance => {
    const instance = memberOf(jobs, from);
    return { values: { ...instance?.matrix }, from, runs: instance?.reason === "InstanceFailed" };
  });
  return { skipped: instances.length > 0 ? instances : "all", isWhollySkipped: !instances.some(({ runs }) => runs) };
}
