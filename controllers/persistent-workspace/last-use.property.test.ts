import fc from "fast-check";
import { expect, test } from "vitest";
import { forAll, oneOf, rarely } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { endOfUse, LastUse } from "./last-use.ts";

const now = 100_000;

test("a Run ends at its recorded time, unless that time is in the future, or is over 10 seconds old when the end is seen", () =>
  forAll(fc.tuple(oneOf(undefined, -1, 0, 10_000, 10_001), fc.boolean()), 60, ([ageMs, isWatched]) => {
    const isTrusted = ageMs === 10_000 || (ageMs === 10_001 && !isWatched);
    const recorded = ageMs === undefined ? undefined : timestamp(now - ageMs);
    expect(endOfUse(recorded, now, isWatched)).toBe(isTrusted ? now - ageMs : now);
  }));

const times = oneOf(1000, 2000, 3000);

const histories = fc.record({
  ends: fc.array(fc.tuple(oneOf("own", "other"), times), { maxLength: 4 }),
  boundAt: fc.option(times, { nil: undefined }),
  isForgotten: rarely,
  existing: fc.subarray(["own", "other"], { minLength: 1 }),
});

test("the last use of a workspace is its latest end since it was bound, for as long as the workspace exists", () =>
  forAll(histories, 200, ({ ends, boundAt, isForgotten, existing }) => {
    const lastUse = new LastUse();
    for (const [workspace, time] of ends) lastUse.note(workspace, time);
    lastUse.retain((workspace) => existing.includes(workspace));
    lastUse.forget(isForgotten ? "own" : "other");

    const own = ends.flatMap(([workspace, time]) => (workspace === "own" && time >= (boundAt ?? 0) ? time : []));
    const isKnown = own.length > 0 && existing.includes("own") && !isForgotten;
    const status = { phase: "Bound", ...(boundAt && { boundTime: timestamp(boundAt) }) } as const;
    expect(lastUse.of("own", status)).toBe(isKnown ? Math.max(...own) : undefined);
  }));
