import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { exitOf } from "#api/logs/exit-message.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { needsAction } from "#api/status/action-required.ts";
import { type JobTimes, queuedMsOf, runningMsOf } from "#api/workflows/job-times.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isComparison } from "#api/workflows/shown-jobs.ts";
import { displayStepName } from "#api/workflows/step-title.ts";
import { printable } from "#sdk/text.ts";
import { notableReason } from "#sdk/workflows/condense-tree.ts";
import { awaitsPod, displayPhase } from "#sdk/workflows/display-phase.ts";
import { noneUsed, type UsedRuns, usedBy } from "#sdk/workflows/used-runs.ts";
import { formatDuration } from "#util/duration.ts";
import { stableJson } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { stepLabel } from "./label.ts";
import { hasSameCause, stuckJobs, stuckLines, withoutStuckSteps } from "./stuck.ts";
import { hasMultipleExecutions, type View, type Wait } from "./view.ts";

/** The phase of a step, job or Run, and the line that reports it. */
interface Fact {
  readonly phase: string;
  readonly attempt: number;
  /** Formatted on demand, because each update of a large run changes only a few facts. */
  readonly line: () => string;
}

/** A new phase of the step, job or Run that `key` identifies. */
export interface Change {
  readonly line: string;
  readonly key: string;
  /** Set if a running step has started or stopped waiting for capacity. */
  readonly queue?: "joined" | "left";
}

/**
 * Returns one line for each change between two views: `build/checkout Running`, `build/checkout Succeeded 0.2s`. It
 * compares states, so a missed view can omit lines but never produces a wrong one.
 *
 * @param accept is called for each new phase, and returns whether to include its line
 */
export function changeLines(before: View | undefined, after: View, accept = (_: Change) => true): string[] {
  const old = before === undefined ? new Map<string, Fact>() : factsOf(before);
  const changes: Change[] = [];
  for (const [key, { phase, attempt, line }] of factsOf(after)) {
    const known = old.get(key);
    const from = known?.attempt === attempt ? known.phase : undefined;
    if (from === "Running" && awaitsPod(phase)) changes.push({ key, line: line(), queue: "joined" });
    else if (awaitsPod(from) && phase === "Running") changes.push({ key, line: line(), queue: "left" });
    else if (from !== phase) changes.push({ key, line: line() });
  }

  return [...changes.filter(accept).map(({ line }) => line), ...newWaitLines(before, after)];
}

function newWaitLines(before: View | undefined, after: View): string[] {
  const stuck = stuckJobs(after);
  const stuckBefore = before === undefined ? [] : stuckJobs(before);
  const newlyStuck = stuck.filter((job) => !stuckBefore.some((known) => hasSameCause(known, job)));

  const reported = new Set((before?.waits ?? []).map(waitKey));
  const newWaits = withoutStuckSteps(after.waits, stuck).filter((wait) => !reported.has(waitKey(wait)));
  return [...newWaits.map(waitLine), ...stuckLines(newlyStuck)];
}

const waitKey = ({ label, reason, text }: Wait) => `${label}\n${reason}\n${needsAction({ reason, message: text })}`;

export function waitLine({ label, reason, text }: Wait): string {
  return `${label} is waiting: ${reason}: ${printable(text)}`;
}

function factsOf(view: View): Map<string, Fact> {
  const hasMultiple = hasMultipleExecutions(view);
  return new Map([
    ...view.workflowRuns.flatMap((run) => {
      const label = (path: readonly string[]) => stepLabel(run.metadata.name, path, hasMultiple);
      return [...workflowFacts(run, view.used ?? noneUsed, [], label)];
    }),
    ...view.runs.flatMap((run) => [...runFacts(run)]),
  ]);
}

type Label = (path: readonly string[]) => string;

/** A Retry can change the ID of an instance, but not its values. Instances with the same values are counted. */
function jobIdentifier(): (id: string, job: JobStatus) => string {
  const counts = new Map<string, number>();
  return (id, { matrix }) => {
    if (matrix === undefined) return id;

    const values = `${id.split(".")[0]} ${stableJson(matrix)}`;
    const count = (counts.get(values) ?? 0) + 1;
    counts.set(values, count);
    return `${values} #${count}`;
  };
}

