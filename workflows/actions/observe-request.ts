import { batchEntry } from "#api/batches/children.ts";
import { describeContinuation } from "#api/workflows/continuation.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { LastAttempt } from "#machines/workflow-action/facts.ts";
import type { workflowActionMachine } from "#machines/workflow-action/machine.ts";
import { gateValues, valuesByName } from "../gates/outputs.ts";
import { outputsUseInputs } from "../inputs/input-use.ts";
import { instanceKeys } from "../retry/job-work.ts";
import { neededArtifacts } from "../retry/retry-artifacts.ts";
import { hasRunAfter, mayUndoAnything, workAtRisk } from "../retry/undone-jobs.ts";
import { ownerOf } from "../runs/calls.ts";
import { bytesOf, freeBytes, freeBytesForInputs } from "../runs/status-budget.ts";
import type { AttemptPlan, NextAttemptContext } from "./attempt.ts";
import { approvalRequestOf } from "./gates.ts";
import { passedGates, selectedJobs, suppliedOutputs } from "./observe-skip.ts";
import type { ActionContext } from "./request.ts";
import { reusedArtifactFacts } from "./reused-artifacts.ts";

/** Reports what a WorkflowAction requests, and the state of its run after the preceding actions. */
export const requestObservers: Observers<typeof workflowActionMachine, ActionContext> = {
  REQUEST_SEEN: ({ action, run, snapshot, now }) => ({
    name: run.metadata.name,
    verb: action.spec.action,
    phase: snapshot.value,
    runReason: snapshot.context.status.reason,
    now,
  }),
  RETRY_REQUESTED(request) {
    const { action, retry } = request.action.spec;
    if (action !== "Retry") return undefined;

    const setsInputs = Object.keys(retry?.inputs ?? {}).length > 0;
    return { ...retryOptions(request), ...lastAttempt(request), setsInputs };
  },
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
  APPROVERS_SEEN({ action, snapshot, selector, matching, approval, now }) {
    if (action.spec.action !== "Resume" || matching.length === 0) return undefined;

    const suspended = snapshot.context.status.suspended === true;
    return { ...approval, requests: matching.map(approvalRequestOf), selector, suspended, now };
  },
  GATE_OUTPUTS_SEEN({ action, approvable, supplied, snapshot, now }) {
    if (action.spec.action !== "Resume" || approvable.length === 0) return undefined;

    const values = approvable.map(({ node, work }) => {
      const outputs = gateValues(work.outputs, supplied);
      return { gate: node.name, outputs, bytes: bytesOf(valuesByName(outputs)) };
    });
    return { gates: values, supplied: Object.keys(supplied), freeBytes: freeBytes(snapshot.context.status), now };
  },
  INPUTS_INVALID(request) {
    const result = request.retryResult();
    return result?.ok === false ? { message: result.message, now: request.now } : undefined;
  },
  RETRY_PLANNED(request) {
    const result = request.retryResult();
    if (!result?.ok) return undefined;

    const { context, nextJobs, partialJobs } = result.attempt;
    const { plan, jobs, set, changedInputs } = context;
    return {
      ...retryOptions(request),
      jobIds: [...set.keys()],
      changedInputs: [...changedInputs],
      outputsUseChangedInputs: outputsUseInputs(plan, changedInputs),
      neededArtifacts: artifactsOf(request, context),
      ...reusedArtifactFacts(result.attempt),
      partialJobs,
      ignoreCleanup: context.options.ignoreCleanup === true,
      // The jobs may be stored in pages, so the space that they free is not available for the inputs.
      addedBytes: bytesOf(result.inputFields) + Math.max(0, bytesOf(nextJobs) - bytesOf(jobs)),
      freeBytes: freeBytesForInputs(request.run.status),
    };
  },
  SKIP_PLANNED(request) {
    const { action, selector, snapshot, skipResult: result } = request;
    if (action.spec.action !== "Skip") return undefined;
    return {
      ...lastAttempt(request),
      selector,
      selected: result ? selectedJobs(result) : [],
      gates: result ? passedGates(result) : [],
      neededArtifacts: result ? artifactsOf(request, result.attempt.context) : [],
      ...(result ? reusedArtifactFacts(result.attempt) : { reusedArtifacts: [], repeatCommand: "" }),
      outputs: suppliedOutputs(action.spec.skip?.outputParameters),
      freeBytes: freeBytes(snapshot.context.status),
    };
  },
  LATER_EVENTS_SEEN(request) {
    const { action, continuation, skipResult, now } = request;
    const retryResult = request.retryResult();
    const attempt = retryResult?.ok ? retryResult.attempt : skipResult?.attempt;
    if (attempt === undefined) return undefined;

    const { ignoreContinuation = false, ignoreCleanup = false } = { ...action.spec.retry, ...action.spec.skip };
    return {
      continuation: continuation && describeContinuation(continuation),
      ignoreContinuation,
      possiblyUndone: possiblyUndone(attempt),
      ignoreCleanup,
      now,
    };
  },
};

function lastAttempt({ run, snapshot, plan, now }: ActionContext): LastAttempt {
  return {
    name: run.metadata.name,
    phase: snapshot.value,
    parent: ownerOf(run)?.name,
    hasJobs: snapshot.context.status.jobs !== undefined,
    hasWorkflow: plan !== undefined,
    now,
  };
}

function artifactsOf({ run, runUids = [], batches = [] }: ActionContext, { plan, jobs, set }: NextAttemptContext) {
  const storeEntries = new Set([...runUids, ...batches.map(({ metadata }) => batchEntry(metadata.uid))]);
  // A restored run has no Runs for the jobs that it kept, but the archive has preserved their artifacts.
  return [...neededArtifacts(plan, jobs, set, run.status?.restoredFrom ? undefined : storeEntries)];
}

function gates({ run, selector, waiting, matching, now }: ActionContext) {
  const names = (list: typeof waiting) => list.map(({ node }) => node.name);
  return { name: run.metadata.name, selector, waiting: names(waiting), matching: names(matching), now };
}

function retryOptions({ action, run, selector, now }: ActionContext) {
  return { name: run.metadata.name, selector, restartSuccessful: action.spec.retry?.restartSuccessful === true, now };
}

/** Returns the jobs whose kept work is needed again after a cleanup job without `undoes`, at every depth. */
function possiblyUndone(attempt: AttemptPlan, prefix = ""): { job: string; cleanup: string }[] {
  const { context, nextJobs, keptCalls, keptBatches } = attempt;
  const { plan, jobs, set } = context;
  const idsOf = (id: string) => [id, ...instanceKeys(jobs, id)];
  const isKept = (id: string) => idsOf(id).some((key) => nextJobs[key]?.phase === "Succeeded");
  const isPartlyKept = (id: string) => idsOf(id).some((key) => keptCalls.has(key) || keptBatches.get(key));
  // A GitHub file cannot have `undoes`, and GitHub reruns failed jobs whatever has run after them.
  const cleanupJobs = plan.github ? [] : [...plan.jobs.values()].filter(mayUndoAnything);
  const ownPairs = cleanupJobs.flatMap((cleanup) => {
    const fullyKept = workAtRisk(cleanup, context, set).filter(isKept);
    const partial = [...set.keys()].filter((id) => isPartlyKept(id) && hasRunAfter(cleanup, id, jobs));
    return [...fullyKept, ...partial].map((id) => ({ job: prefix + id, cleanup: prefix + cleanup.id }));
  });
  return [...ownPairs, ...[...keptCalls].flatMap(([caller, inner]) => possiblyUndone(inner, `${prefix}${caller}/`))];
}
