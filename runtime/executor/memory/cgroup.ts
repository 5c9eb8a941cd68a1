/**
 * Adapter: reads memory statistics from cgroup v2 and /proc (Linux: Documentation/admin-guide/cgroup-v2.rst). All sizes
 * are in bytes.
 */
import { readFileSync } from "node:fs";
import { tryOrUndefined } from "#util/fallback.ts";

/** Empty when there is no such file. */
export function textOf(file: string): string {
  return tryOrUndefined(() => readFileSync(file, "utf8")) ?? "";
}

/**
 * Returns the directory of this process's cgroup if the kernel kills all its processes together, as the kubelet
 * configures since 1.28.
 */
export function oomGroup(): string | undefined {
  const [, path] = /^0::(.*)$/m.exec(textOf("/proc/self/cgroup")) ?? [];
  const directory = `/sys/fs/cgroup${path}`;
  return textOf(`${directory}/memory.oom.group`).trim() === "1" ? directory : undefined;
}

export const sumOf = (text: string, lines: RegExp): number =>
  text.matchAll(lines).reduce((sum, [, size]) => sum + Number(size), 0);

/**
 * Returns the memory that the kernel cannot reclaim, and the limit. Without a cgroup limit, the limit is the machine's
 * memory.
 */
export function usageOf(cgroup: string): { readonly used: number; readonly limit: number } {
  const stat = textOf(`${cgroup}/memory.stat`);
  // Linux has the line `kernel` since 5.18.
  const kernelBytes = sumOf(stat, /^kernel (\d+)$/gm) - sumOf(stat, /^slab_reclaimable (\d+)$/gm);
  const used = sumOf(stat, /^(?:anon|shmem|sock) (\d+)$/gm) + Math.max(0, kernelBytes);
  const limit = Number(textOf(`${cgroup}/memory.max`)) || sumOf(textOf("/proc/meminfo"), /^MemTotal:\s*(\d+)/gm) * 1024;
  return { used, limit };
}

/** Returns the memory that killing a process would free. */
export function sizeOf(pid: number): number {
  const status = textOf(`/proc/${pid}/status`);
  // gVisor reports only the total.
  return (sumOf(status, /^Rss(?:Anon|Shmem):\s*(\d+)/gm) || sumOf(status, /^VmRSS:\s*(\d+)/gm)) * 1024;
}
