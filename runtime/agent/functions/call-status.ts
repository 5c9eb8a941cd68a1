import type { ApiStatus } from "#api/meta.ts";
import { failure } from "#kube/transport.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import { CallFailedError, type CallFailure } from "./call.ts";

const codes: Readonly<Record<CallFailure, number>> = {
  InvalidInput: 400,
  HandlerFailed: 500,
  TooManyCalls: 429,
  CallTimeout: 504,
  WorkerLost: 502,
  Finalizing: 409,
  AnswerTooLarge: 502,
};

const maxMessageChars = 4000;
const maxTraceChars = 8000;

/** The Status that reports a failed call. Text is masked before it is shortened, because a part of a Secret is not recognized. */
export function callStatus(error: unknown, mask: TextMask): ApiStatus {
  if (!(error instanceof CallFailedError)) return failure(500, "InternalError", "the call failed inside the agent");
  const { reason, message, trace } = error;
  const details = {
    ...(reason === "TooManyCalls" && { retryAfterSeconds: 1 }),
    ...(trace !== undefined && { causes: [{ reason: "Trace", message: shorten(mask(trace), maxTraceChars) }] }),
  };
  const shown = shorten(mask(message), maxMessageChars);
  return failure(codes[reason], reason, shown, Object.keys(details).length > 0 ? details : undefined);
}

/** Keeps both ends: JavaScript starts a trace with the error, and Python ends it with the error. */
function shorten(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text;
  return `${text.slice(0, maxChars / 2)} [...] ${text.slice(-maxChars / 2)}`.toWellFormed();
}
