import type { Reason } from "#api/reasons.ts";
import { StatusError } from "#kube/transport.ts";

/** What keeps a pool from being as its Runtime wants it, and will not get better by trying again at once. */
export interface Problem {
  readonly reason: Reason;
  readonly message: string;
}

/** How long after a problem the pool tries again although nothing that it watches has changed, in milliseconds. */
export const problemRetryMs = 15_000;

/**
 * Converts the API server's rejection of an object (an invalid template, a missing permission, a policy or a quota) to
 * a problem. Other errors are transient or are bugs, and are not converted.
 */
export function refusal(error: unknown, reason: Reason, what: string): Problem | undefined {
  if (!(error instanceof StatusError)) return undefined;
  if (error.code !== 400 && error.code !== 403 && error.code !== 422) return undefined;
  return { reason, message: `${what}: ${error.message}` };
}
