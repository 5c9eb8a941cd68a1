import type { Breach } from "#runtime/executor-client.ts";
import { size } from "#util/text.ts";

export const memoryBreach = (used: number, limit: number): Breach => ({
  reason: "MemoryLimitExceeded",
  message: `the Run used ${size(used)} of memory, and its limit is ${size(limit)}`,
});

export const processBreach = (used: number, limit: number): Breach => ({
  reason: "ProcessLimitExceeded",
  message: `the Run started ${used} processes and threads at the same time, and its limit is ${limit}`,
});

export const diskBreach = (used: number, limit: number): Breach => ({
  reason: "DiskLimitExceeded",
  message: `the Run's files used ${size(used)} of disk space, and its limit is ${size(limit)}`,
});

export const diskCeilingBreach = (used: number, limit: number): Breach => ({
  reason: "DiskLimitExceeded",
  message: `the session was ended, because its files grew to ${size(used)} when they already used more than twice its disk limit of ${size(limit)}; delete files after a command exceeds the limit, or raise the limit`,
});
