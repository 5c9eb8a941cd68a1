import { describe, expect, test } from "vitest";
import { annotations, labels } from "#api/labels.ts";
import { runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { controllerReference } from "#kube/builtin.ts";
import { timestamp } from "#util/time.ts";
import { lasting, named, UnattendedPlane } from "./support/unattended.ts";

const act = (plane: UnattendedPlane, action: string, name = "") =>
  plane.create(workflowActions, { metadata: named(action.toLowerCase()), spec: { workflowRef: { name }, action } });

const statusOf = async (plane: UnattendedPlane) => (await plane.find(workflows, "nightly"))?.status;

test("a late run has its scheduled time in its inputs, in a called Workflow and in a Retry", async () => {
  const plane = await UnattendedPlane.open();
  await plane.define({ "run-name": "${{ run.scheduled-time }}", timeout: "1s" }, "called");
  const entry = { cron: "5 17 * * *", timeZone: "America/Phoenix", inputs: { path: "in/${{ run.scheduled-date }}" } };
  await plane.define({ on: { schedule: [entry] }, inputs: { path: {} }, jobs: { call: { uses: "called" } } });
  plane.stopControllers();
  await plane.wait(36_000);
  await plane.startAll();
  await plane.wait(5);
  const run = (await plane.runs()).find(({ spec }) => spec.workflowRef?.name === "nightly");
  expect(run).toMatchObject({ spec: { inputs: { path: "in/2030-03-30" } }, status: { phase: "Failed" } });
  await act(plane, "Retry", run?.metadata.name);
  await plane.wait(5);
  const called = { status: { displayName: "2030-03-30T17:05:00-07:00", reason: "TimedOut", attempt: 2 } };
  expect((await plane.runs()).filter(({ metadata }) => metadata.ownerReferences)).toMatchObject([called]);
});

describe("a Workflow's timeout and TTL", () => {
  test.each([
    [{}, 3],
    [{ failedJobsHistoryLimit: 2 }, 2],
  ])("the TTL replaces only the default history limits: %j keeps %i runs", async (limits, kept) => {
    const plane = await UnattendedPlane.open();
    const schedule = [{ cron: "1-3 0 * * *", ...limits }];
    await plane.define({ on: { schedule }, timeout: "1s", ttlSecondsAfterFinished: 300 });
    await plane.wait(300);
    expect(await plane.names()).toHaveLength(kept);
    await plane.wait(200);
    expect(await plane.names()).toEqual([]);
  });

  test("apply unless the run has its own, and later edits do not change them", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ timeout: "2s", ttlSecondsAfterFinished: 20 });
    await plane.submit("default");
    await plane.submit("own", { timeout: "1m", ttlSecondsAfterFinished: 100 });
    await plane.wait(1);
    await plane.client.of(workflows).patch(named("nightly"), { spec: { timeout: "1h", ttlSecondsAfterFinished: 0 } });
    await plane.wait(15);
    expect(await plane.runs()).toMatchObject([{ status: { reason: "TimedOut" } }, { status: { phase: "Succeeded" } }]);
    await plane.wait(15);
    expect(await plane.names()).toEqual(["own"]);
  });

  test.each([false, true])("a notification job sees the timeout (suspended: %s)", async (suspend) => {
    const plane = await UnattendedPlane.open();
    await plane.define({ inputs: { text: {} } }, "notify");
    const notify = {
      needs: ["work"],
      if: "failure() || run.reason == 'TimedOut'",
      uses: "notify",
      with: { text: "${{ run.message }}" },
    };
    await plane.define({ timeout: "2s", jobs: { ...lasting("1h"), notify } });
    await plane.submit("slow", { suspend });
    await plane.wait(15);
    expect((await plane.runs()).map(({ spec }) => spec.inputs)).toContainEqual({ text: "the run took longer than 2s" });
  });

  test("the TTL deletes a run that could not start, but not a called run", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ ttlSecondsAfterFinished: 0 });
    await plane.define({ jobs: { call: { uses: "nightly" } } }, "caller");
    await plane.submit("invalid", { inputs: { unknown: 1 } });
    await plane.submit("caller", { workflowRef: { name: "caller" } });
    await plane.wait(30);
    expect((await plane.runs()).map(({ status }) => status?.phase)).toEqual(["Succeeded", "Succeeded"]);
  });

  test("the TTL keeps a scheduled run until a late create request can no longer repeat it", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ on: { schedule: [{ cron: "1 0 * * *" }] }, ttlSecondsAfterFinished: 0 });
    await plane.wait(115);
    expect(await plane.runs()).toMatchObject([{ status: { phase: "Succeeded" } }]);
    await plane.wait(30);
    expect(await plane.runs()).toEqual([]);
  });
});

