/** Selects the jobs that a Skip ends, and the jobs that run after them. */

import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { describeCreator } from "#api/workflows/action-creator.ts";
import { isUnsuccessful } from "#machines/work/derive.ts";
import { inputsOfRun } from "../inputs/run-inputs.ts";
import type { WorkflowPlan } from "../plan.ts";
import { jobNode } from "../retry/requested-work.ts";
import { type SkipSet, skipSet } from "../retry/skip-set.ts";
import { matchesNode, type NodeFieldSelector } from "../runs/node-field-selector.ts";
import { runValues } from "../values/values.ts";
import type { AttemptPlan, FamilyContext } from "./attempt.ts";
import { type Member, membersOf } from "./members.ts";
import { planAttempt } from "./plan-attempt.ts";
import { skipJob } from "./reopen.ts";

export interface SkipResult extends Pick<SkipSet, "repeated" | "gated"> {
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
  const outputs = action.spec.skip?.outputParameters ?? {};
  const why = action.spec.skip?.message;
  const jobs = run.status?.jobs ?? {};
  const members = membersOf(plan, jobs);
  // An instance that fail-fast cancelled has not had its chance, so it runs again instead.
  const selected = members
    .filter(({ status }) => isUnsuccessful(status) && status.reason !== "InstanceFailed")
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
  const suppliesValues = Object.values(outputs).some((value) => value !== "");
  const { set, repeated, gated } = skipSet({ plan, jobs, values }, { selected: names, suppliesValues });
  const unapproved = gated.filter((id) => !names.has(id));
  const planned = planAttempt({
    ...family,
    run,
    plan,
    jobs,
    set,
    changedInputs: new Set(),
    unapproved,
    values,
    options: {},
  });
  const context = {
    ...planned.context,
    jobs: { ...jobs, ...skipped },
    set: new Map([...set].filter(([id]) => !Object.hasOwn(skipped, id))),
  };
  const nextJobs = { ...planned.nextJobs, ...skipped };
  // A calling job is skipped as a whole, so its child run does not continue.
  const keptCalls = new Map([...planned.keptCalls].filter(([id]) => !Object.hasOwn(skipped, id)));
  return { selected, repeated, gated, attempt: { ...planned, context, nextJobs, keptCalls } };
}
