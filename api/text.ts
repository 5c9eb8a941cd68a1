/** The maximum length of `status.message` in the schemas, in characters. */
export const maxMessageLength = 4096;

/** The maximum length of a condition's message. */
export const maxConditionMessageLength = 32768;

/** Truncates a message to fit its field, and appends an ellipsis if it was truncated. */
export function clip(message: string, length = maxMessageLength): string {
  if (message.length <= length) return message;
  // Never split a surrogate pair, because the API server rejects invalid UTF-8.
  return `${message.slice(0, length - 1).replace(/[\uD800-\uDBFF]$/, "")}…`;
}
