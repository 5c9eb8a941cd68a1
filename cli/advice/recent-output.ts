import type { Output } from "../environment.ts";

const maxCharacters = 8192;

/** Wraps a stream, and keeps the end of what is written to it. */
export function withRecentOutput(stream: Output): Output & { recent(): string } {
  let recent = "";
  return {
    ...stream,
    write(data) {
      const text = typeof data === "string" ? data : Buffer.from(data.subarray(-maxCharacters)).toString();
      recent = (recent + text).slice(-maxCharacters);
      stream.write(data);
    },
    recent: () => recent,
  };
}
