/** Selects the jobs that a Skip ends, and the jobs that run after them. */
import { describeCreator } from "#api/action-creator.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { newJob } from "#machines/job/machine.ts";
import { failsRun, isBad } from "#machines/work/derive.ts";
import type { Skip } from "#machines/workflow-action/facts.ts";
import { listOf } from "#workflows/field-error.ts";
import { jobKind } from "#workflows/jobs/kinds.ts";
import { matchesNode, type NodeFieldSelector } from "#workflows/node-field-selector.ts";
import { maxOutputs } from "#workflows/outputs.ts";
import { callOf, gateOf, hasGate, type JobPlan, stepsOf, type WorkflowPlan } from "#workflows/plan.ts";
import { instanceKeys, jobNode, type Rerun } from "#workflows/retry-set.ts";
import { inputsOfRun } from "#workflows/run-inputs.ts";
import { memberOf, runValues } from "#workflows/values.ts";
import { bytesOf, freeBytes, outputsTooLarge } from "../status/budget.ts";
import { calledRunOf } from "./failed-calls.ts";
import { type NextAttempt, nextAttempt, type RerunContext } from "./plan-rerun.ts";
import { skipJob } from "./reopen.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

/** A job without instances, or an instance of a matrix. */
interface Member {
  readonly job: JobPlan;
  readonly id: string;
  readonly status: JobStatus;
}

export interface SkipPlan extends NextAttempt {
  readonly facts: Pick<Skip, "jobIds" | "dependent" | "gate" | "invalidOutputs">;
}

/** Returns the next attempt of a run. In its `jobs`, the selected jobs are already skipped. */
export function planSkip(
  run: WorkflowRun,
  plan: WorkflowPlan,
  action: WorkflowAction,
  selector: NodeFieldSelector,
  context: RerunContext,
): SkipPlan {
  const { rootAttempt: attempt, calledRuns = [], now } = context;
  const { outputParameters: outputs = {}, message: why } = action.spec.skip ?? {};
  const { jobs = {} } = run.status ?? {};
  const members = membersOf(plan, jobs);
  // An instance that fail-fast cancelled has not had its chance, so it runs again instead.
  const selected = members
    .filter(({ status }) => isBad(status) && status.reason !== "InstanceFailed")
    .filter(({ job, id, status }) => selector.length > 0 && matchesNode(selector, jobNode(job, id, status, selector)));
  const names = new Set(selected.map(({ job }) => job.id));
  const ancestors = new Set(selected.flatMap(({ job }) => job.ancestors));
  const failedBefore = members.filter(({ job, status }) => ancestors.has(job.id) && failsRun(status));

  const message = `skipped by ${describeCreator(action) || `WorkflowAction ${action.metadata.name}`}${why ? `: ${why}` : ""}`;
  const skipping = { user: action.spec.requester?.username, message, outputs, now };
  const skipped = Object.fromEntries(
    selected.map(({ job, id, status }) => [id, skipJob(job, status, attempt, skipping)]),
  );
  const inputs = inputsOfRun(plan.inputs, run);
  const reopened = { ...run, ...(run.status && { status: { ...run.status, attempt } }) };
  const values = runValues(reopened, inputs.ok ? inputs.values : {}, plan);
  const retry = { plan, jobs, set: changedJobs(plan, jobs, names), changed: new Set<string>() };
  const planned = nextAttempt(run, retry, undefined, values, context);
  return {
    ...planned,
    jobs: { ...jobs, ...skipped },
    next: { ...planned.next, ...skipped },
    set: new Map([...planned.set].filter(([id]) => !Object.hasOwn(skipped, id))),
    facts: {
      jobIds: selected.map(({ id }) => id),
      dependent: selected.find(({ job }) => job.ancestors.some((id) => names.has(id)))?.id,
      gate: firstOf([...selected, ...failedBefore], (member) => blockingGate(member, calledRuns)),
      invalidOutputs:
        firstOf(selected, (member) => whyInvalid(member, outputs)) ??
        whyTooLarge(outputs, freeBytes(run.status) / selected.length),
    },
  };
}

const firstOf = (members: readonly Member[], find: (member: Member) => string | undefined): string | undefined =>
  members
    .values()
    .map(find)
    .find((found) => found !== undefined);

function membersOf(plan: WorkflowPlan, jobs: Jobs = {}): Member[] {
  return [...plan.jobs.values()].flatMap((job) => {
    const keys = instanceKeys(jobs, job.id);
    return (keys.length > 0 ? keys : [job.id]).map((id) => ({ job, id, status: memberOf(jobs, id) ?? newJob() }));
  });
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

/** Returns a gate in a job, at any depth, that a Skip would pass. The answer of a gate with outputs may be what failed the job. */
function blockingGate({ job, id, status }: Member, calledRuns: readonly WorkflowRun[]): string | undefined {
  // With a status function, the failure itself may have made the condition false.
  const isExcluded = (condition: JobPlan["if"], reason: string | undefined) =>
    reason === "ConditionNotMet" && !condition?.asksStatus;
  if (!hasGate(job) || isExcluded(job.if, status.reason)) return undefined;
  const called = callOf(job)?.plan;
  const name = called
    ? firstOf(membersOf(called, calledRunOf(status, calledRuns)?.status?.jobs), (each) =>
        blockingGate(each, calledRuns),
      )
    : stepsOf(job).find((step) => {
        const [gate, { phase, reason } = {}] = [gateOf(step), status.steps?.[step.index]];
        return gate && !isExcluded(step.if, reason) && (phase !== "Succeeded" || gate.outputs.size > 0);
      })?.name;
  return name && `${id}/${name}`;
}

function whyInvalid({ job, id }: Member, outputs: Readonly<Record<string, string>>): string | undefined {
  const declared = [...(callOf(job)?.plan ?? job).outputs.keys()];
  const known: string[] = [...declared, ...(jobKind(job.work).outputs ?? [])];
  const unknown = Object.keys(outputs).find((name) => !known.includes(name));
  if (unknown !== undefined) return `job ${id} has no output "${unknown}" (available outputs: ${listOf(known)})`;
  // A later script must not get an empty value by accident. A matrix still has the outputs of its other instances.
  const missing = id === job.id ? declared.filter((name) => !Object.hasOwn(outputs, name)) : [];
  return missing.length > 0
    ? `job ${id} requires a value, which can be empty, for each output: ${listOf(missing)}`
    : undefined;
}

function whyTooLarge(outputs: Readonly<Record<string, string>>, bytesPerJob: number): string | undefined {
  const { length } = Object.entries(outputs).flat().join("");
  if (length > maxOutputs) return `the outputs have ${length} characters, but the limit is ${maxOutputs}`;
  return length > 0 && bytesOf(outputs) > bytesPerJob ? outputsTooLarge.message : undefined;
}
