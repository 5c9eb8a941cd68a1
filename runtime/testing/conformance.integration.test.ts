import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { startExecutor } from "#runtime/executor/main.ts";
import { carryFrames } from "#runtime/link/frame-socket.ts";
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
  const replies: Record<string, unknown> = {
    health: { healthy: true, message: "", bootId: "fixed", bootTime: 1 },
    execute: { alreadyRunning: false },
    list: [],
  };
  const server = createServer((socket) => {
    const send = carryFrames(socket, ({ head }) => send({ call: head.call, result: replies[String(head.method)] }));
  });
  await once(server.listen(`${directory}/s`), "listening");
  const selectedChecks = [
    "Health reports healthy, with a stable boot ID and boot time",
    "Execute with another boot ID is rejected and starts nothing",
    "the exit code is reported unchanged",
  ];
  const results = await runConformance(`${directory}/s`, `${directory}/programs`, (check) =>
    selectedChecks.includes(check.name),
  );
  server.close();
  await rm(directory, { recursive: true });
  expect(results.map((result) => [result.name, result.error?.name])).toEqual([
    [selectedChecks[0], undefined],
    [selectedChecks[2], "ExecutorUnavailableError"],
    [selectedChecks[1], "AssertionError"],
  ]);
});
