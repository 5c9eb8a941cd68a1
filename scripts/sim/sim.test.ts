import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Ledger, parseLedger } from "./ledger.ts";
import { progressLine } from "./progress.ts";

test("a resumed run remembers the seeds that passed, except for a truncated line", () => {
  const path = join(mkdtempSync(join(tmpdir(), "sim-")), "clean");
  const first = new Ledger(path);
  expect(first.clean.size).toBe(0);
  for (const seed of [7, 9]) first.add(seed);
  expect([...new Ledger(path).clean]).toEqual([7, 9]);
  writeFileSync(path, "7\n9\n12");
  expect([...new Ledger(path).clean]).toEqual([7, 9]);
});

test("rejects a file that is not a list of seeds", () => {
  expect(() => parseLedger("7\n{}\n")).toThrow("line 2");
});

test("the progress line shows the total, the failures and the remaining time", () => {
  expect(progressLine({ done: 0, total: 10, failed: 0, ms: 0 })).toBe("0 of 10 seeds, 0 failed, 0.00 seeds/s");
  const some = { done: 100, total: 1000, failed: 1, ms: 100_000 };
  expect(progressLine(some)).toBe("100 of 1000 seeds, 1 failed, 1.00 seeds/s, about 15m0s left");
  expect(progressLine({ ...some, done: 990 })).toMatch(/, about 1s left$/);
  expect(progressLine({ ...some, done: 1000 })).toBe("1000 of 1000 seeds, 1 failed, 10.00 seeds/s");
});
