import { expect, test } from "vitest";
import { diskBreach, memoryBreach, processBreach } from "./breaches.ts";
import { OperationLimits } from "./operation-limits.ts";
import type { ProcessSample } from "./sampler.ts";

const mib = 2 ** 20;
const disk = diskBreach(2, 1);

const processOf = (operation: string, usage: Partial<ProcessSample> = {}): ProcessSample => ({
  ...{ pid: 2, parent: 1, threads: 1, cpuMs: 0, memoryBytes: 0, writtenBytes: 0 },
  owner: { runUid: "session", attempt: 1, operation },
  ...usage,
});

test("the operation whose processes together use the most is killed, and only its result reports that", () => {
  const limits = new OperationLimits();
  for (const operation of ["server", "build"]) limits.start(operation);
  const compiler = processOf("build", { memoryBytes: 2 });
  const processes = [processOf("server", { memoryBytes: 3, threads: 9 }), compiler, compiler];
  expect(limits.blame(memoryBreach(7, 6), processes)).toEqual(["build"]);
  expect([limits.finish("build"), limits.finish("server")]).toEqual([memoryBreach(7, 6), undefined]);
  expect(limits.blame(processBreach(11, 10), processes)).toEqual(["server"]);
  expect([limits.takeUnreported(), limits.takeUnreported()]).toEqual([processBreach(11, 10), undefined]);
});

test("a server that wrote much long ago is not blamed for the disk, and neither is a command that only ends", () => {
  const limits = new OperationLimits();
  const server = processOf("server", { writtenBytes: 100 * mib });
  for (const now of [0, 5000]) limits.noteSample([server], now);
  const processes = [server, processOf("download", { writtenBytes: 5 * mib })];
  expect(limits.blame(disk, processes, { operation: "ls", writtenBytes: 0 })).toEqual(["download"]);
});

test("if the kernel counts no writes, the operations that are running at two breaches are killed", () => {
  const limits = new OperationLimits();
  expect(limits.blame(disk, [processOf("writer")])).toEqual([]);
  expect(limits.blame(disk, [processOf("writer"), processOf("new")])).toEqual(["writer"]);
});
