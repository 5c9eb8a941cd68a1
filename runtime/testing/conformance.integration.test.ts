import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { startExecutor } from "#runtime/executor/main.ts";
import { services } from "#runtime/proto/gen/schema.gen.ts";
import { definitionOf } from "#runtime/proto/grpc.ts";
import { checks, runConformance } from "#runtime/testing/conformance.ts";
import { executeChecks } from "#runtime/testing/conformance-execute.ts";
import { silentLogger } from "#system/silent-logger.ts";

test("a conforming server passes (all checks run in the contract tests of the executor)", async () => {
  const directory = await mkdtemp(`${tmpdir()}/conformance-`);
  const socketPath = `${directory}/s`;
  const executor = await startExecutor({ socketPath, interpreter: "bash", log: silentLogger });
  const wanted = executeChecks.map((check) => check.name);
  const results = await runConformance(socketPath, `${directory}/programs`, (check) => wanted.includes(check.name));
  await executor.stop(0);
  await rm(directory, { recursive: true });
  expect(results.filter((result) => result.error !== undefined)).toEqual([]);
  expect(results.map((result) => result.name)).toEqual(wanted);
});

test("each check is named with a distinct sentence", () => {
  expect(new Set(checks.map((check) => check.name)).size).toBe(checks.length);
});

test("reports each failed check of a server that only pretends to conform", async () => {
  const directory = await mkdtemp(`${tmpdir()}/conformance-`);
  const server = new Server();
  const { Health, Execute, List } = services.Runtime;
  server.addService(
    { Health: definitionOf(Health), Execute: definitionOf(Execute), List: definitionOf(List) },
    {
      Health: (_: unknown, callback: (error: null, value: unknown) => void) =>
        callback(null, { healthy: true, message: "", bootId: "fixed", bootTimeMicros: 1 }),
      Execute: (_: unknown, callback: (error: null, value: unknown) => void) =>
        callback(null, { alreadyRunning: false }),
      List: (_: unknown, callback: (error: null, value: unknown) => void) => callback(null, { executions: [] }),
    },
  );
  await new Promise((done) => server.bindAsync(`unix:${directory}/s`, ServerCredentials.createInsecure(), done));
  const selectedChecks = [
    "Health reports healthy, with a stable boot ID and boot time",
    "Execute with another boot ID is rejected and starts nothing",
    "the exit code is reported unchanged",
  ];
  const results = await runConformance(`${directory}/s`, `${directory}/programs`, (check) =>
    selectedChecks.includes(check.name),
  );
  server.forceShutdown();
  await rm(directory, { recursive: true });
  expect(results.map((result) => [result.name, result.error?.name])).toEqual([
    [selectedChecks[0], undefined],
    [selectedChecks[2], "ExecutorUnavailableError"],
    [selectedChecks[1], "AssertionError"],
  ]);
});
