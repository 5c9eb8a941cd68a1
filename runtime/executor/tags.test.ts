import { expect, test } from "vitest";
import { systemProcesses } from "./proc-scan.ts";
import { ProcessTags } from "./tags.ts";

const id = { runUid: "u", attempt: 1, operation: "serve" };

function tagged() {
  let tag = 0n;
  const tags = new ProcessTags("/s", (assigned, start) => {
    tag = assigned;
    return start();
  });
  tags.within(id, () => {});
  const daemon = { pid: 5, parent: 1, group: 5, session: 5, marks: undefined, tag };
  const marksBy = (reader: ProcessTags) =>
    reader.identify({ ...systemProcesses, scan: () => [daemon] }).scan()[0]?.marks;
  return { tags, marksBy };
}

test("a tag means nothing to another executor, and marks a leftover for a successor on the same socket", () => {
  const { marksBy } = tagged();
  expect(marksBy(new ProcessTags("/other"))).toBeUndefined();
  expect(marksBy(new ProcessTags("/s"))).toEqual({ runUid: "", attempt: 0, executor: "/s" });
});

test("a tag is kept while a process has it, even if single sweeps miss the process", () => {
  const { tags, marksBy } = tagged();
  for (let round = 0; round < 5; round++) {
    tags.prune(() => false);
    tags.prune(() => false);
    expect(marksBy(tags)).toEqual({ ...id, executor: "/s" });
  }
});

test.each([
  ["kept while its execution runs", true, "u"],
  ["dropped after its execution has ended", false, ""],
])("a tag that no process has is %s", (_, isRunning, runUid) => {
  const { tags, marksBy } = tagged();
  for (let sweep = 0; sweep < 3; sweep++) tags.prune(() => isRunning);
  expect(marksBy(tags)?.runUid).toBe(runUid);
});
