import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { Reason } from "#api/reasons.ts";
import { backoffAfter, type Retry } from "#api/runs.ts";
import { holds } from "./conditions.ts";
import { headOf, type JobContext } from "./job-context.ts";

/** Evaluates `continue-on-error` for a job that is failing. Returns the marker for its event, or nothing. */
export function continuedMarker(context: JobContext): { readonly continued?: true } {
  const isPassed = holds(context.job.continueOnError, () => ({ ok: true, values: headOf(context) }));
  return isPassed ? { continued: true } : {};
}

/**
 * Returns the next attempt of a job that is about to fail, if its `retry` setting allows one. A Retry action resets the
 * count.
 */
export function nextAttempt(
  { job, now }: JobContext,
  { attempt = 1, opened }: JobStatus,
  why: { readonly reason: Reason; readonly message: string },
):
  | { readonly type: "RETRY"; readonly reason: Reason; readonly message: string; notBefore: number; now: number }
  | undefined {
  const { retry } = job;
  const made = attempt - (opened?.attempt ?? 1) + 1;
  if (retry === undefined || made >= retry.attempts) return undefined;
  const policy: Retry = { maxAttempts: retry.attempts, backoffMs: retry.backoffMs, reasons: [] };
  return { type: "RETRY", ...why, notBefore: now + backoffAfter(policy, made), now };
}
