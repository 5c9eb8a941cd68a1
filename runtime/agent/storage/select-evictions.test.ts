import { expect, test } from "vitest";
import { type EvictionCandidate, selectEvictions } from "./select-evictions.ts";

const capacityBytes = 100_000;
const candidates: EvictionCandidate[] = [
  { uid: "tiny", threshold: "NearlyFull", bytes: 5, lastUsed: 0 },
  { uid: "failed", threshold: "NearlyFull", bytes: 20_000, lastUsed: 1 },
  { uid: "newer", threshold: "HalfFull", bytes: 5000, lastUsed: 3 },
  { uid: "older", threshold: "HalfFull", bytes: 5000, lastUsed: 2 },
];

test.for<[number, string[]]>([
  [50, []],
  [55, ["older"]],
  [90, ["older", "newer"]],
  [91, ["older", "newer", "failed"]],
  [120, ["older", "newer", "failed"]],
])("a disk that is %i percent full loses the workspaces %j", ([percent, expected]) => {
  expect(selectEvictions({ usedBytes: percent * 1000, capacityBytes }, candidates)).toEqual(expected);
});

test("small workspaces are deleted if they add up", () => {
  const small = Array.from(
    { length: 1000 },
    (_, n): EvictionCandidate => ({ uid: `${n}`, threshold: "HalfFull", bytes: 5, lastUsed: n }),
  );
  expect(selectEvictions({ usedBytes: 50_010, capacityBytes }, small)).toEqual(["0", "1"]);
});