describe("the last result", () => {
  test("a backfill of an old date does not hide a failure", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define();
    await plane.submit("today", { timeout: "1s" });
    await plane.wait(15);
    await plane.create(workflowRuns, {
      metadata: { name: "old", namespace: "default", labels: { [labels.backfill]: "entry" } },
      spec: { workflowRef: { name: "nightly" }, scheduledTime: "2020-01-01T00:00:00Z" },
    });
    await plane.wait(30);
    expect((await plane.runs()).find(({ metadata }) => metadata.name === "old")?.status?.phase).toBe("Succeeded");
    expect((await statusOf(plane))?.lastRun?.name).toBe("today");
    expect(plane.metric("workflow_failing")).toEqual([1]);
  });

  test("a failure is reported until a run succeeds, whatever is stopped, deleted or restarted", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ ttlSecondsAfterFinished: 0 });
    await plane.submit("slow", { timeout: "1s" });
    await plane.wait(15);
    expect((await statusOf(plane))?.lastRun).toMatchObject({ name: "slow", result: "TimedOut" });
    plane.stopControllers();
    await plane.startAll();
    const { lastFailureTime } = (await statusOf(plane)) ?? {};
    await plane.submit("stopped");
    await act(plane, "Stop", "stopped");
    await plane.wait(15);
    expect(await statusOf(plane)).toMatchObject({ lastRun: { result: "Stopped" }, lastFailureTime });
    expect(plane.metric("workflow_failing")).toEqual([1]);
    await plane.submit("good");
    await plane.wait(15);
    expect(await plane.runs()).toEqual([]);
    expect(plane.metric("workflow_failing")).toEqual([0]);
    expect(plane.metric("workflow_last_success_timestamp_seconds")?.[0]).toBeCloseTo(plane.clock.now() / 1000 - 10, 0);
  });

  test("a busy Workflow is written once in 10 seconds, and ends with its latest result", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ jobs: lasting("1s"), ttlSecondsAfterFinished: 0 });
    const reported = new Set<string | undefined>();
    for (let second = 0; second < 30; second++) {
      if (second < 15) await plane.submit(`run-${second}`);

      await plane.wait(1);
      reported.add((await statusOf(plane))?.lastRun?.name);
    }

    expect([...reported].filter(Boolean)).toEqual(["run-0", expect.any(String), "run-14"]);
  });

  test("a new Workflow does not inherit the results of a deleted Workflow", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ timeout: "1s" });
    await plane.submit("old");
    await plane.wait(5);
    await plane.client.of(workflows).delete(named("nightly"));
    await plane.define();
    await plane.wait(15);
    expect(await statusOf(plane)).not.toHaveProperty("lastRun");
  });
});

test.each([
  ["is on time", {}, {}, [0], 0],
  ["waits for its previous run", { concurrencyPolicy: "Forbid" }, {}, [80], 0],
  ["has missed its deadline", { concurrencyPolicy: "Forbid", startingDeadlineSeconds: 5 }, {}, [80], 0],
  ["calls a missing Workflow", {}, { jobs: { call: { uses: "missing" } } }, [140], 1],
  ["is suspended", { suspend: true }, {}, [], 0],
  ["replaces every run", { concurrencyPolicy: "Replace" }, {}, [0], 1],
])("the metrics of a schedule that %s", async (_, entry, spec, delay, failing) => {
  const plane = await UnattendedPlane.open();
  await plane.define({ on: { schedule: [{ cron: "* * * * *", ...entry }] }, jobs: lasting("1h"), ...spec });
  await plane.wait(200);
  expect(plane.metric("workflow_schedule_delay_seconds")?.map(Math.round)).toEqual(delay);
  expect(plane.metric("workflow_failing")).toEqual([failing]);
});

