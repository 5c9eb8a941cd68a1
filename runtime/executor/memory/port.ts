import type { LimitAmounts } from "#api/runs/limits.ts";
import type { Breach, ExecutionId } from "#runtime/executor-client.ts";

/** The memory of one execution, from before its start to its end. */
export interface MemoryAccount {
  /** Processes that `start` creates before it returns belong to the execution. */
  within<T>(start: () => T): T;
  /** Returns whether the execution ended this way because it ran out of memory. */
  wasOomKilled(end: { readonly exitCode?: number; readonly signal?: string }): boolean;
  close(): void;
}

/** Ensures that an execution that uses all of the container's memory is the only one killed. */
export interface Memory {
  /** @param shared the limits that all executions with the same scope share */
  open(id: ExecutionId, shared?: { readonly scope: string; readonly limits: LimitAmounts }): MemoryAccount;
  /**
   * Returns the limit of a scope that the kernel has enforced since the last call. Absent if the kernel enforces none.
   */
  takeBreach?(scope: string): Breach | undefined;
  stop?(): void;
}

/** Returns the bytes of a limit that are withheld from executions: one sixteenth, and at most 64 MiB. */
export const reserveOf = (limit: number): number => Math.min(Math.floor(limit / 16), 64 * 2 ** 20);
