import type { Reason } from "#api/status/reasons.ts";
import { StatusError } from "#kube/transport.ts";

/** A problem that keeps a pool from matching its Runtime, and that an immediate retry will not fix. */
export interface Problem {
  readonly reason: Reason;
  readonly message: string;
}

/**
 * How long the pool waits before retrying after a problem, even if nothing that it watches has changed, in
 * milliseconds.
 */
export const problemRetryMs = 15_000;

/**
 * Converts the API server's rejection of an object (an invalid template, a missing permission, a policy or a quota) to
 * a problem. Other errors are transient or are bugs, and are not converted.
 */
export function rejectionProblem(error: unknown, reason: Reason, subject: string): Problem | undefined {
  if (!(error instanceof StatusError)) return undefined;
  if (error.code !== 400 && error.code !== 403 && error.code !== 422) return undefined;
  return { reason, message: `${subject}: ${error.message}` };
}
