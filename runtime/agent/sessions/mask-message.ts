import type { ServerMessage } from "#api/session-api.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";

/** Masks the text that the platform writes. Output, file contents and file names are the client's data, and stay unchanged. */
export function maskMessage(message: ServerMessage, mask: TextMask): ServerMessage {
  if (message.type === "failed") return { ...message, message: mask(message.message) };
  if (message.type !== "completed" || message.result.message === undefined) return message;
  return { ...message, result: { ...message.result, message: mask(message.result.message) } };
}
