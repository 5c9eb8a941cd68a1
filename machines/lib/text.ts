import { summarizeExit } from "#api/logs/exit-message.ts";
import { stepMessage } from "#api/workflows/summary.ts";

export { clip } from "#util/text.ts";

/** Returns the first line, with an ellipsis if more follows, for quoting one message in another. */
export function firstLine(text: string): string {
  const [first = "", ...rest] = text.trimStart().split("\n");
  return rest.some((line) => line.trim() !== "") ? `${first.trimEnd()} …` : first.trimEnd();
}

/**
 * Builds the message for a parent that failed because of one of its parts, quoting that part's message.
 * @param part for example, `job build`
 */
export function notSucceeded(
  part: string,
  status: { reason?: string | undefined } & Parameters<typeof stepMessage>[0],
): string {
  const message = stepMessage(status);
  const cause = [status.reason, message && firstLine(summarizeExit(message))].filter(Boolean).join(": ");
  return `${part} did not succeed${cause === "" ? "" : ` (${cause})`}`;
}
