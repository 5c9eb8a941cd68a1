/**
 * The errors of the E2B-compatible API. Each is a StatusError, whose HTTP status code determines the SDK's error class.
 */
import type { SessionFailure } from "#api/sessions/api.ts";
import { failure, StatusError, TransportError } from "#kube/transport.ts";
import { DeletedError } from "#kube/watch-object.ts";
import { OperationFailedError, SessionEndedError } from "#sdk/sessions/errors.ts";

export const httpError = (code: number, message: string): StatusError => new StatusError(failure(code, "E2B", message));

/** @param feature a singular noun phrase */
export const unsupported = (feature: string, advice: string): StatusError =>
  httpError(501, `kruntimes does not support ${feature}; ${advice}`);

/** The SDKs recognize a sandbox that is not running by this status code and this exact message. */
export const notRunning = (): StatusError => httpError(502, "The sandbox was not found");

export const endedDuringStream = (): StatusError =>
  httpError(503, `${notRunning().message}: the sandbox was killed or reached its end of life, or was paused`);

const statusCodes: Record<SessionFailure, number> = {
  Invalid: 400,
  FileFailed: 400,
  NotFound: 404,
  AlreadyExists: 409,
  QueueFull: 429,
  TimedOut: 504,
  Finalizing: 503,
  Cancelled: 503,
  Conflict: 500,
  AlreadyDone: 500,
  Lost: 500,
};

/** Returns undefined for an error that is a bug in the gateway. */
export function expectedError(error: unknown): StatusError | undefined {
  if (error instanceof StatusError) return error;
  if (error instanceof OperationFailedError) return httpError(statusCodes[error.reason], error.message);
  if (error instanceof SessionEndedError) return notRunning();
  if (error instanceof DeletedError) return httpError(404, error.message);
  if (error instanceof TransportError) return httpError(503, `${error.message}; try again in a moment`);
  return undefined;
}

export const hasFailed = (error: unknown, reason: SessionFailure): boolean =>
  error instanceof OperationFailedError && error.reason === reason;
