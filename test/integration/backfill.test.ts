import { expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Environment } from "#cli/environment.ts";
import { runCommand } from "#cli/main.ts";
import { fakeEnvironment } from "#cli/testing/fake-environment.ts";
import type { Connection } from "#sdk/cluster/connection.ts";
import { bashRuntime } from "./support/cluster.ts";
import { lasting, named, UnattendedPlane } from "./support/unattended.ts";

async function scheduled(entry = {}, spec: Partial<WorkflowSpec> = {}): Promise<UnattendedPlane> {
  const plane = await UnattendedPlane.open();
  await plane.create(runtimes, bashRuntime());
  await plane.define({ on: { schedule: [{ cron: "1 0 * * *", ...entry }] }, ...spec });
  return plane;
}

/** Runs the command on the virtual clock. `peak` is the largest number of unfinished runs in the meantime. */
async function backfill(plane: UnattendedPlane, flags: string, change: Partial<Environment> = {}) {
  const { env, out, err } = fakeEnvironment();
  const { client, clock } = plane;
  const connect = async () => ({ client, namespace: "default", server: "test", close: async () => {} }) as Connection;
  let code: number | undefined;
  const args = ["workflow", "backfill", "nightly", ...flags.split(" ")];
  const ended = runCommand(args, { ...env, clock, connect, ...change }).then((result) => {
    code = result;
  });
  let peak = 0;
  for (; code === undefined; await plane.settle()) {
    const active = (await plane.runs()).filter(({ status }) => !hasEnded(status?.phase)).length;
    peak = Math.max(peak, active);
    // The command loads its modules in real time, so the clock advances only while the command waits.
    const waitsForRun = active > 0 && /started|waiting for/.test(out.text);
    const waitsForTurn = out.text.lastIndexOf("Forbid") > out.text.lastIndexOf("started");
    if ((waitsForRun || waitsForTurn) && !change.interrupted?.aborted) clock.runNext();
  }

  await ended;
  return { code, peak, summary: out.text.trim().split("\n").at(-1), out: out.text, err: err.text };
}

const days = async (plane: UnattendedPlane) => (await plane.runs()).map(({ spec }) => spec.scheduledTime?.slice(8, 10));

test("a backfill runs three times at once, and repeats only what has not succeeded", async () => {
  const outputs = { value: { value: "${{ run.scheduled-date == '2030-03-27' && fromJSON('') }}" } };
  const plane = await scheduled({}, { outputs });
  const range = "--from 2030-03-25 --to 2030-03-29";
  expect(await backfill(plane, `${range} --dry-run`)).toMatchObject({
    peak: 0,
    summary: "5 to run, 0 skipped (dry run)",
  });
  const first = await backfill(plane, range);
  expect(first).toMatchObject({ code: 1, peak: 3, summary: "4 succeeded, 1 failed, 0 skipped" });
  expect(first.err).toContain("cannot know about deleted runs");
  expect(first.out).toMatch(/\] nightly-\S+ failed: \S/);
  expect(first.err).toContain("failed times:\n  krt workflow backfill nightly --from 2030-03-27T00:01:00Z ");
  await plane.client.of(workflows).patch(named("nightly"), { spec: { outputs: null } });
  expect(await backfill(plane, range)).toMatchObject({ code: 0, summary: "1 succeeded, 0 failed, 4 skipped" });
  await backfill(plane, "--from 2030-03-29 --to 2999-01-01 --rerun");
  expect(await days(plane)).toEqual(["25", "26", "27", "27", "28", "29", "29", "30"]);
});

test("a failed backfill offers to reuse its first three failed runs", async () => {
  const plane = await scheduled({ suspend: true }, { timeout: "1s" });
  const { err } = await backfill(plane, "--from 2030-03-25 --to 2030-03-29");

  const runs = (await plane.runs()).slice(0, 3);
  expect(err.trimEnd().split("\n").slice(-5)).toEqual([
    "New runs repeat every job. To keep the results that are still valid, deploy the fix and use instead:",
    ...runs.map(({ metadata }) => `  krt workflow run --reuse ${metadata.name} -n default`),
    "Do the same for 2 more failed runs.",
  ]);
});

