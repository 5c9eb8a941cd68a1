/**
 * Runs before the tests. A mutated executor could mistake every process on the machine for its own and kill them all.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { isOwn } from "./own-processes.ts";

// Processes that an executor starts have its socket path in their environment, and tests create the socket under this
// directory.
const prefix = `krt-${process.pid}-`;
if (!basename(tmpdir()).startsWith(prefix)) process.env.TMPDIR = mkdtempSync(join(tmpdir(), prefix));

if (process.kill.name !== "fenced") {
  const { kill } = process;
  process.kill = function fenced(target, signal) {
    if (signal === 0 || isOwn(target, prefix)) return kill(target, signal);
    throw Object.assign(new Error(`no test has started the process ${target}`), { code: "ESRCH" });
  };
}
