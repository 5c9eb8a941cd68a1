import { expect, test } from "vitest";
import { defaultLogLimits as limits } from "#runtime/logs/limits.ts";
import { secretPatterns } from "#runtime/logs/masker.ts";
import { RunLog } from "#runtime/logs/run-log.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { WorkerOutput } from "./worker-output.ts";

test.each([
  ["one long line", "x".repeat(9000)],
  ["many lines", "x\n".repeat(4500)],
])("a Secret after %s is masked although another worker prints between its halves", async (_, before) => {
  const sink = new MemorySink();
  const secrets = secretPatterns(["hunter2-password"]);
  const log = new RunLog({ runUid: "u", attempt: 1, sink, clock: new VirtualClock(), limits, secrets });
  const first = new WorkerOutput(log, 0);
  const second = new WorkerOutput(log, 0);
  await first.write("stdout", Buffer.from(`${before}hunter2-`), 0);
  await second.write("stdout", Buffer.from("other\n"), 0);
  await first.write("stdout", Buffer.from("password\n"), 0);
  await log.end();
  const text = sink.records.map(({ message }) => message).join("\n");
  expect(text).toContain("other\n***");
  expect(text).not.toMatch(/hunter2|password/);
});
