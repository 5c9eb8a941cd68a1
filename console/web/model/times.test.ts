import { expect, test } from "vitest";
import { ago, elapsedText, span } from "./times.ts";

test.each([
  [12, "12ms"],
  [59_999, "59s"],
  [125_000, "2m 5s"],
  [4_320_000, "1h 12m"],
  [200_000_000, "2d 7h"],
])("%i ms is formatted as %s", (ms, text) => {
  expect(span(ms)).toBe(text);
});

test("a duration ends now or at completion, and is empty before the start", () => {
  const startTime = "2026-01-01T00:00:00Z";
  const now = Date.parse("2026-01-01T00:01:00Z");
  expect(elapsedText({ startTime }, now)).toBe("1m 0s");
  expect(elapsedText({ startTime, completionTime: "2026-01-01T00:00:05Z" }, now)).toBe("5s");
  expect(elapsedText({}, now)).toBe("");
  expect(ago(startTime, now)).toBe("1m");
  expect(ago(startTime, Date.parse(startTime) - 5000)).toBe("1s");
});
