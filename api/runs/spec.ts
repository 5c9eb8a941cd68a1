import { exponentialDelay } from "#util/backoff.ts";
import { parseDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import type { Run, RunPhase, RunSpec } from "../kinds/run.ts";
import { type Amounts, amountsOf } from "../kubernetes/quantity.ts";
import { finalRunFailures, type RunFailureReason } from "../status/reasons.ts";
import { runPhases } from "./phases.ts";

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
 * Returns the logical capacity that a Run uses: its requests, with `runs: 1` by default. Returns `undefined` if a
 * request is invalid. Such a Run can never be scheduled (InvalidResources).
 */
export function requestsOf(spec: Pick<RunSpec, "resources">): Amounts | undefined {
  return amountsOf({ runs: 1, ...spec.resources?.requests });
}

export const defaultInstallMs = 600_000;

/** Returns the timeout of one attempt in milliseconds, or `undefined` if there is no limit. */
export function timeoutOf(spec: Pick<RunSpec, "timeout">): number | undefined {
  return parseDuration(spec.timeout);
}

/** Returns the Run's execution mode, which defaults to `task`. */
export function modeOf(spec: Pick<RunSpec, "mode">): "task" | "function" | "session" {
  if (spec.mode?.session !== undefined) return "session";
  return spec.mode?.function === undefined ? "task" : "function";
}

/** Returns the `shared` of a task or a session. */
export const sharedOf = ({ mode }: Pick<RunSpec, "mode">) => mode?.task?.shared ?? mode?.session?.shared;

/** Which failures a Run, a step or a job retries, and after which delay. */
export interface RetryRules {
  /** Delay before the second attempt in milliseconds. */
  readonly backoffMs: number;
  /** Defaults to one minute. */
  readonly maxBackoffMs?: number;
  /** A failure is retried if either list contains it, or if both lists are empty. */
  readonly reasons?: readonly RunFailureReason[];
  readonly exitCodes?: readonly number[];
}

export interface Retry extends RetryRules {
  /** The total number of attempts, at least 1. */
  readonly maxAttempts: number;
  readonly reasons: readonly RunFailureReason[];
}

export interface FailureCause {
  readonly reason?: string | undefined;
  readonly exitCode?: number | undefined;
}

/** The default delay before the second attempt, and the default for the maximum delay. */
export const defaultBackoffMs = 1000;
export const defaultMaxBackoffMs = 60_000;

/**
 * Returns the retry policy with defaults applied. The defaults are one attempt, a 1 s delay and all retryable reasons.
 */
export function retryOf(spec: Pick<RunSpec, "retryPolicy">): Retry {
  const policy = spec.retryPolicy;
  const maxBackoffMs = parseDuration(policy?.maxBackoff);
  return {
    maxAttempts: policy?.maxAttempts ?? 1,
    backoffMs: parseDuration(policy?.backoff) ?? defaultBackoffMs,
    reasons: policy?.retryableReasons ?? [],
    ...(maxBackoffMs !== undefined && { maxBackoffMs }),
    ...(policy?.retryableExitCodes && { exitCodes: policy.retryableExitCodes }),
  };
}

/** Whether the given attempt is retried after it fails for the given reason. */
export function isRetried(retry: Retry, attempt: number, reason: RunFailureReason, exitCode?: number): boolean {
  return attempt < retry.maxAttempts && !finalRunFailures.has(reason) && selectsFailure(retry, { reason, exitCode });
}

export function selectsFailure(
  { reasons = [], exitCodes = [] }: RetryRules,
  { reason = "", exitCode = 0 }: FailureCause,
): boolean {
  if (reasons.length === 0 && exitCodes.length === 0) return true;
  return exitCodes.includes(exitCode) || reasons.some((each) => each === reason || kindOf[reason]?.includes(each));
}

/** A policy that lists the general reason also covers the more specific reason. */
const kindOf: Readonly<Record<string, readonly RunFailureReason[]>> = {
  OutOfMemory: ["ExitNonZero", "AttemptLost"],
  PodOutOfMemory: ["AttemptLost"],
  DiskPressure: ["PodEvicted"],
};

/**
 * Returns the deadline of a Run's attempt, in milliseconds since the epoch. Returns undefined if the Run has no timeout
 * or has not been claimed. An installation has its own timeout, so the deadline is also undefined until it has ended.
 */
export function deadlineOf({ spec, status }: Pick<Run, "spec" | "status">): number | undefined {
  const timeout = timeoutOf(spec);
  const start = parseTime(status?.startTime);
  if (timeout === undefined || start === undefined || isInstalling(status)) return undefined;
  return start + installMsOf(status) + timeout;
}

/** Whether the Run is installing its dependencies, or is waiting for another Run that installs them. */
export const isInstalling = (status: { readonly reason?: string } | undefined): boolean =>
  status?.reason === "InstallingDependencies";

/** Returns how long the current attempt took to get its dependencies, or 0 if the Pod already had them. */
export function installMsOf(status: Run["status"]): number {
  const start = parseTime(status?.startTime);
  const end = parseTime(status?.installedTime);
  return start === undefined || end === undefined ? 0 : end - start;
}

/** Returns the delay in milliseconds after the given attempt (counted from 1) fails. The delay doubles each time. */
export function backoffAfter(retry: RetryRules, attempt: number): number {
  return exponentialDelay(attempt, retry.backoffMs, retry.maxBackoffMs ?? defaultMaxBackoffMs);
}

/** An agent is considered lost if it has not ended an attempt this many milliseconds after the deadline. */
export const agentLostAfterMs = 60_000;

/** Whether a Run's reason means that the pool, the cluster or a quota is full. */
export const lacksCapacity = (reason: string | undefined): boolean =>
  reason === "InsufficientCapacity" || reason === "Unschedulable";
