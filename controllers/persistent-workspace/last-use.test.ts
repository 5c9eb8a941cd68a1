import { expect, test } from "vitest";
import { parseTime, timestamp } from "#util/time.ts";
import { LastUse } from "./last-use.ts";

const bound = { phase: "Bound" as const };

test("an end time is stored at the precision of a status, so the written time is never older", () => {
  const uses = new LastUse();
  // Clocks have a finer resolution than the microseconds of a timestamp.
  const end = 1767225628602.3044;
  uses.note("ns/ws", end);
  expect(uses.of("ns/ws", bound)).toBe(parseTime(timestamp(end)));
});

test("the latest end wins, regardless of the order in which ends are observed", () => {
  const uses = new LastUse();
  uses.note("ns/ws", 2000);
  uses.note("ns/ws", 1000);
  expect(uses.of("ns/ws", bound)).toBe(2000);
  expect(uses.of("ns/ws", { ...bound, boundTime: timestamp(2001) })).toBeUndefined();
});

test("deleted workspaces are forgotten", () => {
  const uses = new LastUse();
  const names = ["ns/deleted", "ns/unlisted", "ns/there"];
  for (const name of names) uses.note(name, 1000);
  uses.forget("ns/deleted");
  uses.retain((name) => name !== "ns/unlisted");
  expect(names.map((name) => uses.of(name, bound))).toEqual([undefined, undefined, 1000]);
});