describe("the results of a schedule entry", () => {
  const twice = [{ cron: "1,3 0 * * *" }];

  test("a failure outlasts a manual success, the run and a restart, until the entry succeeds", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ on: { schedule: twice }, timeout: "1s", ttlSecondsAfterFinished: 0 });
    await plane.wait(70);
    await plane.client.of(workflows).patch(named("nightly"), { spec: { timeout: null } });
    await plane.submit("manual");
    await plane.wait(80);
    plane.stopControllers();
    await plane.startAll();
    expect(await plane.runs()).toEqual([]);
    expect((await statusOf(plane))?.lastRun?.result).toBe("Succeeded");
    expect(plane.metric("workflow_failing")).toEqual([1]);
    await plane.wait(60);
    expect(plane.metric("workflow_failing")).toEqual([0]);
  });

  test("an upgrade does not report an old failure of an entry that keeps no successful runs", async () => {
    const plane = await UnattendedPlane.open();
    const schedule = [{ cron: "1,3 0 * * *", successfulJobsHistoryLimit: 0 }];
    await plane.define({ on: { schedule }, timeout: "1s" });
    await plane.wait(70);
    await plane.client.of(workflows).patch(named("nightly"), { spec: { timeout: null } });
    await plane.wait(220);
    plane.stopControllers();
    // Release 0.3.0 did not record the results of entries.
    const workflow = await plane.client.of(workflows).get(named("nightly"));
    const recorded = workflow.status?.schedules ?? [];
    const schedules = recorded.map(({ lastSuccessTime: _success, lastFailureTime: _failure, ...entry }) => entry);
    await plane.client.of(workflows).update({ ...workflow, status: { ...workflow.status, schedules } }, "status");
    await plane.startAll();
    await plane.wait(5);
    expect(await plane.runs()).toMatchObject([{ status: { phase: "Failed" } }]);
    expect(plane.metric("workflow_failing")).toEqual([0]);
  });

  test.each(["Stop", "Terminate", "Suspend"])(
    "%s ends the stall of a hung run, and is not a failure",
    async (action) => {
      const plane = await UnattendedPlane.open();
      await plane.define({ on: { schedule: twice }, jobs: lasting("1h") });
      await plane.wait(200);
      expect(plane.metric("workflow_schedule_stall_seconds")?.map(Math.round)).toEqual([20]);
      await act(plane, action, (await plane.names())[0]);
      await plane.wait(15);
      expect(plane.metric("workflow_schedule_stall_seconds")).toEqual([0]);
      expect(plane.metric("workflow_failing")).toEqual([0]);
    },
  );

  test("long runs that overlap do not stall a schedule that keeps succeeding", async () => {
    const plane = await UnattendedPlane.open();
    await plane.define({ on: { schedule: [{ cron: "* * * * *" }] }, jobs: lasting("150s") });
    await plane.wait(320);
    expect(plane.metric("workflow_schedule_stall_seconds")).toEqual([0]);
  });
});

test("one Event reports the times that were missed during an outage", async () => {
  const plane = await UnattendedPlane.open();
  await plane.define({ on: { schedule: [{ cron: "* * * * *" }] } });
  await plane.wait(70);
  plane.stopControllers();
  await plane.wait(180);
  await plane.startAll();
  await plane.wait(70);
  expect(plane.events).toEqual([
    "MissedSchedule: on.schedule[0] started no run from 2030-03-31T00:02:00Z until 2030-03-31T00:04:00Z",
  ]);
});

