import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import type { FailureCause } from "#api/runs/spec.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isStuck } from "#api/workflows/summary.ts";
import type { ChildProgress } from "#machines/job-workflow/machine.ts";
import { firstFailure, isUnsuccessful, wasInterrupted } from "#machines/work/derive.ts";
import { hasOwnShutdown } from "#machines/workflow-run/status.ts";
import { errorMessage } from "#util/error-message.ts";
import { jsonEqual } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { resolveReference } from "#workflows/artifacts/artifacts.ts";
import { type ChildWorkflowRunInput, childWorkflowRun } from "#workflows/children/workflow-run.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import type { InputValue } from "#workflows/inputs/inputs.ts";
import { callOf, type WorkflowWork } from "#workflows/plan.ts";
import { awaitsNextAttempt, calledRunName } from "#workflows/runs/calls.ts";
import { ifOwned } from "../run/context.ts";
import type { ChildKind, NotBuilt } from "./child-kind.ts";
import { type JobContext, jobValuesOf } from "./context.ts";
import { callReads } from "./reads.ts";

/** The child of a job with `uses`. */
export const workflowRunChild: ChildKind<WorkflowRun> = {
  resource: workflowRuns,
  informer: (informers) => informers.workflowRuns,
  find: (context, name) => context.children.get(name),
  nameField: (workflowRunName) => ({ workflowRunName }),
  build(context, { workflow }: WorkflowWork, { attempt = 1, collision = 0 }) {
    const callInputs = inputsOf(context);
    if (!callInputs.ok) return callInputs;

    const identity = { owner: context.run, job: context.job.id, jobAttempt: attempt, collision };
    return {
      ok: true,
      child: childWorkflowRun({ ...identity, workflow, inputs: callInputs.inputs, caller: callInputs.caller }),
    };
  },
  wait: waitOfCall,
  failures: (child, { relatives }) => failuresIn(child, relatives?.() ?? []),
  earlierChild(context) {
    const child = ifOwned(context.children.get(calledRunName(context.jobStatus) ?? ""));
    if (child === undefined || child.metadata.deletionTimestamp !== undefined) return undefined;

    const callInputs = inputsOf(context);
    return callInputs.ok && jsonEqual(callInputs.inputs, child.spec.inputs ?? {}) ? child.metadata.name : undefined;
  },
  reads: callReads,
  isStopped: ({ status }) => status?.shutdown !== undefined,
  result(child, job) {
    const { status } = child;
    if (status === undefined || !hasEnded(status.phase) || awaitsNextAttempt(job, child)) return undefined;

    const jobs = Object.values(status.jobs ?? {});
    const noRetry = hasOwnShutdown(status) || jobs.some(wasInterrupted);
    const wasReplaced = (status.replaced === true || status.reason === "Superseded") && !jobs.some(hasFailed);
    return { ...status, succeeded: status.phase === "Succeeded", noRetry, wasReplaced };
  },
};

/** Ordinary waits appear only in the called run, because each change would also write the status of every caller. */
function waitOfCall({ metadata, status }: WorkflowRun): ChildProgress["wait"] {
  const wait = status?.waiting;
  if (wait === undefined || !isStuck(wait)) return undefined;
  return { reason: wait.reason, message: clip(`WorkflowRun ${metadata.name}, ${wait.message}`) };
}

const hasFailed = (job: JobStatus): boolean => job.phase === "Failed" && isUnsuccessful(job);

function failuresIn({ status }: WorkflowRun, relatives: readonly WorkflowRun[]): FailureCause[] {
  const failed = Object.values(status?.jobs ?? {}).filter((job) => hasFailed(job) && job.instances === undefined);
  if (failed.length === 0) return [{ reason: status?.reason }];
  return failed.flatMap((job) => {
    const called = relatives.find(({ metadata }) => metadata.name === job.workflowRunName);
    return called ? failuresIn(called, relatives) : firstFailure(job);
  });
}

type CallInputs = ({ readonly ok: true } & Pick<ChildWorkflowRunInput, "inputs" | "caller">) | NotBuilt;

/** Returns the values that the job passes to the Workflow. */
function inputsOf(context: JobContext): CallInputs {
  const { dialect } = context.values;
  try {
    if (dialect !== undefined) return { ok: true, ...dialect.callArguments(context.job, jobValuesOf(context)) };
  } catch (error) {
    return { ok: false, message: `with: ${errorMessage(error)}` };
  }

  const inputs: [string, InputValue][] = [];
  for (const [name, template] of callOf(context.job)?.with ?? []) {
    const result = evaluateTemplate(template, jobValuesOf(context));
    if (!result.ok) return { ok: false, message: `with "${name}": ${result.message}` };

    inputs.push([name, result.value]);
  }

  for (const [name, source] of callOf(context.job)?.artifacts ?? []) {
    const found = resolveReference(source, `with "${name}"`, context.jobs, jobValuesOf(context));
    if ("ok" in found) return found;
    if (found[0] === undefined) continue;

    // The caller decides when the artifact expires.
    const { retentionSeconds: _, ...ref } = found[0].ref;
    inputs.push([name, ref]);
  }

  return { ok: true, inputs: Object.fromEntries(inputs) };
}
