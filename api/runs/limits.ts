import type { Limits } from "../kinds/limits.ts";
import { amountsOf } from "../kubernetes/quantity.ts";

/** Limits in bytes and in numbers of processes. A limit that is absent or 0 does not apply. */
export type LimitAmounts = { readonly [Name in keyof Limits]?: number };

export const limitAmounts = (limits: Limits = {}): LimitAmounts => amountsOf(limits) ?? {};

/** The reasons for which a Run is stopped to protect the other Runs in its Pod. */
export const limitReasons = [
  "MemoryLimitExceeded",
  "DiskLimitExceeded",
  "ProcessLimitExceeded",
  "DiskPressure",
] as const;
export type LimitReason = (typeof limitReasons)[number];

/** Storage that all Runs of a Pod share. */
export interface StorageBudget {
  /** Names the storage in messages. */
  readonly name: string;
  /** The mount paths that count against the budget. `/` is the writable layer of the container. */
  readonly paths: readonly string[];
  /** The size above which the kubelet evicts the Pod. If absent, the limit is the size of the file system. */
  readonly bytes?: number;
}

/** The last tenth of a storage, and at most 2 GiB, is its reserve. A Pod that uses the reserve accepts no new work. */
export const reserveOf = (capacityBytes: number): number => Math.min(capacityBytes / 10, 2 * 2 ** 30);
