import { expect, test } from "vitest";
import { by, single } from "./metrics.ts";
import { exposition, seconds } from "./registry.ts";

test("each scrape reports the current values, and histograms start at zero", async () => {
  const metrics = [
    single("up_seconds", "gauge", "Up.", 1.5),
    by("result", "tries_total", "counter", "Tries.", { good: 3, 'b"d': 0 }),
    seconds("wait_seconds", "Waits."),
  ];
  const text = await exposition(metrics);
  const lines = [
    "# TYPE up_seconds gauge",
    "up_seconds 1.5",
    "# TYPE tries_total counter",
    'tries_total{result="good"} 3',
    'tries_total{result="b\\"d"} 0',
    "wait_seconds_count 0",
  ];
  expect(text.split("\n")).toEqual(expect.arrayContaining(lines));
  expect(await exposition(metrics)).toBe(text);
});
