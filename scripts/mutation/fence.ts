/** Runs before the tests. An executor with a fault in it may take every process of the machine for its own, and would end them all. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { isOwn } from "./own-processes.ts";

// What an executor starts has the path of its socket in the environment, and tests put that below this directory.
const prefix = `krt-${process.pid}-`;
if (!basename(tmpdir()).startsWith(prefix)) process.env.TMPDIR = mkdtempSync(join(tmpdir(), prefix));

if (process.kill.name !== "fenced") {
  const { kill } = process;
  process.kill = function fenced(target, signal) {
    if (signal === 0 || isOwn(target, prefix)) return kill(target, signal);
    throw Object.assign(new Error(`no test has started the process ${target}`), { code: "ESRCH" });
  };
}
