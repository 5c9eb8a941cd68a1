import type { ExecutionId } from "#runtime/executor-client.ts";

/** The memory of one execution, from before its start to its end. */
export interface MemoryAccount {
  /** Processes that `start` creates before it returns belong to the execution. */
  within<T>(start: () => T): T;
  /** Whether it came to that end for the memory that it took. */
  ranOut(end: { readonly exitCode?: number; readonly signal?: string }): boolean;
  close(): void;
}

/** Sees to it that an execution which takes all memory of the container ends alone. */
export interface Memory {
  open(id: ExecutionId): MemoryAccount;
  stop?(): void;
}

/** Bytes of a limit that executions do not get: a sixteenth, and at most 64 MiB. */
export const reserveOf = (limit: number): number => Math.min(Math.floor(limit / 16), 64 * 2 ** 20);
