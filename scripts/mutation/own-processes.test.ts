import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { isOwn } from "./own-processes.ts";

test("matches a child, its group and a marked orphan, but not this process, its parent or all processes", async () => {
  const { pid = 0 } = spawn("sleep", ["100"], { detached: true, stdio: "ignore" });
  const orphan = Number(
    execFileSync("sh", ["-c", "sleep 100 >&- 2>&- & echo $!"], { env: { ...process.env, A: "the-mark" } }),
  );
  onTestFinished(() => {
    for (const one of [pid, orphan]) if (one > 1) process.kill(one);
  });
  expect([pid, -pid, orphan, process.pid, process.ppid, 1, 0, -1].filter((one) => isOwn(one, randomUUID()))).toEqual([
    pid,
    -pid,
  ]);
  await expect.poll(() => isOwn(orphan, "the-mark")).toBe(true);
});
