import { setImmediate as turn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { unlessErrno } from "#util/fallback.ts";
import { runProcess } from "./process.ts";

const isRunning = (pid: number): boolean => unlessErrno(["ESRCH"], () => process.kill(pid, 0)) ?? false;

/** Starts a program that terminates itself, and returns once the runner has had time to see its exit. */
async function terminatedProgram(signal: AbortSignal): Promise<{ exit: Promise<number>; hasEnded: () => boolean }> {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());

  const output = Promise.withResolvers<Buffer>();
  const onOutput = (_: string, chunk: Buffer) => output.resolve(chunk);
  const options = { cwd: "/", env: {}, signal, ownGroup: false, onOutput };
  const exit = runProcess("/bin/sh", ["-c", "echo $$; kill -TERM $$"], options);
  let hasEnded = false;
  void exit.then(() => {
    hasEnded = true;
  });

  const pid = Number(await output.promise);
  while (isRunning(pid)) await turn();
  for (let round = 0; round < 10; round++) await turn();
  return { exit, hasEnded: () => hasEnded };
}

test("a program that a cancellation reaches before the runner does not end its step early", async () => {
  const cancellation = new AbortController();
  const { exit, hasEnded } = await terminatedProgram(cancellation.signal);
  expect(hasEnded()).toBe(false);

  cancellation.abort();

  expect(await exit).toBe(143);
});

test("a program that is terminated without a cancellation fails its step", async () => {
  const { exit } = await terminatedProgram(new AbortController().signal);

  await vi.runAllTimersAsync();

  expect(await exit).toBe(143);
});
