import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { expect, test } from "vitest";
import { linePrefix } from "#api/logs/record.ts";
import { AgentFileLog } from "../logs/agent-file-log.ts";
import type { LogFiles } from "../logs/line-file.ts";
import { systemLogFiles } from "../logs/log-file.ts";
import { FileLines } from "./file-lines.ts";

const line = (run: string, bytes: number) => Buffer.from(`${linePrefix(run)}${"x".repeat(bytes)}\n`);

/** Reads a Run's lines in both directions, and counts the bytes that it took from the files. */
async function read(path: string, run: string, writer?: FileLines) {
  let bytes = 0;
  const files: LogFiles = {
    ...systemLogFiles,
    open() {
      const file = systemLogFiles.open(path);
      if (file === undefined) return undefined;

      const readRange = file.read.bind(file);
      file.read = (from, to) => {
        bytes += to - from;
        return readRange(from, to);
      };

      return file;
    },
  };
  const log = new AgentFileLog("pod", { path, files, onGrowth: () => () => {} }, () => writer?.spansOf(path));
  const forwards = await Array.fromAsync(log.forwards(run, undefined));
  const backwards = await Array.fromAsync((await log.newest(run, 0)).batches);
  await log.close();
  const found = {
    forwards: forwards.flatMap(({ lines }) => lines.map(({ begin }) => begin)),
    end: forwards.at(-1)?.end,
    backwards: backwards.reverse().flatMap((lines) => lines.map(({ begin }) => begin)),
  };
  return { found, bytes };
}

function tempLog(cleanup: DisposableStack): string {
  const directory = mkdtempSync(join(tmpdir(), "krt-spans-"));
  cleanup.defer(() => rmSync(directory, { recursive: true }));
  return join(directory, "runtimed.log");
}

test("a quiet Run is read without the output that others printed before, between and after its lines", async () => {
  using cleanup = new DisposableStack();
  const path = tempLog(cleanup);
  const writer = cleanup.adopt(new FileLines(), (files) => files.close());
  for (let n = 1; n < 900; n++) writer.append(path, n % 300 === 0 ? line("quiet", 5) : line("noisy", 10_000));

  const { found, bytes } = await read(path, "quiet", writer);
  expect(found.forwards).toHaveLength(2);
  expect(found.backwards).toEqual(found.forwards);
  expect(bytes).toBeLessThan(500_000);
});

test("skipping finds the same lines as reading everything, across rotations and restarts", async () => {
  const print = fc.record({ run: fc.constantFrom("a", "ab", "b"), count: fc.integer({ min: 1, max: 9 }) });
  const events = fc.array(fc.oneof({ arbitrary: print, weight: 9 }, fc.constant("restart" as const)), {
    maxLength: 20,
    size: "max",
  });
  const property = fc.asyncProperty(events, async (history) => {
    using cleanup = new DisposableStack();
    const path = tempLog(cleanup);
    const writer = cleanup.adopt(new FileLines({ fileBytes: 200_000, files: 3 }), (files) => files.close());
    for (const event of history) {
      if (event === "restart") writer.close();
      else writer.append(path, Buffer.concat(Array(event.count).fill(line(event.run, 12_000))));
    }

    expect((await read(path, "a", writer)).found).toEqual((await read(path, "a")).found);
  });
  await fc.assert(property, { numRuns: 40 });
});
