import { expect, test } from "vitest";
import { type ExecRecord, maxExecRecords, mergeExecs } from "./exec-records.ts";

test("the latest commands are kept, and seeing their Runs again changes nothing", () => {
  const all = Array.from({ length: maxExecRecords + 2 }, (_, index): ExecRecord => {
    return { time: new Date(index * 1000).toISOString(), job: "a", user: "ann", run: `exec-${index}`, command: "ls" };
  });
  const kept = mergeExecs([], all.toReversed());
  expect(kept).toEqual(all.slice(2));
  const edited = all.map((record) => ({ ...record, job: "b" }));
  expect(mergeExecs(kept, edited)).toEqual(kept);
});
