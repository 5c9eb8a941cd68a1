import { exponentialDelay } from "#util/backoff.ts";
import { parseDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import type { Run, RunPhase, RunSpec, RunStatus } from "./kinds/run.ts";
import { type Amounts, wholeNumbers } from "./quantity.ts";
import { finalRunFailures, type RunFailureReason } from "./reasons.ts";
import { runPhases } from "./run-phases.ts";

/** Accessors for a Run's spec, with defaults applied. */

const terminal: ReadonlySet<RunPhase> = new Set(["Succeeded", "Failed", "Timeout", "Cancelled"]);

/** Whether a Run in the given phase has ended. A Run without a phase is Pending. */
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
  /** The total number of attempts, at least 1. */
  readonly maxAttempts: number;
  /** Delay before the second attempt in milliseconds. */
  readonly backoffMs: number;
  /** The reasons to retry. If empty, all retryable reasons are retried. */
  readonly reasons: readonly RunFailureReason[];
}

/** The default delay before the second attempt, and the maximum delay. */
export const defaultBackoffMs = 1000;
export const maxBackoffMs = 60_000;

/** Returns the retry policy with defaults applied. The defaults are one attempt, a 1 s delay and all retryable reasons. */
export function retryOf(spec: Pick<RunSpec, "retryPolicy">): Retry {
  const policy = spec.retryPolicy;
  return {
    maxAttempts: policy?.maxAttempts ?? 1,
    backoffMs: parseDuration(policy?.backoff) ?? defaultBackoffMs,
    reasons: policy?.retryableReasons ?? [],
  };
}

/** Whether the given attempt is retried after it fails for the given reason. */
export function isRetried(retry: Retry, attempt: number, reason: RunFailureReason): boolean {
  if (attempt >= retry.maxAttempts || finalRunFailures.has(reason)) return false;
  const names = [reason, ...(kindOf[reason] ?? [])];
  return retry.reasons.length === 0 || names.some((name) => retry.reasons.includes(name));
}

/** A policy that lists the general reason also covers the more specific reason. */
const kindOf: Partial<Record<RunFailureReason, readonly RunFailureReason[]>> = {
  OutOfMemory: ["ExitNonZero", "AttemptLost"],
  PodOutOfMemory: ["AttemptLost"],
  DiskPressure: ["PodEvicted"],
};

/**
 * How often a Run can fail because other Runs used up the memory, without losing an attempt. There is a limit because the Run
 * may be the cause itself, and allocate too quickly to be detected.
 */
const maxExcused = 3;

/**
 * Returns the policy with one extra attempt for each attempt that failed because other Runs used up the memory, including the
 * current attempt.
 */
export function withExcused(
  retry: Retry,
  { attempts = [] }: Pick<RunStatus, "attempts">,
  reason: RunFailureReason,
): Retry {
  const lost = [...attempts, { reason }].filter((attempt) => attempt.reason === "PodOutOfMemory").length;
  const isExcused = reason === "PodOutOfMemory" && lost <= maxExcused;
  return { ...retry, maxAttempts: retry.maxAttempts + Math.min(lost, maxExcused), ...(isExcused && { reasons: [] }) };
}

/**
 * Returns the deadline of a Run's attempt, in milliseconds since the epoch. Returns undefined if the Run has no timeout or has
 * not been claimed.
 */
export function deadlineOf({ spec, status }: Pick<Run, "spec" | "status">): number | undefined {
  const [timeout, start] = [timeoutOf(spec), parseTime(status?.startTime)];
  return timeout === undefined || start === undefined ? undefined : start + timeout;
}

/** Returns the delay in milliseconds after the given attempt (counted from 1) fails. The delay doubles each time, up to 60 s. */
export function backoffAfter(retry: Retry, attempt: number): number {
  return exponentialDelay(attempt, retry.backoffMs, maxBackoffMs);
}

/** An agent is considered lost if it has not ended an attempt this many milliseconds after the deadline. */
export const silenceMs = 60_000;
