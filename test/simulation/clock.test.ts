import { Readable } from "node:stream";
import { promisify } from "node:util";
import { zstdCompress, zstdDecompress } from "node:zlib";
import { expect, test } from "vitest";
import { gzip } from "#runtime/artifacts/gzip.ts";
import { SimulationClock } from "./clock.ts";

test("virtual time does not pass while an artifact is compressed in the thread pool", async () => {
  const clock = new SimulationClock();
  const content = Readable.from([Buffer.alloc(8 * 1024 * 1024, "text")]);
  const finishedAt = Array.fromAsync(gzip(content)).then(() => clock.monotonic());
  await clock.elapse(1000);
  expect(await finishedAt).toBe(0);
});

test("virtual time does not pass while zstd, the format of stored installations, works in the thread pool", async () => {
  const clock = new SimulationClock();
  const finishedAt = promisify(zstdCompress)(Buffer.alloc(8 * 1024 * 1024, "text"))
    .then((frame) => promisify(zstdDecompress)(frame))
    .then(() => clock.monotonic());
  await clock.elapse(1000);
  expect(await finishedAt).toBe(0);
});
