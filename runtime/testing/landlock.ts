/** Helpers for tests of confinement. */
import koffi from "koffi";
import { landlockAbis } from "#api/runtimes/confinement.ts";

/** The version of Landlock's ABI on this machine, or a negative number. */
export const landlockAbi: number =
  process.platform === "linux" ? koffi.load(null).func("long syscall(long, long, long, long)")(444, 0, 0, 1) : -1;

/** The mode for tests that must pass with confinement. `BestEffort` would also pass if confinement failed to start. */
export const strictestConfinement = landlockAbi >= landlockAbis.files ? "Required" : "BestEffort";

/** Returns a command prefix that makes one system call fail, as an old kernel or a seccomp profile does. */
export function withoutSystemCall(number: number, errno: number): string[] {
  // The filter loads the number of the call, and returns SECCOMP_RET_ERRNO if it matches, or SECCOMP_RET_ALLOW.
  const script = `
    const koffi = require("koffi");
    const prctl = koffi.load(null).func("int prctl(int, long, void *, long, long)");
    const filter = Uint32Array.of(0x20, 0, 0x01000015, ${number}, 0x06, ${0x50000 | errno}, 0x06, 0x7fff0000);
    if (prctl(38, 1, null, 0, 0) || prctl(22, 2, BigUint64Array.of(4n, koffi.address(filter)), 0, 0)) process.exit(1);
    process.execve(process.argv[1], process.argv.slice(1), process.env);`;
  return [process.execPath, "--eval", script, "--"];
}
