import { batchEntry } from "#api/batches.ts";
import type { AppliedAction, JobStatus, StepStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { type PassTime, passTime } from "#kube/pass-time.ts";
import { cancelReasons } from "#machines/job/status.ts";
import { withHistory } from "#machines/lib/history.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle, settling, step } from "#machines/lib/settle.ts";
import { interruptJobs } from "#machines/workflow-run/interrupt.ts";
import {
  restoreWorkflowRun,
  type WorkflowRunEffect,
  type WorkflowRunEvent,
  type WorkflowRunSnapshot,
  workflowRunMachine,
  workflowRunStatus,
} from "#machines/workflow-run/machine.ts";
import { jsonEqual } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { parseTime } from "#util/time.ts";
import { finish, type Work } from "#util/work.ts";
import { drain } from "../actions/drain.ts";
import { GroupMemberships, hasTurn, whySuperseded } from "../concurrency/memberships.ts";
import { advanceJobs, type EffectOfJob, type Pass } from "../job/advance-jobs.ts";
import { valuesOf } from "../job/context.ts";
import type { Ending } from "../job/observe-start.ts";
import { Budget, shortMessage } from "../status/budget.ts";
import { withLatestCommit } from "./latest-commit.ts";
import type { Seen } from "./observed-state.ts";
import { outputsSoFar, specObservers, whyDefinitionIsLost, workflowRunObservers } from "./observers.ts";

/** An effect to perform after the status is stored, with the job that it belongs to. */
export type Effect = (WorkflowRunEffect & { readonly job?: undefined }) | EffectOfJob;

export interface Advanced {
  readonly status: WorkflowRunStatus;
  readonly changed: boolean;
  readonly effects: readonly Effect[];
  /** The results of the actions in this pass. */
  readonly answers: readonly AppliedAction[];
  /** The actions that changed something. */
  readonly applied: readonly AppliedAction[];
}

/**
 * Runs one pass over a WorkflowRun, bottom-up. It advances the steps, then their job, and then the run, each with its own
 * statechart. Jobs are processed in dependency order, so everything that becomes possible happens in this pass.
 */
export function advance(seen: Seen, now: number): Advanced {
  return finish(advancing(seen, passTime(now)));
}

/**
 * Runs the same pass, but yields after each job. Otherwise hundreds of instances that start at once would block the controller
 * for too long.
 */
export function* advancing(gathered: Seen, { now, hasPassed }: PassTime): Work<Advanced> {
  const seen = withLatestCommit(gathered);
  const before = restoreWorkflowRun(seen.run.status);
  const effects = new Map<string, Effect>();
  const add = (effect: Effect) => effects.set(JSON.stringify(effect), effect);

  const { reported, pending } = seen.inbox;
  const tidied =
    reported.length === 0
      ? before
      : step(workflowRunMachine, before, { type: "FORGET_ACTIONS", uids: reported }).snapshot;
  const runSeen = { ...seen, now, hasPassed };
  const informed = settle({
    machine: workflowRunMachine,
    snapshot: tidied,
    observe: (snapshot) => nextEvent(workflowRunMachine, snapshot, specObservers, runSeen),
  });
  const plan = seen.source.kind === "plan" && seen.source.compiled.ok ? seen.source.compiled.plan : undefined;
  const batches = [...(seen.batches?.values() ?? [])].flatMap((found) =>
    found.kind === "owned" ? [found.object] : [],
  );
  const drained = drain(informed.snapshot, pending, {
    run: seen.run,
    root: seen.root,
    ...(plan !== undefined && { plan }),
    isGraphUnavailable: seen.source.kind === "unavailable",
    ...(seen.heldBy !== undefined && { heldBy: seen.heldBy }),
    waitingBelow: () => seen.waitingBelow(),
    runUids: new Set([
      ...[...seen.runs.values()].flatMap((found) => (found.kind === "owned" ? [found.object.metadata.uid] : [])),
      ...batches.map(({ metadata }) => batchEntry(metadata.uid)),
    ]),
    batches,
    outputsSoFar: (status) => outputsSoFar(seen, status),
    budget: new Budget(seen.run.status),
    now,
  });
  const isReopened = informed.snapshot.hasTag("terminal") && !drained.snapshot.hasTag("terminal");
  const settled = yield* settling({
    machine: workflowRunMachine,
    snapshot: drained.snapshot,
    *observe(snapshot): Work<WorkflowRunEvent | undefined> {
      if (isReopened) return undefined;
      if (plan !== undefined && workflowRunMachine.states[snapshot.value]?.transitions.has("JOBS")) {
        const moved = yield* advanceMembers({ seen, plan, now, hasPassed, add }, workflowRunStatus(snapshot));
        if (moved !== undefined) return moved;
      }
      return nextEvent(workflowRunMachine, snapshot, workflowRunObservers, runSeen) ?? abandonJobs(seen, snapshot, now);
    },
  });
  for (const effect of settled.effects) add(effect);
  const { answers, applied, history } = drained;
  // Record all of them for a replay after a crash. An action that changed nothing might change something when it is replayed.
  const recorded =
    settled.snapshot !== before && answers.length > 0
      ? step(workflowRunMachine, settled.snapshot, { type: "RECORD_ACTIONS", records: answers, history }).snapshot
      : settled.snapshot;
  const taken = [...informed.taken, ...drained.taken, ...settled.taken];
  const status = withHistory("WorkflowRun", seen.run, workflowRunStatus(recorded), taken, now);
  const due = [...effects.values()].filter((effect) => isDue(effect, status));
  due.sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type));
  return { status, changed: recorded !== before, effects: due, answers, applied };
}

