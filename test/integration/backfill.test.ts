import { expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflow-phases.ts";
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
    // The command loads its modules in real time, so the clock advances only while the command waits for a run.
    if (active > 0 && /started|waiting for/.test(out.text) && !change.interrupted?.aborted) clock.runNext();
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
  await plane.client.of(workflows).patch(named("nightly"), { spec: { outputs: null } });
  expect(await backfill(plane, range)).toMatchObject({ code: 0, summary: "1 succeeded, 0 failed, 4 skipped" });
  await backfill(plane, "--from 2030-03-29 --to 2999-01-01 --rerun");
  expect(await days(plane)).toEqual(["25", "26", "27", "27", "28", "29", "29", "30"]);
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
  ["--from 2020-01-01", {}, "more than 1000"],
  ["--from 2030-03-01 --entry 1", {}, "no schedule entry 1"],
  ["--from 2030-03-01", { on: {} }, "has no schedule"],
  ["--from 2030-03-01", { on: { schedule: [{ cron: "@daily" }, { cron: "@weekly" }] } }, "1: @weekly"],
])("%s is rejected for %j", async (flags, spec, message) => {
  const plane = await scheduled({}, spec);
  expect(await backfill(plane, flags)).toMatchObject({ code: 2, peak: 0, err: expect.stringContaining(message) });
});
