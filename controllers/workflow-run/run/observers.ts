import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { replacedAt } from "#api/workflows/replaced-run.ts";
import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import { nextEvent, type Observers } from "#machines/lib/observe.ts";
import { sumOfJobs } from "#machines/work/derive.ts";
import { restoreWorkflowRun, type WorkflowRunEvent, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import type { Outputs, WorkflowRunFields } from "#machines/workflow-run/status.ts";
import { resolveArtifactOutputs } from "#workflows/artifacts/passed-artifacts.ts";
import { formatErrors } from "#workflows/compile/field-error.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { withCompareJob } from "#workflows/reuse/compare-job.ts";
import { writtenJobs } from "#workflows/reuse/selection.ts";
import { isNeededBy, jobIn, ownerOf } from "#workflows/runs/calls.ts";
import { storedSources } from "#workflows/source/source.ts";
import { evaluateOutputs, knownOutputs } from "#workflows/values/outputs.ts";
import { jobValues } from "#workflows/values/values.ts";
import { rejectionReason, whySuperseded } from "../concurrency/memberships.ts";
import { observeReuse, reuseStart, runsOf } from "../reuse/observe.ts";
import { allOwned, planIn, type RunContext, valuesOf } from "./context.ts";
import { hasTimedOut, timeoutOf } from "./deadline.ts";

/** Reports the requests in the run's own object, which apply before its WorkflowActions. */
export const specObservers: Observers<typeof workflowRunMachine, RunContext> = {
  SPEC_SUSPEND: ({ run, now }) => (run.spec.suspend ? { now } : undefined),
  STOP: ({ run, now }) =>
    replacedAt(run) === undefined ? undefined : { message: "replaced by the next run of its schedule", now },
};

/** Reports what can interrupt a run, apart from requests to the run itself. */
export const endingObservers: Observers<typeof workflowRunMachine, RunContext> = {
  PARENT_ENDING(context, status) {
    const { parent, run, now } = context;
    if (parent === undefined || isNeededBy(parent, run)) return undefined;

    const job = jobIn(parent, run);
    return {
      parent: { shutdown: parent.status?.shutdown, reason: parent.status?.reason, jobPhase: job?.phase },
      message: `WorkflowRun ${parent.metadata.name} no longer needs it: ${job?.message ?? "the calling job has ended"}`,
      ...outputsSoFar(context, status),
      now,
    };
  },
  TIME_OUT(context, status) {
    if (!hasTimedOut(context, status)) return undefined;
    return { message: `the run took longer than ${timeoutOf(context)}`, now: context.now };
  },
};

/** Reports the run's graph, jobs and workspaces, after the jobs have advanced. */
export const workflowRunObservers: Observers<typeof workflowRunMachine, RunContext> = {
  ...endingObservers,
  FREEZE: ({ graph }) => (graph.kind === "unfrozen" ? { name: graph.name } : undefined),
  START(context) {
    const { graph, now } = context;
    const name = displayNameOf(context);
    if (graph.kind !== "plan" || !graph.compiled.ok || name?.ok === false) return undefined;

    const runs = runsOf(context, {});
    if (typeof runs === "string") return undefined;

    const { compiled, snapshotRef } = graph;
    const reused = runs && reuseStart(runs, context);
    const trigger = valuesOf(context).dialect?.trigger();
    const sources = storedSources(context.run.spec.workflowRef?.name ?? "", compiled.plan);
    // A called run is deleted with its caller, which still needs its results.
    const ttlSecondsAfterFinished = ownerOf(context.run) ? undefined : compiled.plan.ttlSecondsAfterFinished;
    return {
      jobs: withCompareJob(compiled.plan, reused?.reuse).order,
      rulesVersion: rulesVersionOf(context.root ?? context.run),
      ...(reused && { reused }),
      ...(name && { displayName: name.value }),
      ...(snapshotRef && { snapshotRef }),
      ...(ttlSecondsAfterFinished !== undefined && { ttlSecondsAfterFinished }),
      ...(sources.length > 0 && { sources }),
      ...(trigger && { trigger }),
      now,
    };
  },
  INVALID(context) {
    const { graph, now } = context;
    if (graph.kind === "missing")
      return { reason: "WorkflowNotFound", message: `there is no Workflow ${graph.workflow}`, now };
    if (graph.kind === "collision") {
      const message = `a ControllerRevision named ${graph.name} already exists and has a different owner; delete it`;
      return { reason: "NameCollision", message, now };
    }

    if (graph.kind === "plan" && !graph.compiled.ok)
      return { reason: "InvalidWorkflow", message: formatErrors(graph.compiled.errors), now };

    const runs = runsOf(context, {});
    if (typeof runs === "string") return { reason: "CannotReuse", message: runs, now };

    const name = displayNameOf(context);
    return name?.ok === false ? { reason: "InvalidWorkflow", message: `run-name: ${name.message}`, now } : undefined;
  },
  TERMINATE(context, status) {
    const message = whyDefinitionIsLost(context, status);
    return message === undefined ? undefined : { message, now: context.now };
  },
  REUSE_SEEN: observeReuse,
  SUPERSEDED({ now }, { concurrency }) {
    const membership = concurrency?.find(({ job }) => job === undefined);
    const message = whySuperseded(membership);
    const isReplaced = rejectionReason(membership) === "Superseded";
    return message === undefined ? undefined : { message, ...(isReplaced && { isReplaced }), now };
  },
  JOBS_SUCCEEDED(context, status) {
    if (!hasSucceeded(status)) return undefined;
    // The outputs of the jobs that the user has left out have no value.
    if (context.run.spec.onlyJobs) return { ...outputsSoFar(context, status), now: context.now };

    const { values, artifacts, failure } = readOutputs(evaluateOutputs, context, status);
    return values?.ok && !failure
      ? { outputs: values.outputs, ...(artifacts && { artifacts }), now: context.now }
      : undefined;
  },
  OUTPUTS_FAILED(context, status) {
    if (!hasSucceeded(status) || context.run.spec.onlyJobs) return undefined;

    const { values, failure: result = values } = readOutputs(evaluateOutputs, context, status);
    if (result?.ok !== false) return undefined;
    return { reason: result.reason, message: result.message, ...outputsSoFar(context, status), now: context.now };
  },
  JOB_FAILED: (context, status) =>
    sumOf(status) === "Failed" ? { ...outputsSoFar(context, status), now: context.now } : undefined,
  JOBS_ENDED: (context, status) =>
    sumOf(status) === "Open" ? undefined : { ...outputsSoFar(context, status), now: context.now },
  WORKSPACE_WAITS(context, status) {
    const waits = workspaceWaits(context, status);
    if (waits.length === 0) return undefined;

    const messages = waits.map(({ message }) => message).sort();
    const isMissing = waits.some(({ reason }) => reason === "RuntimeNotFound");
    return { ...(isMissing && { reason: "RuntimeNotFound" as const }), message: messages.join("; "), now: context.now };
  },
  WORKSPACE_READY: (context, status) =>
    workspaceWaits(context, status).length === 0 ? { now: context.now } : undefined,
};

/**
 * Returns the event that is about to end a started run or its cleanup, so that its jobs start nothing in the meantime.
 */
export function observeEnding(context: RunContext, status: WorkflowRunStatus): WorkflowRunEvent | undefined {
  // Nothing starts after the deadline, even while the timeout waits for reports.
  const withoutWait = { ...context, reportsDueAt: undefined };
  return nextEvent(workflowRunMachine, restoreWorkflowRun(status), endingObservers, withoutWait);
}

/** Returns why a started run can never read its definition again. An outage of the API server does not count. */
export function whyDefinitionIsLost(context: RunContext, { snapshotRef }: WorkflowRunFields): string | undefined {
  if (snapshotRef === undefined || planIn(context.graph) !== undefined || context.graph.kind === "unavailable")
    return undefined;
  return `the run cannot use the saved copy of its Workflow, because ControllerRevision ${snapshotRef.name} or the calling run was deleted or changed; start a new run`;
}

/** Returns the outputs that the run reports if it ends without success. */
export function outputsSoFar(context: RunContext, status: WorkflowRunFields): Outputs {
  const { values: outputs, artifacts } = readOutputs(knownOutputs, context, status);
  return { ...(outputs && { outputs }), ...(artifacts && { artifacts }) };
}

const sumOf = ({ jobs = {} }: WorkflowRunFields) => sumOfJobs(Object.values(jobs));

/** A matrix that adopts all of its remaining instances ends at once, before their results have been confirmed. */
const hasSucceeded = (status: WorkflowRunFields): boolean =>
  sumOf(status) === "Succeeded" && (status.reuse === undefined || status.reuse.confirmed === true);

function readOutputs<Result>(
  evaluate: (...args: Parameters<typeof knownOutputs>) => Result,
  context: RunContext,
  { jobs, commit }: WorkflowRunFields,
): { values?: Result } & ReturnType<typeof resolveArtifactOutputs> {
  const plan = planIn(context.graph);
  if (plan === undefined || jobs === undefined) return {};

  const values = valuesOf(context);
  const written = writtenJobs(plan).map(({ id }) => id);
  // This reconcile may have set the commit.
  const run = commit === undefined ? values.run : { ...values.run, commit };
  const contexts = { ...values, run, jobs: jobValues(written, jobs, values) };
  return { values: evaluate(plan.outputs, contexts), ...resolveArtifactOutputs(plan.artifactOutputs, jobs, contexts) };
}

function displayNameOf(context: RunContext) {
  const runName = planIn(context.graph)?.runName;
  return runName && evaluateTemplate(runName, { ...valuesOf(context) });
}

/** Describes the jobs that are waiting for their workspaces. The status never names the Pod. */
function workspaceWaits(context: RunContext, status: WorkflowRunFields): { reason: string; message: string }[] {
  const waits: { reason: string; message: string }[] = [];
  for (const workspace of allOwned(context.workspaces)) {
    const { phase = "Pending", reason, message } = workspace.status ?? {};
    const job = workspace.metadata.labels?.["workflows.kruntimes.io/job"];
    const jobPhase = status.jobs?.[job ?? ""]?.phase;
    // The step reports why its Run is waiting.
    if (reason === "WaitingForFirstRun") continue;
    if (phase === "Pending" && reason !== undefined && (jobPhase === "Running" || jobPhase === "Queued")) {
      waits.push({ reason, message: `job ${job} is waiting for a workspace: ${message ?? reason}` });
    }
  }

  return waits;
}
