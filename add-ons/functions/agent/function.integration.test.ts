import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { openSystemFiles } from "#files/system-files.ts";
import { loadFailure } from "#runtime/agent/workers/load-failure.ts";
import { listenForWorkers } from "#runtime/agent/workers/worker-port.ts";
import { startExecutor } from "#runtime/executor/main.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { RunLog } from "#runtime/logs/run-log.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { FunctionService } from "./function.ts";

/** The function `app.handle` of some files, with an executor and real workers. */
async function functionOf(sources: Record<string, string>) {
  const directory = await mkdtemp(`${tmpdir()}/function-`);
  for (const [name, text] of Object.entries(sources)) await writeFile(`${directory}/${name}`, text);
  const running = await startExecutor({ socketPath: `${directory}/e`, interpreter: "bash", log: logger });
  const executor = connectExecutor(`${directory}/e`);
  const port = listenForWorkers(`${directory}/w`, 1000, clock);
  const files = await openSystemFiles(directory);
  const sink = new MemorySink();
  const id = { runUid: "u", attempt: 1 };
  const service = new FunctionService({
    ...{ clock, random, logger, executor, files, port, directory, programs: directory, inputs: directory },
    base: { ...id, bootId: running.bootId, workingDir: directory, args: [], env: {} },
    log: new RunLog({ ...id, sink, clock, limits: defaultLogLimits, secrets: [] }),
    mask: String,
    handler: "app.handle",
    maxAnswerBytes: 1000,
    settings: { parallelism: 1, queueSize: 1, callMs: 60_000 },
    changed() {},
  });
  onTestFinished(async () => {
    service.close("the test is over");
    await expect.poll(() => service.busy).toBe(0);
    (await port).close();
    executor.close();
    await running.stop(0);
    await rm(directory, { recursive: true });
  });
  const call = async (text: string) =>
    String((await service.call({ id: "c", body: Buffer.from(text), contentType: "text/plain" })).body);
  return { service, executor, sink, call };
}

test.each([
  ["app.sh", "handle() { echo called >&2; tr a-z A-Z; }"],
  ["app.mjs", "export const handle = (text) => { console.error('called'); return Buffer.from(text.toUpperCase()) }"],
])("%s responds from one worker, and a drain completes its log and leaves no worker", async (name, source) => {
  const { service, executor, sink, call } = await functionOf({ [name]: source });
  await service.open();
  expect([await call("one"), await call("two")]).toEqual(["ONE", "TWO"]);
  expect(await executor.list()).toHaveLength(1);
  service.stopAccepting();
  await expect(call("late")).rejects.toMatchObject({ reason: "Finalizing" });
  await expect.poll(() => service.busy).toBe(0);
  expect(await executor.list()).toEqual([]);
  expect(sink.records.filter(({ message }) => message.includes("called"))).toHaveLength(2);
});

test.each([
  [{ "other.sh": "" }, "the source has no file app"],
  [{ "app.sh": "", "app.py": "" }, "the source contains app.py and app.sh"],
  [{ "app.sh": "other() { :; }" }, "the handler cannot be loaded"],
])("fails to open with the files %j", async (sources, why) => {
  const { service } = await functionOf(sources);
  expect(await service.open().catch(loadFailure)).toEqual({
    reason: "StartFailed",
    message: expect.stringContaining(why),
  });
});

test("the output of a handler that cannot be loaded is in the log when the failure is reported", async () => {
  const { service, executor, sink } = await functionOf({
    "app.mjs": "console.log('connecting'); throw new Error('refused')",
  });
  // A busy agent reads the output only after it has stopped the worker.
  const stopped = Promise.withResolvers<void>();
  const cancel = executor.cancel.bind(executor);
  const watch = executor.watch.bind(executor);
  executor.cancel = (...args) => cancel(...args).then(stopped.resolve);
  executor.watch = (...args) => stopped.promise.then(() => executor.list()).then(() => watch(...args));
  await expect(service.open()).rejects.toThrow("refused");
  expect(sink.records.map(({ message }) => message.trim())).toContain("connecting");
});