describe("retention", () => {
  const finishedRun = (plane: UnattendedPlane, name: string, metadata = {}, spec = {}) =>
    plane.create(
      runs,
      { metadata: { ...named(name), ...metadata }, spec: { runtime: "bash", source: { inline: "true" }, ...spec } },
      { phase: "Cancelled", completionTime: timestamp(plane.clock.now()) },
    );

  test("the age limit spares unfinished work, owned objects and every explicit TTL", async () => {
    const plane = await UnattendedPlane.open({ maxAgeSeconds: 100 });
    await plane.define();
    await plane.define({ ttlSecondsAfterFinished: 1000 }, "kept");
    await plane.submit("old");
    await plane.submit("active", { suspend: true });
    await plane.submit("own-ttl", { ttlSecondsAfterFinished: 1000 });
    await plane.submit("workflow-ttl", { workflowRef: { name: "kept" } });
    await finishedRun(plane, "old");
    await finishedRun(plane, "ttl", {}, { ttlSecondsAfterFinished: 1000 });
    const owner = { apiVersion: "example.com/v1", kind: "CronRun", name: "a", uid: "u", controller: true };
    await finishedRun(plane, "owned", { ownerReferences: [owner] });
    await plane.wait(90);
    expect(plane.metric("stored_objects")).toEqual([3, 4, 0]);
    await plane.wait(90);
    expect(await plane.names()).toEqual(["active", "own-ttl", "workflow-ttl"]);
    expect((await plane.client.of(runs).list({})).items.map(({ metadata }) => metadata.name)).toEqual(["owned", "ttl"]);
  });

  test("the object limit counts steps, and leaves clients 10 minutes to read a result", async () => {
    const plane = await UnattendedPlane.open({ maxObjects: 3 });
    await plane.define();
    for (const name of ["a", "b", "c"]) {
      await plane.submit(name);
      await plane.wait(10);
    }

    const owner = await plane.client.of(workflowRuns).get(named("c"));
    await finishedRun(plane, "step", { ownerReferences: [controllerReference(workflowRuns, owner)] });
    await plane.wait(550);
    expect(await plane.names()).toEqual(["a", "b", "c"]);
    await plane.wait(120);
    expect(await plane.names()).toEqual(["b", "c"]);
  });

  test.each([
    [{ maxAgeSeconds: 400 }, {}, 1],
    [{ maxAgeSeconds: 400, runsPerWorkflow: 1 }, {}, 3],
    [{ maxAgeSeconds: 400, runsPerWorkflow: 1 }, { failedJobsHistoryLimit: 1 }, 1],
    [{ maxAgeSeconds: 400, runsPerWorkflow: 1 }, { successfulJobsHistoryLimit: 0 }, 3],
  ])("with %j, a failing schedule with %j keeps %i runs until they are too old", async (settings, limits, kept) => {
    const plane = await UnattendedPlane.open(settings);
    await plane.define({ on: { schedule: [{ cron: "1-3 0 * * *", ...limits }] }, timeout: "1s" });
    await plane.wait(300);
    expect(await plane.names()).toHaveLength(kept);
    await plane.wait(360);
    expect(await plane.names()).toEqual([]);
  });

  test("a schedule that runs every minute stays within the object limit, and displaces no other work", async () => {
    const plane = await UnattendedPlane.open({ maxObjects: 14, runsPerWorkflow: 2 });
    await finishedRun(plane, "task");
    await plane.define({ on: { schedule: [{ cron: "1-20 0 * * *", concurrencyPolicy: "Forbid" }] } });
    await plane.wait(22 * 60);
    const minutes = (await plane.runs()).map(({ spec }) => new Date(spec.scheduledTime ?? "").getUTCMinutes());
    expect(minutes).toEqual([8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20]);
    expect(await plane.find(runs, "task")).toBeDefined();
  });

  test("a busy Workflow leaves the latest success and failure of another Workflow, until that is deleted", async () => {
    const plane = await UnattendedPlane.open({ maxObjects: 4, runsPerWorkflow: 1 });
    await plane.define();
    await plane.define({}, "release");
    const workflowRef = { name: "release" };
    await plane.submit("failure", { workflowRef, timeout: "1s" });
    for (const name of ["january", "february"]) {
      await plane.submit(name, { workflowRef });
      await plane.wait(10);
    }

    const busy = ["w", "x", "y", "z"];
    for (const name of busy) await plane.submit(name);
    await plane.wait(700);
    expect(await plane.names()).toEqual(["failure", "february", ...busy]);
    await plane.client.of(workflows).delete(named("release"));
    await plane.wait(70);
    expect(await plane.names()).toEqual(busy);
  });

  test("trials do not displace the latest run of the deployed Workflow", async () => {
    const plane = await UnattendedPlane.open({ maxObjects: 2, runsPerWorkflow: 1 });
    await plane.define();
    await plane.submit("deployed");
    for (const name of ["draft-1", "draft-2", "draft-3"]) {
      await plane.wait(10);
      await plane.submit(name, { trial: { workflows: { nightly: { jobs: lasting("1s") } } } });
    }

    await plane.wait(700);
    expect(await plane.names()).toEqual(["deployed", "draft-2", "draft-3"]);
  });

  test("neither the retention nor a TTL deletes a run before its keep-until time", async () => {
    const plane = await UnattendedPlane.open({ maxAgeSeconds: 1 });
    await plane.define();
    const kept = { [annotations.keepUntil]: timestamp(plane.clock.now() + 300_000) };
    await plane.submit("retention", {}, kept);
    await plane.submit("ttl", { ttlSecondsAfterFinished: 0 }, kept);
    await plane.submit("unparsable", {}, { [annotations.keepUntil]: "forever" });
    await plane.wait(295);
    expect(await plane.names()).toEqual(["retention", "ttl"]);
    await plane.wait(70);
    expect(await plane.names()).toEqual([]);
  });
});
