import { expect, test } from "vitest";
import { AttemptMarks } from "./attempt-marks.ts";

const marksAt = (marks: AttemptMarks, records: readonly { attempt: number; seq?: number }[]) =>
  records.map((record) => marks.before({ ...record, time: "" })[0]?.message);

test("only the first record of each later attempt gets a mark", () => {
  const records = [1, 2, 2, 1, 4].map((attempt) => ({ attempt, seq: 1 }));
  expect(marksAt(new AttemptMarks(), records)).toEqual([
    undefined,
    "output of attempt 2",
    undefined,
    undefined,
    "output of attempt 4",
  ]);
});

test("a selected attempt and a notice about missing output get no mark", () => {
  expect(marksAt(new AttemptMarks(2), [{ attempt: 2, seq: 1 }, { attempt: 3 }])).toEqual([undefined, undefined]);
});
