import { parseDuration } from "./duration.ts";
import type { Run, RunPhase, RunSpec, RunStatus } from "./kinds/run.ts";
import { type Amounts, wholeNumbers } from "./quantity.ts";
import { finalRunFailures, type RunFailureReason } from "./reasons.ts";
import { runPhases } from "./run-phases.ts";
import { parseTime } from "./time.ts";

/** Accessors for a Run's spec, with defaults applied. */

const terminal: ReadonlySet<RunPhase> = new Set(["Succeeded", "Failed", "Timeout", "Cancelled"]);

/** Whether a Run in that phase has ended; a Run without a phase is Pending. */
export function isTerminal(phase: RunPhase | undefined): boolean {
  return phase !== undefined && terminal.has(phase);
}

/** A field selector for unfinished Runs. Finished Runs drop out of the watch, which frees the watcher's memory. */
export const unfinishedRuns = runPhases
  .filter(isTerminal)
  .map((phase) => `status.phase!=${phase}`)
  .join(",");

/**
 * Returns the logical capacity that a Run uses: its requests, with `runs: 1` by default. Returns `undefined` if a request is not
 * an integer. Such a Run can never be scheduled (InvalidResources).
 */
export function requestsOf(spec: Pick<RunSpec, "resources">): Amounts | undefined {
  return wholeNumbers({ runs: 1, ...spec.resources?.requests });
}

/** Returns the timeout of one attempt in milliseconds, or `undefined` if there is no limit. */
export function timeoutOf(spec: Pick<RunSpec, "timeout">): number | undefined {
  return parseDuration(spec.timeout);
}

/** Returns the Run's execution mode, which defaults to `task`. */
export function modeOf(spec: Pick<RunSpec, "mode">): "task" | "function" | "session" {
  if (spec.mode?.session !== undefined) return "session";
  return spec.mode?.function === undefined ? "task" : "function";
}

export interface Retry {
  /** Attempts in all, from 1. */
  readonly maxAttempts: number;
  /** Delay before the second attempt in milliseconds. */
  readonly backoffMs: number;
  /** The reasons to retry. If empty, all retryable reasons are retried. */
  readonly reasons: readonly RunFailureReason[];
}

/** The default delay before the second attempt, and the maximum delay. */
export const defaultBackoffMs = 1000;
export const maxBackoffMs = 60_000;

/** The retry policy after defaults: one attempt, 1 s, every reason that can be retried. */
export function retryOf(spec: Pick<RunSpec, "retryPolicy">): Retry {
  const policy = spec.retryPolicy;
  return {
    maxAttempts: policy?.maxAttempts ?? 1,
    backoffMs: parseDuration(policy?.backoff) ?? defaultBackoffMs,
    reasons: policy?.retryableReasons ?? [],
  };
}

/** Whether an attempt of that number that failed for that reason is followed by another one. */
export function isRetried(retry: Retry, attempt: number, reason: RunFailureReason): boolean {
  if (attempt >= retry.maxAttempts || finalRunFailures.has(reason)) return false;
  const names = [reason, ...(kindOf[reason] ?? [])];
  return retry.reasons.length === 0 || names.some((name) => retry.reasons.includes(name));
}

/** A policy that lists the general reason also covers the more specific reason. */
const kindOf: Partial<Record<RunFailureReason, readonly RunFailureReason[]>> = {
  OutOfMemory: ["ExitNonZero", "AttemptLost"],
  PodOutOfMemory: ["AttemptLost"],
};

/** So often the memory that others took costs a Run no attempt. Not for ever: it may be the one to blame, and too quick to be seen. */
const maxExcused = 3;

/** The policy with one attempt more for each that a Run lost for the memory of others, the one that fails now included. */
export function withExcused(
  retry: Retry,
  { attempts = [] }: Pick<RunStatus, "attempts">,
  reason: RunFailureReason,
): Retry {
  const lost = [...attempts, { reason }].filter((attempt) => attempt.reason === "PodOutOfMemory").length;
  const isExcused = reason === "PodOutOfMemory" && lost <= maxExcused;
  return { ...retry, maxAttempts: retry.maxAttempts + Math.min(lost, maxExcused), ...(isExcused && { reasons: [] }) };
}

/** When the attempt of a Run is out of time, milliseconds since the epoch; undefined without a limit, and before its claim. */
export function deadlineOf({ spec, status }: Pick<Run, "spec" | "status">): number | undefined {
  const [timeout, start] = [timeoutOf(spec), parseTime(status?.startTime)];
  return timeout === undefined || start === undefined ? undefined : start + timeout;
}

/** Delay in milliseconds after the failure of that attempt (from 1): doubles each time, at most 60 s. */
export function backoffAfter(retry: Retry, attempt: number): number {
  return Math.min(maxBackoffMs, retry.backoffMs * 2 ** Math.max(0, attempt - 1));
}

/** An agent that has not ended an attempt this long after its deadline is taken for lost, milliseconds. */
export const silenceMs = 60_000;
