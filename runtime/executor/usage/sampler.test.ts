import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { statFields } from "#runtime/executor/proc-scan.ts";
import { ProcessTags } from "#runtime/executor/tags.ts";
import { ProcessSampler } from "./sampler.ts";

test("an exited process does not count while a process outside its Run has yet to reap it", async () => {
  const executor = `sampler-${process.pid}`;
  const marks = `KRUNTIME_RUN_UID=u KRUNTIME_ATTEMPT=1 KRUNTIME_EXECUTOR=${executor}`;
  // The parent never waits for its child, like a slow PID 1.
  const parent = spawn("sh", ["-c", `${marks} sh -c 'echo $$; exec sleep 60' & exec sleep 60`]);
  onTestFinished(() => void parent.kill());
  const pid = Number(String(await once(parent.stdout, "data")));
  const sampler = new ProcessSampler(executor, new ProcessTags(executor));
  const threads = () => sampler.sample().map((one) => one.threads);
  // The environment is briefly empty during an exec.
  const isAsleep = (one?: number) => readFileSync(`/proc/${one}/cmdline`, "utf8").startsWith("sleep");
  await expect.poll(() => [pid, parent.pid].every(isAsleep), { timeout: 30_000 }).toBe(true);
  expect(threads()).toEqual([1]);
  process.kill(pid, "SIGKILL");
  await expect.poll(() => statFields(pid)?.[0], { timeout: 30_000 }).toBe("Z");
  expect(threads()).toEqual([0]);
});
