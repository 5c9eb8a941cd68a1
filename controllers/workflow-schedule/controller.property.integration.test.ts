import fc from "fast-check";
import { expect, test } from "vitest";
import { workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { apiErrors, failing, forAllWithFixture } from "#test/support/fixture-property.ts";
import { createWorkflowSchedule } from "./controller.ts";

const entries = fc.record(
  { cron: fc.constant("* * * * *"), timeZone: fc.constantFrom("UTC", "Asia/Tokyo"), suspend: fc.boolean() },
  { requiredKeys: ["cron"], noNullPrototype: true },
);
const situations = fc.record({ entry: entries, errors: fc.array(apiErrors, { maxLength: 3 }) });

test("a due run starts once despite API errors, and the status describes the schedule", () =>
  forAllWithFixture(situations, 12, async ({ entry, errors }, { plane }) => {
    await plane.elapse(60_000 - (plane.clock.now() % 60_000));
    const spec = { on: { schedule: [entry] }, jobs: { a: job(["one"]) } };
    await plane.create(workflows, { metadata: { name: "nightly", namespace }, spec });
    const left = [...errors];
    const client = createClient(failing(plane.client.transport, ({ method }) => method === "POST" && left.shift()));
    await plane.start((deps, informers) => [
      createWorkflowTemplate(deps, informers),
      createWorkflowSchedule({ ...deps, client }, informers),
    ]);
    for (let seconds = 0; seconds < 110; seconds += 10) await plane.elapse(10_000);

    expect((await plane.client.of(workflowRuns).list({ namespace })).items).toHaveLength(entry.suspend ? 0 : 1);
    const {
      schedule = "",
      nextScheduleTime,
      lastScheduleTime,
    } = (await plane.find(workflows, "nightly"))?.status ?? {};
    expect(schedule.split(/ \(|, |\)/).filter(Boolean)).toEqual(
      [entry.cron, entry.timeZone, entry.suspend && "suspended"].filter(Boolean),
    );
    if (entry.suspend) expect([lastScheduleTime, nextScheduleTime]).toEqual([undefined, undefined]);
    else expect(Date.parse(`${nextScheduleTime}`) - Date.parse(`${lastScheduleTime}`)).toBe(60_000);
  }));
