import { expect, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { DemandReporter } from "./demand.ts";

function arrange() {
  const clock = new VirtualClock();
  const writer = {
    written: [] as (object | undefined)[],
    isDown: false,
    async write(report: object | undefined) {
      if (!writer.isDown) writer.written.push(report);
      return !writer.isDown;
    },
  };
  return { clock, writer, demand: new DemandReporter(clock, writer) };
}

test("many short calls to several Functions cause one report of their peak, and then its removal", async () => {
  const { clock, writer, demand } = arrange();
  for (let round = 0; round < 100; round++) {
    for (const change of [1, -1] as const) for (const uid of ["a", "a", "b"]) demand.count(uid, change);
  }

  await clock.elapse(60_000);
  expect(writer.written).toEqual([{ calls: { a: 2, b: 1 } }, undefined]);
});

test("a waiting call is reported at once, and then only often enough to keep the report valid", async () => {
  const { clock, writer, demand } = arrange();
  demand.count("a", 1);
  demand.reportUrgently("a");
  await clock.elapse(1);
  expect(writer.written).toEqual([{ calls: { a: 1 } }]);
  for (let second = 0; second < 25; second++) {
    demand.reportUrgently("a");
    await clock.elapse(1000);
  }

  expect(writer.written).toHaveLength(3);
});

test("a report is repeated after a failure, and withdrawn at shutdown", async () => {
  const { clock, writer, demand } = arrange();
  writer.isDown = true;
  demand.count("a", 1);
  await clock.elapse(5000);
  writer.isDown = false;
  await clock.elapse(3000);
  await demand.close();
  expect(writer.written).toEqual([{ calls: { a: 1 } }, undefined]);
});
