import { expect, test } from "vitest";
import { distinguishingInputs } from "./schedule-inputs.ts";

test("entries with the same cron expression show their inputs", () => {
  const entries = [
    { cron: "30 0 * * *", inputs: { region: "eu" } },
    { cron: "30 0 * * *", inputs: { region: "us" } },
    { cron: "0 1 * * *", inputs: { region: "eu" } },
  ];
  expect(entries.map((entry) => distinguishingInputs(entry, entries))).toEqual([
    ' with region="eu"',
    ' with region="us"',
    "",
  ]);
});
