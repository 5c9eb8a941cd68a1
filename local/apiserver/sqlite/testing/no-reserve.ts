import type { Reserve } from "#apiserver/sqlite/reserve.ts";

/** For a disk that always has room. */
export const noReserve: Reserve = { release() {}, refill: (done) => done(), close() {} };
