import { expect, test } from "vitest";
import { type ExecRecord, maxExecRecords, mergeExecs } from "./exec-records.ts";

test("the latest commands are kept, and seeing their Runs again changes nothing", () => {
  const records = Array.from({ length: maxExecRecords + 2 }, (_, index): ExecRecord => {
    return { time: new Date(index * 1000).toISOString(), job: "a", user: "ann", run: `exec-${index}`, command: "ls" };
  });
  const kept = mergeExecs([], records.toReversed());
  expect(kept).toEqual(records.slice(2));
  const edited = records.map((record) => ({ ...record, job: "b" }));
  expect(mergeExecs(kept, edited)).toEqual(kept);
});
