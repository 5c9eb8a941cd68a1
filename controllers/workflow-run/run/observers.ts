import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { replacedAt } from "#api/replaced-run.ts";
import type { PassTime } from "#kube/pass-time.ts";
import { nextEvent, type Observers } from "#machines/lib/observe.ts";
import { sumOfJobs } from "#machines/work/derive.ts";
import { restoreWorkflowRun, type WorkflowRunEvent, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import type { Shutdown, WorkflowRunFields } from "#machines/workflow-run/status.ts";
import { parseDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { formatErrors } from "#workflows/field-error.ts";
import { evaluateOutputs, knownOutputs } from "#workflows/outputs.ts";
import { jobValues } from "#workflows/values.ts";
import { whySuperseded } from "../concurrency/memberships.ts";
import { valuesOf } from "../job/context.ts";
import { isNeededBy, jobIn } from "./family.ts";
import type { Seen } from "./observed-state.ts";

export type RunSeen = Pick<Seen, "run" | "source" | "parent" | "workspaces" | "honoursDeprecated"> & PassTime;

/**
 * Reports the run's spec fields, which apply before its WorkflowActions. `spec.suspend` starts the run suspended. Changing it or
 * `spec.shutdown` later is deprecated, and a controller setting can disable such changes.
 */
export const specObservers: Observers<typeof workflowRunMachine, RunSeen> = {
  SPEC_SUSPEND: ({ run, honoursDeprecated, now }) =>
    run.spec.suspend ? { startupOnly: !honoursDeprecated, now } : undefined,
  SPEC_RESUME: ({ run, honoursDeprecated, now }) => (honoursDeprecated && !run.spec.suspend ? { now } : undefined),
  STOP: (seen, status) => specShutdown("Stop", seen, status) ?? replacement(seen),
  TERMINATE(seen, status) {
    const request = specShutdown("Terminate", seen, status);
    return request && { ...request, ...outputsSoFar(seen, status) };
  },
};

/** Reports what can interrupt a run, apart from requests to the run itself. */
export const endingObservers: Observers<typeof workflowRunMachine, RunSeen> = {
  PARENT_ENDING(seen, status) {
    const { parent, run, now } = seen;
    if (parent === undefined || isNeededBy(parent, run)) return undefined;
    const job = jobIn(parent, run);
    return {
      parent: { shutdown: parent.status?.shutdown, reason: parent.status?.reason, jobPhase: job?.phase },
      message: `WorkflowRun ${parent.metadata.name} no longer needs it: ${job?.message ?? "the calling job has ended"}`,
      ...outputsSoFar(seen, status),
      now,
    };
  },
  TIME_OUT(seen, status) {
    const { run, now, hasPassed } = seen;
    if (!hasPassed(deadlineOf(seen, status))) return undefined;
    return { message: `the run took longer than ${run.spec.timeout}`, now };
  },
};

/** Reports the run's graph, jobs and workspaces, after the jobs have advanced. */
export const workflowRunObservers: Observers<typeof workflowRunMachine, RunSeen> = {
  ...endingObservers,
  FREEZE: ({ source }) => (source.kind === "unfrozen" ? { name: source.name } : undefined),
  START(seen) {
    const [{ source, now }, name] = [seen, displayNameOf(seen)];
    if (source.kind !== "plan" || !source.compiled.ok || name?.ok === false) return undefined;
    const { compiled, snapshotRef } = source;
    const trigger = valuesOf(seen).dialect?.trigger();
    return {
      jobs: compiled.plan.order,
      ...(name && { displayName: name.value }),
      ...(snapshotRef && { snapshotRef }),
      ...(trigger && { trigger }),
      now,
    };
  },
  INVALID(seen) {
    const { source, now } = seen;
    if (source.kind === "missing")
      return { reason: "WorkflowNotFound", message: `there is no Workflow ${source.workflow}`, now };
    if (source.kind === "collision") {
      const message = `a ControllerRevision named ${source.name} already exists and has a different owner; delete it`;
      return { reason: "NameCollision", message, now };
    }
    if (source.kind === "plan" && !source.compiled.ok)
      return { reason: "InvalidWorkflow", message: formatErrors(source.compiled.errors), now };
    const name = displayNameOf(seen);
    return name?.ok === false ? { reason: "InvalidWorkflow", message: `run-name: ${name.message}`, now } : undefined;
  },
  TERMINATE(seen, status) {
    const message = whyDefinitionIsLost(seen, status);
    return message === undefined ? undefined : { message, now: seen.now };
  },
  SUPERSEDED({ now }, { concurrency }) {
    const message = whySuperseded(concurrency?.find(({ job }) => job === undefined));
    return message === undefined ? undefined : { message, now };
  },
  JOBS_SUCCEEDED(seen, status) {
    if (sumOf(status) !== "Succeeded") return undefined;
    const result = readOutputs(evaluateOutputs, seen, status);
    return result?.ok ? { outputs: result.outputs, now: seen.now } : undefined;
  },
  OUTPUTS_FAILED(seen, status) {
    const result = sumOf(status) === "Succeeded" ? readOutputs(evaluateOutputs, seen, status) : undefined;
    if (result?.ok !== false) return undefined;
    return { reason: result.reason, message: result.message, ...outputsSoFar(seen, status), now: seen.now };
  },
  JOB_FAILED: (seen, status) =>
    sumOf(status) === "Failed" ? { ...outputsSoFar(seen, status), now: seen.now } : undefined,
  JOBS_ENDED: (seen, status) =>
    sumOf(status) === "Open" ? undefined : { ...outputsSoFar(seen, status), now: seen.now },
  WORKSPACE_WAITS(seen, status) {
    const waits = workspaceWaits(seen, status);
    if (waits.length === 0) return undefined;
    const messages = waits.map(({ message }) => message).sort();
    const isMissing = waits.some(({ reason }) => reason === "RuntimeNotFound");
    return { ...(isMissing && { reason: "RuntimeNotFound" as const }), message: messages.join("; "), now: seen.now };
  },
  WORKSPACE_READY: (seen, status) => (workspaceWaits(seen, status).length === 0 ? { now: seen.now } : undefined),
};

/** Returns the event that is about to end a started run or its cleanup, so that its jobs start nothing in the meantime. */
export function observeEnding(
  seen: Omit<RunSeen, keyof PassTime>,
  status: WorkflowRunStatus,
  { now, hasPassed }: PassTime,
): WorkflowRunEvent | undefined {
  return nextEvent(workflowRunMachine, restoreWorkflowRun(status), endingObservers, { ...seen, now, hasPassed });
}

type Graph = Pick<Seen, "run" | "source">;

/** Returns why a started run can never read its definition again. An outage of the API server does not count. */
export function whyDefinitionIsLost(seen: Graph, { snapshotRef }: WorkflowRunFields): string | undefined {
  if (snapshotRef === undefined || planIn(seen) !== undefined || seen.source.kind === "unavailable") return undefined;
  return `the run cannot use the saved copy of its Workflow, because ControllerRevision ${snapshotRef.name} or the calling run was deleted or changed; start a new run`;
}

/** Returns the outputs that the run reports if it ends without success. */
export function outputsSoFar(seen: Graph, status: WorkflowRunFields): { outputs?: Record<string, string> } {
  const outputs = readOutputs(knownOutputs, seen, status);
  return { ...(outputs && { outputs }) };
}

const planIn = ({ source }: Graph) => (source.kind === "plan" && source.compiled.ok ? source.compiled.plan : undefined);
const sumOf = ({ jobs = {} }: WorkflowRunFields) => sumOfJobs(Object.values(jobs));

function readOutputs<Result>(
  evaluate: (...args: Parameters<typeof knownOutputs>) => Result,
  seen: Graph,
  { jobs }: WorkflowRunFields,
): Result | undefined {
  const plan = planIn(seen);
  if (plan === undefined || jobs === undefined) return undefined;
  const values = valuesOf(seen);
  return evaluate(plan.outputs, { ...values, jobs: jobValues(plan.order, jobs, values) });
}

function displayNameOf(seen: Graph) {
  const runName = planIn(seen)?.runName;
  return runName && evaluateTemplate(runName, { ...valuesOf(seen) });
}

function deadlineOf({ run }: Pick<Seen, "run">, { startTime }: WorkflowRunFields): number | undefined {
  const [timeout, start] = [parseDuration(run.spec.timeout), parseTime(startTime)];
  return timeout === undefined || start === undefined ? undefined : start + timeout;
}

function specShutdown(shutdown: Shutdown, { run, honoursDeprecated, now }: RunSeen, status: WorkflowRunFields) {
  if (!honoursDeprecated || run.spec.shutdown !== shutdown || status.observedSpecShutdown === shutdown)
    return undefined;
  return { message: `spec.shutdown is set to ${shutdown}`, bySpec: true as const, now };
}

function replacement({ run, now }: RunSeen) {
  return replacedAt(run) === undefined ? undefined : { message: "replaced by the next run of its schedule", now };
}

/** Describes the jobs that are waiting for their workspaces. The status never names the Pod. */
function workspaceWaits(seen: RunSeen, status: WorkflowRunFields): { reason: string; message: string }[] {
  const waits: { reason: string; message: string }[] = [];
  for (const found of seen.workspaces.values()) {
    if (found.kind !== "owned") continue;
    const { phase = "Pending", reason, message } = found.object.status ?? {};
    const job = found.object.metadata.labels?.["workflows.kruntimes.io/job"];
    const jobPhase = status.jobs?.[job ?? ""]?.phase;
    if (phase === "Pending" && reason !== undefined && (jobPhase === "Running" || jobPhase === "Queued")) {
      waits.push({ reason, message: `job ${job} is waiting for a workspace: ${message ?? reason}` });
    }
  }
  return waits;
}
