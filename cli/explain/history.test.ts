import { expect, test } from "vitest";
import type { TimelineEntry } from "#api/history/timeline.ts";
import { historyLines, pathLine } from "./history.ts";

const created = { to: "Pending", time: "2026-03-01T12:00:00Z" };
const moved = (from: string, to: string, event: string, seconds: string): TimelineEntry => ({
  from,
  to,
  event,
  time: `2026-03-01T12:00:${seconds}Z`,
  writer: "controller",
});
const start = moved("Pending", "Running", "START", "00.250000");
const end = moved("Stopping", "Failed", "JOBS_ENDED", "15.750000");

test("a complete history shows the time, event, writer and duration of each phase", () => {
  const timeline = { entries: [created, start, moved("Running", "Stopping", "STOP", "15.250000"), end], dropped: 0 };
  expect(pathLine(timeline)).toBe("Pending -> Running -> Stopping -> [Failed]");
  expect(historyLines(timeline)).toEqual([
    "History:",
    "  TIME (UTC)                PHASE      EVENT        WRITER       DURATION",
    "  2026-03-01 12:00:00       Pending    (created)                 <1s",
    "  2026-03-01 12:00:00.250   Running    START        controller   15s",
    "  2026-03-01 12:00:15.250   Stopping   STOP         controller   500ms",
    "  2026-03-01 12:00:15.750   Failed     JOBS_ENDED   controller",
  ]);
});

test("values that were not recorded are marked as unknown", () => {
  const timeline = { entries: [created, start, { to: "Stopping" }, end], dropped: 0 };
  expect(pathLine(timeline)).toBe("Pending -> Running -> ... -> Stopping -> [Failed]");
  expect(historyLines(timeline).slice(3)).toEqual([
    "  2026-03-01 12:00:00.250   Running    START        controller   ?",
    "  ?                         Stopping   ?            ?            ?",
    "  2026-03-01 12:00:15.750   Failed     JOBS_ENDED   controller",
    "  ? marks a value that was not recorded.",
  ]);
});

test("dropped transitions are counted after the creation", () => {
  const timeline = { entries: [created, end], dropped: 7 };
  expect(pathLine(timeline)).toBe("Pending -> ... -> [Failed]");
  expect(historyLines(timeline)[3]).toBe("  (7 older transitions are no longer stored)");
});