function* workflowFacts(
  run: WorkflowRun,
  used: UsedRuns,
  parents: readonly string[],
  label: Label,
): Iterable<[string, Fact]> {
  const identify = jobIdentifier();
  for (const [id, job] of Object.entries(run.status?.jobs ?? {})) {
    const path = [...parents, id];
    // A run that is retried from the archive keeps its name, but not its UID.
    const key = `${run.metadata.name}/${identify(id, job)}`;
    if (isComparison(id, run.status) && job.phase !== "Failed") continue;
    if (job.origin !== undefined) {
      const line = `${label(path)} ${job.phase} (kept from ${job.origin.name})`;
      yield [`${key} kept`, { phase: job.phase, attempt: 1, line: () => line }];
      continue;
    }

    for (const former of job.attempts ?? []) {
      yield fact(`${key} ${former.number}`, label(path), { ...former, attempt: former.number });
    }

    const withDisplayPhase = (step: StepStatus) => ({ ...step, phase: displayPhase(job, step) });
    for (const step of job.steps ?? []) {
      for (const inner of step.steps ?? []) {
        if (inner.phase === "Waiting") continue;

        yield fact(
          `${key}/${step.name}/${inner.name}`,
          label([...path, step.name, displayStepName(inner)]),
          withDisplayPhase(inner),
        );
      }

      if (step.phase !== "Waiting")
        yield fact(`${key}/${step.name}`, label([...path, displayStepName(step)]), withDisplayPhase(step));
    }

    const child = usedBy(job, used, path.length);
    if (child !== undefined) yield* workflowFacts(child, used, path, label);
    // While a job is running, only its steps are reported.
    if (hasEnded(job.phase)) yield fact(`${key} ${job.attempt ?? 1}`, label(path), job);
  }
}

function* runFacts(run: Run): Iterable<[string, Fact]> {
  const { status, metadata } = run;
  if (status === undefined) return;

  const waitsForRetry = status.phase === "Pending" && status.reason === "BackingOff";
  if (status.phase !== "Running" && !waitsForRetry && !isTerminal(status.phase)) return;

  yield fact(`${metadata.uid}`, metadata.name, status);
}

type ReportedStatus = Pick<
  JobStatus & StepStatus & NonNullable<Run["status"]>,
  "reason" | "message" | "attempt" | "startTime" | "completionTime"
> & {
  readonly phase: string;
};

function fact(key: string, label: string, status: ReportedStatus): [string, Fact] {
  const { phase, attempt = 1 } = status;
  const number = attempt > 1 ? ` (attempt ${attempt})` : "";
  const line = () => `${label} ${phase}${number}${durationOf(status)}${reasonText(status)}`;
  return [key, { phase, attempt, line }];
}

function durationOf(times: JobTimes): string {
  const end = parseTime(times.completionTime);
  const runningMs = end === undefined ? undefined : runningMsOf(times, end);
  if (end === undefined || runningMs === undefined) return "";

  const waitedMs = queuedMsOf(times, end);
  const format = (ms: number) => formatDuration(Math.round(ms / 10) * 10);
  return waitedMs > 0 ? ` ${format(runningMs)} (waited ${format(waitedMs)})` : ` ${format(runningMs)}`;
}

/** Explains a wait. For finished work, it returns only a short reason, because the final summary has the errors. */
function reasonText({ phase, reason, message = "" }: ReportedStatus): string {
  if (phase === "Succeeded" || phase === "Running") return "";

  const [first = ""] = message.split("\n");
  const isFinished = ["Failed", "Timeout", "Cancelled", "Skipped"].includes(phase);
  // The cause of a stuck step has a separate line. The step keeps the cause while it is stopping.
  if (!isFinished && needsAction({ reason, message })) return "";

  const parts = isFinished ? [notableReason(reason) ?? (reason === "ExitNonZero" && exitOf(message))] : [reason, first];
  const text = parts.filter(Boolean).join(": ");
  return text === "" || text === phase ? "" : ` ${printable(text)}`;
}