/** Advances the jobs as far as the run's concurrency group allows. */
function* advanceMembers(
  over: Pick<Pass, "seen" | "plan" | keyof PassTime | "add">,
  status: WorkflowRunStatus,
): Work<WorkflowRunEvent | undefined> {
  const { seen, plan, now } = over;
  const isStopping = status.phase === "Stopping";
  const superseded = whySuperseded(status.concurrency?.find(({ job }) => job === undefined));
  // The jobs wait until the run's statechart has handled SUPERSEDED.
  if (superseded !== undefined && !isStopping) return undefined;
  const memberships = new GroupMemberships(status, seen.turns);
  if (plan.concurrency !== undefined && !isStopping)
    memberships.join(undefined, plan.concurrency, { ...valuesOf(seen) }, now);
  const mayWork = plan.concurrency === undefined || hasTurn(memberships.of());
  const ending = endingOf(status, mayWork);
  const jobs =
    mayWork || isStopping ? yield* advanceJobs({ ...over, memberships, ending }, status) : (status.jobs ?? {});
  const concurrency = memberships.left(jobs);
  return jobs === status.jobs && jsonEqual(concurrency, status.concurrency ?? [])
    ? undefined
    : { type: "JOBS", jobs, concurrency };
}

/** Without a definition, the jobs cannot stop in the usual way. The follow-ups terminate their children instead. */
function abandonJobs(seen: Seen, { value, context }: WorkflowRunSnapshot, now: number): WorkflowRunEvent | undefined {
  if (value !== "Stopping" || whyDefinitionIsLost(seen, context.status) === undefined) return undefined;
  return { type: "JOBS", jobs: interruptJobs(context.status.jobs, { message: "the run lost its definition", now }) };
}

/** Whether the status at the end of the pass still needs a child that was requested during the pass. */
function isDue(effect: Effect, { jobs }: WorkflowRunStatus): boolean {
  switch (effect.type) {
    case "createWorkspace": {
      const job = jobs?.[effect.job];
      if (job === undefined || hasEnded(job.phase)) return false;
      return (job.attempt ?? 1) === effect.attempt && (job.collision ?? 0) === effect.collision;
    }
    case "createRun": {
      const step = stepOf(jobs?.[effect.job], effect);
      return step?.phase === "Running" && step.runName === effect.runName;
    }
    case "createChild": {
      const job = jobs?.[effect.job];
      return job?.phase === "Running" && (job.workflowRunName ?? job.batchName) === effect.name;
    }
    default:
      return true;
  }
}

/** A workspace is created before the Runs that refer to it, and a replaced Run is removed before its successor is created. */
const order: readonly Effect["type"][] = [
  "createSnapshot",
  "createWorkspace",
  "deleteRun",
  "createRun",
  "createChild",
  "cancelRun",
];

/** Returns a step of a job, or of an Action that one of its steps uses. */
export function stepOf(
  job: JobStatus | undefined,
  { step, parent }: { readonly step: string; readonly parent?: string },
): NonNullable<StepStatus["steps"]>[number] | undefined {
  const steps = parent === undefined ? job?.steps : job?.steps?.find(({ name }) => name === parent)?.steps;
  return steps?.find(({ name }) => name === step);
}

function endingOf({ phase, reason, message, stopTime }: WorkflowRunStatus, mayWork: boolean): Ending | undefined {
  if (phase !== "Stopping") return undefined;
  return {
    reason: cancelReasons.find((each) => each === reason) ?? "TimedOut",
    // The run's status has the full message. Each job repeats only its beginning.
    message: clip(message ?? "the run is stopping", 2 * shortMessage),
    ...(reason !== "Terminated" && mayWork && { hasCleanupJobs: true, timedOutAt: parseTime(stopTime) }),
  };
}
