import type { Reserve } from "#apiserver/sqlite/reserve.ts";

/** A reserve for a disk that is never full. */
export const noReserve: Reserve = { release() {}, refill: (done) => done(), close() {} };
