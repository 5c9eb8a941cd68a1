import { readdirSync, readFileSync } from "node:fs";

/** Empty when the process is gone. Nothing of the executor is used here: it may have a fault in it. */
function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "latin1");
  } catch {
    return "";
  }
}

function relativesOf(pid: number) {
  const [, parent = 0, group = 0] = (read(pid, "stat").split(") ").at(-1) ?? "").split(" ").map(Number);
  return { parent, group };
}

/**
 * Whether a signal would reach only what this process has started: its descendants, and orphans with the mark in their environment.
 *
 * @param target a process, or a group by a negative number, as for kill(2)
 */
export function isOwn(target: number, mark: string): boolean {
  if (Math.abs(target) <= 1 || target === process.pid || -target === relativesOf(process.pid).group) return false;
  if (target < 0)
    return readdirSync("/proc")
      .map(Number)
      .some((pid) => relativesOf(pid).group === -target && isOwn(pid, mark));
  const { parent } = relativesOf(target);
  return parent === process.pid || read(target, "environ").includes(mark) || isOwn(parent, mark);
}