test("Replace and the history limits leave a backfill's runs alone, and a scheduled success is skipped", async () => {
  const plane = await scheduled(
    { concurrencyPolicy: "Replace", successfulJobsHistoryLimit: 1 },
    { jobs: lasting("90s") },
  );
  expect(await backfill(plane, "--from 2030-03-28")).toMatchObject({ code: 0, peak: 2 });
  await plane.wait(120);
  expect(await days(plane)).toEqual(["28", "29", "30", "31"]);
  expect((await backfill(plane, "--from 2030-03-28")).summary).toBe("0 succeeded, 0 failed, 4 skipped");
});

test("a successful trial does not count as the run of its scheduled time", async () => {
  const plane = await scheduled();
  await backfill(plane, "--from 2030-03-30");
  for (const { metadata, spec } of await plane.runs()) {
    await plane.client.of(workflowRuns).delete(metadata);
    const copy = { ...named("draft"), labels: metadata.labels ?? {} };
    await plane.create(workflowRuns, { metadata: copy, spec: { ...spec, trial: {} } });
  }

  await plane.wait(10);
  expect(await plane.runs()).toMatchObject([{ spec: { trial: {} }, status: { phase: "Succeeded" } }]);
  expect((await backfill(plane, "--from 2030-03-30 --dry-run")).summary).toBe("1 to run, 0 skipped (dry run)");
});

test("an interrupted backfill continues with its active runs", async () => {
  const plane = await scheduled({}, { concurrency: "one", ttlSecondsAfterFinished: 0 });
  const interrupt = new AbortController();
  plane.clock.after(7000, () => interrupt.abort());
  expect((await backfill(plane, "--from 2030-03-27", { interrupted: interrupt.signal })).code).toBe(130);
  expect(await backfill(plane, "--from 2030-03-27")).toMatchObject({
    peak: 1,
    summary: "3 succeeded, 0 failed, 1 skipped",
  });
  expect(await days(plane)).toEqual(["27", "28", "29", "30"]);
});

test("a time whose latest run has failed is not done", async () => {
  const plane = await scheduled({ suspend: true });
  await backfill(plane, "--from 2030-03-29");
  await plane.client.of(workflows).patch(named("nightly"), { spec: { timeout: "1s" } });
  expect((await backfill(plane, "--from 2030-03-30 --rerun")).code).toBe(1);
  await plane.client.of(workflows).patch(named("nightly"), { spec: { timeout: null } });
  expect((await backfill(plane, "--from 2030-03-29")).summary).toBe("1 succeeded, 0 failed, 1 skipped");
  expect((await backfill(plane, "--from 2030-03-29")).summary).toBe("0 succeeded, 0 failed, 2 skipped");
});

test("an interrupted --rerun prints a command that repeats only the remaining times", async () => {
  const plane = await scheduled({ suspend: true });
  await backfill(plane, "--from 2030-03-27");
  const interrupt = new AbortController();
  plane.clock.after(7000, () => interrupt.abort());
  const { err } = await backfill(plane, "--from 2030-03-27 --rerun --max-active 1", { interrupted: interrupt.signal });
  const [, flags = ""] = /workflow backfill nightly (.+)/.exec(err) ?? [];
  await plane.wait(10);
  expect(await backfill(plane, flags)).toMatchObject({ peak: 1, summary: "2 succeeded, 0 failed, 1 skipped" });
  expect(await days(plane)).toEqual(["27", "27", "28", "28", "29", "29", "30", "30"]);
});

test.each([
  ["is running", 65, ["31", "29", "30"]],
  ["is about to start", 55, ["31", "29", "30"]],
  ["becomes due, even beyond its deadline", 30, ["29", "31", "30"]],
])("with Forbid, a backfill takes turns with a scheduled run that %s", async (_, seconds, order) => {
  const plane = await scheduled({ concurrencyPolicy: "Forbid", startingDeadlineSeconds: 5 }, { jobs: lasting("60s") });
  await plane.wait(seconds);
  expect(await backfill(plane, "--from 2030-03-29 --to 2030-03-30 --max-active 2")).toMatchObject({
    code: 0,
    peak: 1,
    out: expect.stringContaining("because of concurrencyPolicy: Forbid"),
    err: expect.stringContaining("--max-active 2 does not apply"),
  });
  const runs = (await plane.runs()).map(({ spec, status }) => `${status?.startTime} ${spec.scheduledTime}`);
  expect(runs.sort().map((line) => line.slice(-12, -10))).toEqual(order);
});

