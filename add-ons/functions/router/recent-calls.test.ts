import { expect, test } from "vitest";
import { type Minute, parseReport, recordCall, reportOf, summarize } from "./recent-calls.ts";

const minute = 60_000;

test("a stored report gives the percentiles and errors of the last five minutes", () => {
  const minutes: Minute[] = [];
  recordCall(minutes, 0, 9000, true);
  for (let call = 1; call <= 100; call++)
    recordCall(minutes, (1 + (call >> 5)) * minute, call > 90 ? 200 : 3, call > 98);
  const { f = [] } = parseReport(JSON.stringify(reportOf([["f", minutes]], 4 * minute)));
  expect(summarize(f, 4 * minute)).toMatchObject({ calls: 101, errors: 3 });
  const latencyMs = { p50: 3.2, p95: 200, p99: 200 };
  expect(summarize(f, 5 * minute)).toEqual({ windowSeconds: 300, calls: 100, errors: 2, latencyMs });
  expect(summarize(f, 9 * minute)).toEqual({ windowSeconds: 300, calls: 0, errors: 0 });
});

test.each(["", "null", '{"functions":{"f":[{"minute":"x"}]}}'])("the damaged report %j has no functions", (text) => {
  expect(parseReport(text)).toEqual({});
});
