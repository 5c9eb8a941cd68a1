import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished } from "vitest";
import { programOf } from "./entry.ts";

/** Node.js cannot open a pseudo-terminal. */
const inTerminal = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

/** Starts `krt` in a real pseudo-terminal. */
export function krtInTerminal(kubeconfig: string, args: readonly string[]) {
  const command = [process.execPath, programOf("krt"), ...args];
  const child = spawn("python3", ["-c", inTerminal, ...command], { env: { ...process.env, KUBECONFIG: kubeconfig } });
  onTestFinished(() => void child.kill());

  let unread = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    unread += text;
  });

  return {
    exitCode: once(child, "close").then(([code]) => code as number | null),
    /** Waits until the output since the previous call matches, and then presses the keys. */
    async answer(prompt: RegExp, keys: string): Promise<void> {
      await expect.poll(() => unread, { timeout: 60_000 }).toMatch(prompt);
      unread = "";
      child.stdin.write(keys);
    },
  };
}
