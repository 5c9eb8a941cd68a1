export { clip } from "#api/text.ts";

/** The first line, with a mark when more follows: for texts that quote another one. */
export function firstLine(text: string): string {
  const [first = "", ...rest] = text.trimStart().split("\n");
  return rest.some((line) => line.trim() !== "") ? `${first.trimEnd()} …` : first.trimEnd();
}

/** The message of what has failed because a part of it has, which it quotes. @param part e.g. `job build` */
export function notSucceeded(part: string, why: { reason?: string | undefined; message?: string | undefined }): string {
  const cause = [why.reason, why.message && firstLine(why.message)].filter(Boolean).join(": ");
  return `${part} did not succeed${cause === "" ? "" : ` (${cause})`}`;
}
