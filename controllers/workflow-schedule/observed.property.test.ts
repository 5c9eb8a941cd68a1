/** Checks how the status of a Workflow follows the edits of its schedule. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { Workflow, WorkflowStatus } from "#api/kinds/workflow.ts";
import { named } from "#test/support/caches.ts";
import { forAll, forAllAsync, oneOf, rarely } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { observeSchedules, scheduleEditTime } from "./observed.ts";
import { progressStatus, scheduleStatus } from "./status.ts";

const now = Date.parse("2026-01-01T12:10:00Z");
const ago = (minutes: number) => timestamp(now - minutes * 60_000);
const crons = fc.shuffledSubarray(["0 * * * *", "15 * * * *", "30 * * * *"]);

function workflowOf(list: readonly string[], generation: number, status?: WorkflowStatus): Workflow {
  const spec = { on: { schedule: list.map((cron) => ({ cron })) }, jobs: {} };
  return { metadata: named("nightly", { generation, creationTimestamp: ago(100) }), spec, ...(status && { status }) };
}

test("an unchanged entry keeps its identity and its start in any position, and any other entry counts from the edit", () =>
  forAllAsync(fc.tuple(crons, crons, rarely), 100, async ([before, after, isMalformed]) => {
    const schedules = await observeSchedules(workflowOf(before, 1), () => expect.unreachable());
    expect(schedules.map(({ since }) => since)).toEqual(before.map(() => ago(100)));

    const edited = workflowOf(after, 2, { schedules });
    const malformed = { ...edited, spec: { on: { schedule: "daily" }, jobs: {} } };
    const hasNewEntry = after.some((cron) => !before.includes(cron));
    const editTime = async () => (hasNewEntry ? now : expect.unreachable());
    const result = await observeSchedules(isMalformed ? malformed : edited, editTime);

    const expected = after.map(
      (cron) => schedules.find((old) => old.cron === cron) ?? expect.objectContaining({ cron, since: ago(0) }),
    );
    expect(result).toEqual(isMalformed ? schedules : expected);
    expect(new Set(result.map(({ id }) => id)).size).toBe(result.length);
  }));

const earlierWorkflows = fc.record({
  count: oneOf(1, 2, 3),
  generation: oneOf(1, 2),
  observedGeneration: oneOf(undefined, 1, 2),
  lastStart: oneOf(undefined, 200, 50),
});

test("the entries of an earlier release continue after its last start, each with its own ID", () =>
  forAllAsync(earlierWorkflows, 100, async ({ count, generation, observedGeneration, lastStart }) => {
    const status = {
      ...(observedGeneration && { observedGeneration }),
      ...(lastStart && { lastScheduleTime: ago(lastStart) }),
    };
    const list = Array<string>(count).fill("0 * * * *");
    const result = await observeSchedules(workflowOf(list, generation, status), async () => now);

    const isUnedited = generation === 1 || observedGeneration === 2;
    expect(result.map(({ since, initialIndex }) => [since, initialIndex])).toEqual(
      list.map((_, index) => (isUnedited ? [ago(lastStart === 50 ? 50 : 100), index] : [ago(0), undefined])),
    );
    expect(new Set(result.map(({ id }) => id)).size).toBe(count);
  }));

const managers = fc.array(
  fc.record({
    key: oneOf("f:on", "f:true", "f:jobs"),
    field: oneOf("f:schedule", "f:push"),
    minutes: oneOf(undefined, -5, 10, 20),
  }),
  { maxLength: 3 },
);

test("a schedule was edited no later than the oldest write of a client that owns it", () =>
  forAll(managers, 200, (list) => {
    const managedFields = list.map(({ key, field, minutes }) => ({
      fieldsV1: { "f:spec": { [key]: { [field]: {} } } },
      ...(minutes && { time: ago(minutes) }),
    }));
    const metadata = { ...named("nightly"), ...(list.length > 0 && { managedFields }) };

    const owners = list.filter(({ key, field }) => key !== "f:jobs" && field === "f:schedule");
    const minutes = Math.max(0, ...owners.map((owner) => owner.minutes ?? 0));
    expect(scheduleEditTime({ metadata, spec: { jobs: {} } }, now)).toBe(now - minutes * 60_000);
  }));

const starts = fc.tuple(
  crons,
  fc.array(oneOf(undefined, 10, 40), { minLength: 3, maxLength: 3 }),
  oneOf(undefined, 20),
);

test("the status shows each entry's start, the latest start and the next time, and is unchanged without a start", () =>
  forAllAsync(starts, 100, async ([list, started, earlier]) => {
    const workflow = workflowOf(list, 1, earlier ? { lastScheduleTime: ago(earlier) } : undefined);
    const schedules = await observeSchedules(workflow, async () => now);
    const entries = schedules.map((status, index) => ({ workflow, index, spec: { cron: list[index] ?? "" }, status }));
    const decisions = started.map(
      (minutes) => minutes && { start: now - minutes * 60_000, stop: [], remove: [], isWaiting: false },
    );

    const ages = started.slice(0, list.length);
    const known = ages.filter((minutes) => minutes !== undefined);
    expect(progressStatus(workflow, entries, decisions, [])).toEqual(
      known.length === 0
        ? {}
        : {
            schedules: ages.map((minutes, n) => ({ ...schedules[n], lastScheduleTime: minutes && ago(minutes) })),
            lastScheduleTime: ago(Math.min(...known, earlier ?? 100)),
          },
    );

    const next = list.includes("15 * * * *") ? "12:15" : list.includes("30 * * * *") ? "12:30" : "13:00";
    expect(scheduleStatus(workflow.spec, now)).toStrictEqual(
      list.length === 0 ? {} : { schedule: list.join("; "), nextScheduleTime: `2026-01-01T${next}:00Z` },
    );
  }));
