import { batchEntry } from "#api/batches.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { LastAttempt } from "#machines/workflow-action/facts.ts";
import type { workflowActionMachine } from "#machines/workflow-action/machine.ts";
import { gateOutputs } from "#workflows/gate-outputs.ts";
import { outputsUseInputs } from "#workflows/input-use.ts";
import { missingArtifact } from "#workflows/retry-set.ts";
import { ownerOf } from "../run/family.ts";
import { bytesOf, freeBytes, freeBytesForInputs } from "../status/budget.ts";
import type { PlannedRetry } from "./failed-items.ts";
import type { ActionRequest } from "./request.ts";

/** Reports what a WorkflowAction requests, and the state of its run after the preceding actions. */
export const requestObservers: Observers<typeof workflowActionMachine, ActionRequest> = {
  REQUEST_SEEN: ({ action, run, snapshot, now }) => ({
    name: run.metadata.name,
    verb: action.spec.action,
    phase: snapshot.value,
    runReason: snapshot.context.status.reason,
    now,
  }),
  RETRY_REQUESTED: (request) =>
    request.action.spec.action === "Retry" ? { ...retryOptions(request), ...lastAttempt(request) } : undefined,
  SELECTOR_INVALID: ({ parsed, now }) => (parsed?.ok === false ? { message: parsed.message, now } : undefined),
  STOP_REQUESTED: (request) => (request.action.spec.action === "Stop" ? gates(request) : undefined),
  RESUME_REQUESTED(request) {
    const { action, snapshot, heldBy } = request;
    if (action.spec.action !== "Resume") return undefined;
    const suspended = snapshot.context.status.suspended === true;
    return {
      ...gates(request),
      phase: snapshot.value,
      suspended,
      heldBy,
      waitingBelow: request.waitingBelow?.() ?? [],
    };
  },
  APPROVAL_DENIED({ action, snapshot, selector, approvable, denial, now }) {
    if (action.spec.action !== "Resume" || denial === undefined) return undefined;
    const suspended = snapshot.context.status.suspended === true;
    return { selector, suspended, approvable: approvable.length, message: denial, now };
  },
  GATE_OUTPUTS_SEEN({ action, approvable, supplied, snapshot, now }) {
    if (action.spec.action !== "Resume" || approvable.length === 0) return undefined;
    const results = approvable.map(({ node, work }) => {
      const result = gateOutputs(node.name, work.outputs, supplied);
      return result.ok
        ? { gate: node.name, bytes: bytesOf(result.outputs) }
        : { message: result.message, causes: result.causes };
    });
    return { gates: results, freeBytes: freeBytes(snapshot.context.status), now };
  },
  INPUTS_INVALID(request) {
    const rerun = request.rerun();
    return rerun?.ok === false ? { message: rerun.message, now: request.now } : undefined;
  },
  RETRY_PLANNED(request) {
    const rerun = request.rerun();
    if (!rerun?.ok) return undefined;
    const { plan, set, changed, addedBytes } = rerun;
    return {
      ...retryOptions(request),
      jobIds: [...set.keys()],
      changedInputs: [...changed],
      outputsUseChangedInputs: outputsUseInputs(plan, changed),
      missingArtifact: missingArtifactOf(request, rerun),
      cannotContinue: rerun.fromStep?.obstacle,
      addedBytes,
      freeBytes: freeBytesForInputs(request.run.status),
    };
  },
  SKIP_PLANNED(request) {
    const { action, selector, skipPlan } = request;
    if (action.spec.action !== "Skip") return undefined;
    const planned = skipPlan && { ...skipPlan.facts, missingArtifact: missingArtifactOf(request, skipPlan) };
    return { ...lastAttempt(request), selector, jobIds: [], ...planned };
  },
};

function lastAttempt({ run, snapshot, plan, now }: ActionRequest): LastAttempt {
  return {
    name: run.metadata.name,
    phase: snapshot.value,
    parent: ownerOf(run)?.name,
    hasJobs: snapshot.context.status.jobs !== undefined,
    hasWorkflow: plan !== undefined,
    now,
  };
}

function missingArtifactOf({ run, runUids = [], batches = [] }: ActionRequest, { plan, jobs, set }: PlannedRetry) {
  const storeEntries = new Set([...runUids, ...batches.map(({ metadata }) => batchEntry(metadata.uid))]);
  // A restored run has no Runs for the jobs that it kept, but the archive has preserved their artifacts.
  return missingArtifact(plan, jobs, set, run.status?.restoredFrom ? undefined : storeEntries);
}

function gates({ run, selector, waiting, matching, now }: ActionRequest) {
  const names = (list: typeof waiting) => list.map(({ node }) => node.name);
  return { name: run.metadata.name, selector, waiting: names(waiting), matching: names(matching), now };
}

function retryOptions({ action, run, selector, now }: ActionRequest) {
  return { name: run.metadata.name, selector, restartSuccessful: action.spec.retry?.restartSuccessful === true, now };
}
