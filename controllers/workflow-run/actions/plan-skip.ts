/** Selects the jobs that a Skip ends, and the jobs that run after them. */
import { describeCreator } from "#api/action-creator.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isBad } from "#machines/work/derive.ts";
import { matchesNode, type NodeFieldSelector } from "#workflows/node-field-selector.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import { instanceKeys, jobNode, type Rerun } from "#workflows/retry-set.ts";
import { inputsOfRun } from "#workflows/run-inputs.ts";
import { memberOf, runValues } from "#workflows/values.ts";
import type { AttemptPlan, FamilyContext } from "./attempt.ts";
import { type Member, membersOf } from "./members.ts";
import { planAttempt } from "./plan-attempt.ts";
import { skipJob } from "./reopen.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

export interface SkipResult {
  /** In its context, the selected jobs are already skipped. */
  readonly attempt: AttemptPlan;
  readonly selected: readonly Member[];
}

export function planSkip(
  run: WorkflowRun,
  plan: WorkflowPlan,
  action: WorkflowAction,
  selector: NodeFieldSelector,
  family: FamilyContext,
): SkipResult {
  const { rootAttempt: attempt, now } = family;
  const { outputParameters: outputs = {}, message: why } = action.spec.skip ?? {};
  const { jobs = {} } = run.status ?? {};
  const members = membersOf(plan, jobs);
  // An instance that fail-fast cancelled has not had its chance, so it runs again instead.
  const selected = members
    .filter(({ status }) => isBad(status) && status.reason !== "InstanceFailed")
    .filter(({ job, id, status }) => selector.length > 0 && matchesNode(selector, jobNode(job, id, status, selector)));
  const names = new Set(selected.map(({ job }) => job.id));

  const message = `skipped by ${describeCreator(action) || `WorkflowAction ${action.metadata.name}`}${why ? `: ${why}` : ""}`;
  const skipping = { user: action.spec.requester?.username, message, outputs, now };
  const skipped = Object.fromEntries(
    selected.map(({ job, id, status }) => [id, skipJob(job, status, attempt, skipping)]),
  );
  const inputs = inputsOfRun(plan.inputs, run);
  const reopened = { ...run, ...(run.status && { status: { ...run.status, attempt } }) };
  const values = runValues(reopened, inputs.ok ? inputs.values : {}, plan);
  const set = changedJobs(plan, jobs, names);
  const planned = planAttempt({ ...family, run, plan, jobs, set, changedInputs: new Set(), values, options: {} });
  const context = {
    ...planned.context,
    jobs: { ...jobs, ...skipped },
    set: new Map([...set].filter(([id]) => !Object.hasOwn(skipped, id))),
  };
  return { selected, attempt: { ...planned, context, nextJobs: { ...planned.nextJobs, ...skipped } } };
}

/** Returns the skipped jobs and their dependents. The matrix of a skipped instance combines its instances again. */
function changedJobs(plan: WorkflowPlan, jobs: Jobs, skipped: ReadonlySet<string>): Map<string, Rerun> {
  const set = new Map<string, Rerun>();
  for (const [id, { ancestors }] of plan.jobs) {
    const instances = instanceKeys(jobs, id).map((from) => {
      const { matrix, reason } = memberOf(jobs, from) ?? {};
      return { values: { ...matrix }, from, runs: reason === "InstanceFailed" };
    });
    if (ancestors.some((ancestor) => skipped.has(ancestor))) set.set(id, "all");
    else if (skipped.has(id)) set.set(id, instances.length > 0 ? instances : "all");
  }
  return set;
}
