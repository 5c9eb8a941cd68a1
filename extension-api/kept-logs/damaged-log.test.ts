import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { encodeRecord } from "#api/logs/record.ts";
import { only } from "#stores/streams.ts";
import { LogUnavailableError } from "../logs/ports.ts";
import { keptLog } from "./kept-log.ts";

const record = { run: "u", attempt: 1, time: "2025-01-01T00:00:00Z", stream: "stdout", message: "line" } as const;
const whole = gzipSync(encodeRecord({ ...record, seq: 1 }) + encodeRecord({ ...record, seq: 2 }));

async function read(stored: Uint8Array) {
  const wanted = { namespace: "n", runtime: "bash", runUid: "u", pod: "pod", from: 1, to: 1, endedMs: 0 };
  const log = await keptLog(wanted, async () => only(stored), new AbortController().signal);
  return Array.fromAsync(log?.forwards("u", undefined, 0) ?? []);
}

test.each([
  ["is empty", ""],
  ["ends in its first line", encodeRecord({ ...record, seq: 1 }).slice(0, 50)],
  [
    "has a cut line that merged with the end marker",
    encodeRecord({ ...record, seq: 1 }) +
      encodeRecord({ ...record, seq: 2 }).slice(0, 50) +
      encodeRecord({ ...record, seq: 3, stream: "system", message: "", last: true }),
  ],
])("a log that a full disk has damaged reports its missing end if it %s", async (_, text) => {
  const lines = (await read(gzipSync(text))).flatMap((batch) => batch.lines);
  expect(lines.at(-1)?.text).toContain("later output may be missing");
});

test("a stored log that a crash has cut short or zeroed at any byte is an error, and not a shorter log", async () => {
  const intact = await read(whole);
  expect(intact).not.toEqual([]);

  for (let length = 0; length < whole.length; length++) {
    const zeroed = Buffer.from(whole).fill(0, length);
    await expect(read(whole.subarray(0, length))).rejects.toThrow(LogUnavailableError);
    if (!zeroed.equals(whole)) await expect(read(zeroed)).rejects.toThrow(LogUnavailableError);
  }
});
