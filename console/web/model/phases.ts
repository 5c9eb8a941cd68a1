import type { RunPhase } from "#api/kinds/run.ts";
import type { JobPhase, JobStatus, StepPhase, WorkflowRun, WorkflowRunPhase } from "#api/kinds/workflow-run.ts";
import { isRejectedRun } from "#api/workflows/summary.ts";
import { type DisplayPhase, displayPhase, displayRunPhases, groupPhase } from "#sdk/workflows/display-phase.ts";

export type AnyPhase = WorkflowRunPhase | JobPhase | StepPhase | RunPhase;

/** The appearance of a phase. Each has a distinct shape, because not everyone can distinguish colors. */
export type PhaseStyle = "waiting" | "stuck" | "running" | "paused" | "ending" | "good" | "bad" | "left" | "skipped";

const phaseStyles: Readonly<Record<string, PhaseStyle>> = {
  Pending: "waiting",
  Waiting: "waiting",
  Queued: "waiting",
  Stuck: "stuck",
  Scheduled: "waiting",
  Running: "running",
  Ready: "good",
  Finalizing: "running",
  Paused: "paused",
  Suspended: "paused",
  Stopping: "ending",
  Terminating: "ending",
  Succeeded: "good",
  Bound: "good",
  Progressing: "running",
  Deployed: "good",
  Serving: "good",
  Superseded: "left",
  Abandoned: "left",
  Failed: "bad",
  Timeout: "bad",
  Lost: "bad",
  Cancelled: "left",
  Rejected: "left",
  Stopped: "left",
  Terminated: "left",
  Skipped: "skipped",
  Released: "left",
} satisfies Record<AnyPhase, PhaseStyle> & Record<string, PhaseStyle>;

export const phaseStyleOf = (phase: string): PhaseStyle => phaseStyles[phase] ?? "waiting";

/**
 * Returns the word for the state of a WorkflowRun. The API stores a run that someone stopped as `Failed`, with a
 * reason.
 */
export function runOutcome(status: { readonly phase: string; readonly reason?: string } | undefined): string {
  const { phase = "Pending", reason } = status ?? {};
  return phase === "Failed" && (reason === "Stopped" || reason === "Terminated") ? reason : phase;
}

/**
 * Like {@link runOutcome}, but a run that only waits is not `Running`, and a rejected run is not `Failed`. Filters use
 * the stored phase.
 */
export function shownOutcome(run: WorkflowRun, phaseOf = displayRunPhases([])): string {
  if (run.status?.phase === "Failed" && isRejectedRun(run.status)) return "Rejected";
  return run.status?.phase === "Running" ? phaseOf(run) : runOutcome(run.status);
}

/** Returns the phase to display for a job or its step. A matrix or a call shows what its members are waiting for. */
export function jobPhase({ status, children }: JobTree, step?: { readonly phase: StepPhase }): DisplayPhase {
  if (step !== undefined || children.length === 0) return displayPhase(status, step);

  const members = children.map((child) => jobPhase(child));
  return groupPhase(status.phase, members);
}

interface JobTree {
  readonly status: JobStatus;
  readonly children: readonly JobTree[];
}
