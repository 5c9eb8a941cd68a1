import { afterAll, beforeAll, test } from "vitest";
import { quickSweeps, round } from "#test/cluster/chaos/round.ts";
import { installPlatform } from "#test/cluster/platform.ts";

const durationMs = Number(process.env.KRT_CHAOS_MINUTES ?? 0) * 60_000;

beforeAll(() => installPlatform(quickSweeps));
afterAll(() => installPlatform());

test("no Run is lost, no attempt starts twice, and nothing is left behind", {
  timeout: durationMs + 1_800_000,
}, async () => {
  const end = Date.now() + durationMs;
  do await round({ runCount: 500, workflowCount: 20, isLong: true });
  while (Date.now() < end);
});