const cancelling = { group: "one", "cancel-in-progress": true };
test.each([
  ["its runs", { concurrency: "one", jobs: lasting("20s") }],
  ["its runs with cancel-in-progress", { concurrency: cancelling, jobs: lasting("20s") }],
  ["its jobs", { jobs: { work: { ...lasting("20s").work, concurrency: cancelling } } }],
  ["a called Workflow", { jobs: { call: { uses: "called" } } }],
])("in the concurrency group of %s, a backfill waits instead of displacing a run", async (_, spec) => {
  const plane = await scheduled({}, spec);
  await plane.define({ concurrency: cancelling, jobs: lasting("20s") }, "called");
  await plane.wait(65);
  expect(await backfill(plane, "--from 2030-03-28 --to 2030-03-30 --max-active 3")).toMatchObject({
    summary: "3 succeeded, 0 failed, 0 skipped",
    out: expect.stringContaining('waiting for a free slot in concurrency group "one" (limit: 1)'),
  });
  expect((await plane.runs()).filter(({ status }) => status?.phase !== "Succeeded")).toEqual([]);
});

test.each([
  ["work/approve", { uses: undefined }],
  ["call/work/approve", { uses: "called" }],
])("a backfill explains how to approve the gate %s", async (gate, { uses }) => {
  const jobs = { work: { "runs-on": "bash", steps: [{ name: "approve", suspend: {} }] } };
  const plane = await scheduled({ suspend: true }, { jobs: uses === undefined ? jobs : { call: { uses } } });
  await plane.define({ jobs }, "called");
  const interrupt = new AbortController();
  let text = "";
  const write = (line: string): void => {
    text += line;
    if (text.includes("To approve it")) interrupt.abort();
  };

  await backfill(plane, "--from 2030-03-30", {
    out: Object.assign(fakeEnvironment().out, { write }),
    interrupted: interrupt.signal,
  });
  expect(text).toContain(`${gate} is waiting for approval`);
  expect(text.replaceAll(/\\\n +/g, "")).toMatch(/workflow resume \S+ -n default --gate/);
});

test("a time that the schedule has only delayed is left to the schedule", async () => {
  const plane = await scheduled({ cron: "* * * * *", concurrencyPolicy: "Forbid" }, { jobs: lasting("1h") });
  await plane.wait(200);
  const { out } = await backfill(plane, "--from 2030-03-31T00:01:00Z --dry-run");
  expect(out).toMatch(/01:00Z {2}would wait.*\n.*02:00Z {2}would start.*\n.*03:00Z {2}skipped, because the schedule/);
});

test("a run that is deleted before it ends counts as failed", async () => {
  const plane = await scheduled();
  plane.clock.after(2000, async () => {
    for (const { metadata } of await plane.runs()) await plane.client.of(workflowRuns).delete(metadata);
  });
  expect(await backfill(plane, "--from 2030-03-30")).toMatchObject({
    code: 1,
    out: expect.stringContaining("was deleted"),
  });
});

test.each([
  ["--from 2030-02-30", {}, "Use a date"],
  ["--from 2030-03-02 --to 2030-03-01", {}, "no past times"],
  ["--from 2030-03-01 --rerun-before 2030-03-02", {}, "Use a time"],
  ["--from 2030-03-01 --rerun --rerun-before 2030-03-02T00:00:00Z", {}, "cannot be used with"],
  ["--from 2020-01-01", {}, "more than 1000"],
  ["--from 2030-03-01 --entry 1", {}, "no schedule entry 1"],
  ["--from 2030-03-01", { on: {} }, "has no schedule"],
  ["--from 2030-03-01", { on: { schedule: [{ cron: "@daily" }, { cron: "@weekly" }] } }, "1: @weekly"],
])("%s is rejected for %j", async (flags, spec, message) => {
  const plane = await scheduled({}, spec);
  expect(await backfill(plane, flags)).toMatchObject({ code: 2, peak: 0, err: expect.stringContaining(message) });
});
