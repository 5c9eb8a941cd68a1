import { expect, onTestFinished, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { blockingCondition } from "#sdk/workflows/tree-model.ts";
import { job, WorkflowFixture } from "#test/model/arrangements/workflow-fixture.ts";

const namespace = "default";
/** A job that takes the given time and needs no Pod. */
const waits = (duration: string, more: JobSpec = {}) => job([{ suspend: { duration } }], more);

async function setUp(ci: WorkflowSpec, more: Record<string, WorkflowSpec> = {}) {
  const fixture = new WorkflowFixture({ spec: {}, workflows: { ci, ...more } }, () => "");
  onTestFinished(() => fixture.stop());
  await fixture.start();
  const { plane } = fixture;
  const listRuns = async () => (await plane.client.of(workflowRuns).list({ namespace })).items;
  const create = (name: string, inputs = {}) =>
    plane.create(workflowRuns, {
      metadata: { name, namespace },
      spec: { workflowRef: { name: "ci" }, inputs, ...(name.endsWith("-trial") && { trial: {} }) },
    });
  return {
    plane,
    listRuns,
    create,
    async createInOrder(...names: string[]) {
      for (const name of names) await create(name).then(() => plane.elapse(1000));
    },
    /** Returns how all runs end, and how many jobs ran concurrently until then. */
    async ends() {
      let maxConcurrent = 0;
      await plane.until(async () => {
        const jobs = (await listRuns()).flatMap(({ status }) => Object.values(status?.jobs ?? {}));
        maxConcurrent = Math.max(maxConcurrent, jobs.filter(({ phase }) => phase === "Suspended").length);
        return (await listRuns()).every(
          ({ status }) => status?.completionTime !== undefined && status.concurrency === undefined,
        );
      });
      return [maxConcurrent, ...(await listRuns()).map(({ status }) => status?.reason ?? status?.phase)];
    },
  };
}

const levels = [
  ["run", "Stopped", (concurrency: unknown) => ({ concurrency, jobs: { a: waits("1m") } })],
  ["job", "Superseded", (concurrency: unknown) => ({ jobs: { a: waits("1m", { concurrency }) } })],
  [
    "instance",
    "Superseded",
    (concurrency: unknown) => ({ jobs: { a: waits("1m", { concurrency, strategy: { matrix: { n: [1] } } }) } }),
  ],
] as const;

test.each(levels)("one %s per group is in progress, and the latest waits", async (_, reason, spec) => {
  const { createInOrder, ends, listRuns } = await setUp(spec("g"));
  await createInOrder("a", "b", "c");
  expect((await listRuns()).map((run) => blockingCondition(run)?.message)).toEqual([
    undefined,
    undefined,
    expect.stringContaining("WorkflowRun a is in progress"),
  ]);
  expect(await ends()).toEqual([1, "Succeeded", reason, "Succeeded"]);
});

test.each(levels)("cancel-in-progress ends the previous %s", async (_, reason, spec) => {
  const { createInOrder, ends, listRuns } = await setUp(
    spec({ group: "g", "cancel-in-progress": "${{ run.name == 'b' }}" }),
  );
  await createInOrder("a", "b", "c");
  expect(await ends()).toEqual([1, reason, "Succeeded", "Succeeded"]);
  expect((await listRuns())[0]?.status?.message).toContain("WorkflowRun b in concurrency group");
});

test.each(levels)("a trial takes the place of another trial, but not of a deployed %s", async (_, reason, spec) => {
  const { createInOrder, ends } = await setUp(spec("g"));
  await createInOrder("a", "b", "c-trial", "d-trial");
  expect(await ends()).toEqual([1, "Succeeded", "Succeeded", reason, "Succeeded"]);
});

test.each(levels)("a deployed %s cancels a trial, and the next trial waits", async (_, reason, spec) => {
  const { createInOrder, ends } = await setUp(spec({ group: "g", "cancel-in-progress": true }));
  await createInOrder("a-trial", "b", "c-trial");
  expect(await ends()).toEqual([1, reason, "Succeeded", "Succeeded"]);
});

test("a Workflow that a trial calls does not cancel a deployed run", async () => {
  const called = { concurrency: { group: "g", "cancel-in-progress": true }, jobs: { a: waits("1m") } };
  const { createInOrder, ends } = await setUp({ jobs: { call: { uses: "called" } } }, { called });
  await createInOrder("a", "b-trial");
  expect((await ends()).slice(1)).toEqual(["Succeeded", "Succeeded", "Succeeded", "Succeeded"]);
});

test("simultaneous runs take turns by group, ignoring case", async () => {
  const { create, ends } = await setUp({ inputs: { g: {} }, concurrency: "${{ inputs.g }}", jobs: { a: waits("1m") } });
  await Promise.all([..."xXxXyYyYxy"].map((g, n) => create(`n${n}`, { g })));
  const [maxConcurrent, ...results] = await ends();
  expect([maxConcurrent, results.filter((end) => end === "Succeeded").length]).toEqual([2, 4]);
});

test("the next run waits for the previous run's cleanup, unless that run never started", async () => {
  const jobs = { a: waits("1m"), b: waits("10s", { needs: "a", if: "always()" }) };
  const { createInOrder, ends, listRuns } = await setUp({
    concurrency: { group: "g", "cancel-in-progress": true },
    jobs,
  });
  await createInOrder("a", "b", "c");
  expect(await ends()).toEqual([1, "Stopped", "Stopped", "Succeeded"]);
  expect((await listRuns()).map(({ status }) => status?.jobs?.b?.phase)).toEqual(["Succeeded", "Skipped", "Succeeded"]);
});

test("a retried run queues for its turn again", async () => {
  const { createInOrder, ends, plane } = await setUp({ concurrency: "g", jobs: { a: waits("1m") } });
  await createInOrder("a", "b", "c");
  await plane.create(workflowActions, {
    metadata: { name: "again", namespace },
    spec: { workflowRef: { name: "b" }, action: "Retry" },
  });
  expect(await ends()).toEqual([1, "Succeeded", "Succeeded", "Stopped"]);
});

test("with max-parallel 1 the instances of a matrix go through one group in turn", async () => {
  const { createInOrder, ends } = await setUp({
    jobs: { a: waits("1m", { concurrency: "g", strategy: { matrix: { n: [1, 2, 3, 4] }, "max-parallel": 1 } }) },
  });
  await createInOrder("a");
  expect(await ends()).toEqual([1, "Succeeded"]);
});

test.each([
  [waits("1m", { concurrency: "g" }), "use a different group"],
  [{ uses: "inner" }, "use a different group"],
  [waits("1m", { concurrency: "${{ '' }}" }), "ExpressionFailed"],
])("a member that would never get its turn fails: %j", async (a, why) => {
  const { createInOrder, listRuns } = await setUp(
    { concurrency: "g", jobs: { a } },
    { inner: { concurrency: "g", jobs: { a: waits("1m") } } },
  );
  await createInOrder("a");
  expect((await listRuns())[0]?.status).toMatchObject({ phase: "Failed", message: expect.stringContaining(why) });
});

test.each(levels)("with queue: max, every %s waits for its turn", async (_, __, spec) => {
  const { createInOrder, ends, listRuns } = await setUp(spec({ group: "g", queue: "max" }));
  await createInOrder("a", "b", "c", "d");
  expect(await ends()).toEqual([1, ...Array(4).fill("Succeeded")]);
  const times = (await listRuns()).map(({ status }) => status?.completionTime);
  expect(times).toEqual(times.toSorted());
});

test("with queue: max, 100 members can wait, and the next member ends without starting", async () => {
  const n = Array.from({ length: 102 }, (_, index) => index);
  const { createInOrder, listRuns } = await setUp({
    jobs: { a: waits("1m", { concurrency: { group: "g", queue: "max" }, strategy: { matrix: { n } } }) },
  });
  await createInOrder("a");
  const instances = Object.values((await listRuns())[0]?.status?.jobs ?? {}).slice(1);
  expect(instances.filter(({ phase }) => phase === "Suspended")).toHaveLength(1);
  expect(instances.filter(({ reason }) => reason === "Superseded")).toMatchObject([
    { message: expect.stringContaining("100 runs and jobs are already waiting") },
  ]);
});

test("a superseded instance does not trigger fail-fast", async () => {
  const { createInOrder, ends, listRuns } = await setUp({
    jobs: { a: waits("1m", { concurrency: "g", strategy: { matrix: { n: [1, 2, 3] } } }) },
  });
  await createInOrder("a");
  await ends();
  const instances = Object.values((await listRuns())[0]?.status?.jobs ?? {}).slice(1);
  expect(instances.map(({ phase, reason }) => reason ?? phase)).toEqual(["Succeeded", "Superseded", "Succeeded"]);
});

test("a run keeps its place in its group when one of its gates is resumed", async () => {
  const { plane, createInOrder, listRuns } = await setUp({
    concurrency: "g",
    jobs: { a: job([{ suspend: {} }, { suspend: {} }]) },
  });
  await createInOrder("a", "b");
  const memberships = async () => (await listRuns()).map(({ status }) => status?.concurrency);
  const before = await memberships();
  await plane.create(workflowActions, {
    metadata: { name: "resume", namespace },
    spec: { workflowRef: { name: "a" }, action: "Resume" },
  });
  await plane.until(async () => (await plane.find(workflowActions, "resume"))?.status?.phase === "Succeeded");
  expect(await memberships()).toEqual(before);
});

test.each([
  ["a job", {}],
  ["a matrix", { strategy: { matrix: { n: [1, 2] } } }],
])("with parallelism 1, %s and a called Workflow can share a group", async (_, more) => {
  const { plane, ends } = await setUp(
    { jobs: { db: waits("1m", { concurrency: "g", ...more }), web: { uses: "inner" } } },
    { inner: { concurrency: "g", jobs: { a: waits("1m") } } },
  );
  const spec = { workflowRef: { name: "ci" }, parallelism: 1 };
  await plane.create(workflowRuns, { metadata: { name: "a", namespace }, spec });
  expect(await ends()).toEqual([1, "Succeeded", "Succeeded"]);
});

test("a run ends although many jobs in a row have an invalid group", async () => {
  const strategy = { matrix: { n: [..."0123456789"] }, "max-parallel": 1, "fail-fast": false };
  const { createInOrder, listRuns } = await setUp({ jobs: { a: waits("1m", { concurrency: "${{ '' }}", strategy }) } });
  await createInOrder("a");
  expect((await listRuns())[0]?.status).toMatchObject({ phase: "Failed", reason: "ExpressionFailed" });
});

test("a job that is replaced while its run is suspended releases the group", async () => {
  const concurrency = { group: "g", "cancel-in-progress": "${{ run.name == 'c' }}" };
  const { plane, createInOrder, listRuns } = await setUp({ jobs: { a: waits("1m", { concurrency }) } });
  await createInOrder("a", "b");
  await plane.create(workflowActions, {
    metadata: { name: "suspend", namespace },
    spec: { workflowRef: { name: "b" }, action: "Suspend" },
  });
  await plane.elapse(60_000);
  await createInOrder("c");
  expect((await listRuns()).map(({ status }) => status?.jobs?.a?.phase)).toEqual([
    "Succeeded",
    "Cancelled",
    "Suspended",
  ]);
});

const inputs = { outer: {}, inner: {} };
const outer = "${{ inputs.outer }}";
const inner = "${{ inputs.inner }}";
const call = (uses: string): JobSpec => ({ uses, with: { outer, inner } });
const later = (second: JobSpec) => ({ first: waits("10s"), second: { ...second, needs: "first" } });

/** Starts one run for each pair of letters. It holds the first group, and later needs the second group. */
async function nested(ci: WorkflowSpec, pairs: readonly string[], concurrency: unknown = inner) {
  const { create, plane, ends, listRuns } = await setUp(
    { inputs, ...ci },
    { middle: { inputs, jobs: later(call("leaf")) }, leaf: { inputs, concurrency, jobs: { a: waits("1s") } } },
  );
  for (const pair of pairs) await create(pair, { outer: pair[0], inner: pair[1] }).then(() => plane.elapse(1000));
  await ends();
  return (await listRuns()).filter(({ metadata }) => pairs.includes(metadata.name)).map(({ status }) => status);
}

const runAndJob = { concurrency: outer, jobs: later(waits("1s", { concurrency: inner })) };
const jobAndCall = { jobs: { a: { ...call("middle"), concurrency: outer } } };

test("the job that closes a cycle of groups fails and names the cycle", async () => {
  expect(await nested(runAndJob, ["ab", "bc", "ca"])).toMatchObject([
    { phase: "Succeeded" },
    { phase: "Succeeded" },
    {
      reason: "ConcurrencyDeadlock",
      message: expect.stringMatching(/WorkflowRun ca .*"a".*WorkflowRun ab .*"b".*WorkflowRun bc .*"c"/),
    },
  ]);
});

test("a cycle through called Workflows is broken too", async () => {
  expect(await nested(jobAndCall, ["ab", "ba"])).toMatchObject([
    { phase: "Succeeded" },
    { phase: "Failed", message: expect.stringContaining("deadlock") },
  ]);
});

test("a chain of groups is not a cycle", async () => {
  expect(await nested(runAndJob, ["ab", "bc", "cd"])).toMatchObject(Array(3).fill({ phase: "Succeeded" }));
});

test("a cycle that cancel-in-progress resolves is not a deadlock", async () => {
  const concurrency = { group: inner, "cancel-in-progress": "${{ inputs.inner == 'a' }}" };
  const ends = await nested(jobAndCall, ["ab", "ba"], concurrency);
  expect(ends).toMatchObject([{ reason: "Superseded" }, { phase: "Succeeded" }]);
});

test.each(levels)("with a limit, each %s waits for a free slot", async (_, __, spec) => {
  const { createInOrder, ends, listRuns } = await setUp(spec({ group: "g", limit: 2 }));
  await createInOrder(..."abcde");
  expect((await listRuns())[2]?.status?.waiting?.message).toContain('a free slot in concurrency group "g" (limit: 2)');
  expect(await ends()).toEqual([2, ...Array(5).fill("Succeeded")]);
  const times = (await listRuns()).map(({ status }) => status?.completionTime);
  expect(times).toEqual(times.toSorted());
});

test("simultaneous runs do not exceed the limit", async () => {
  const { create, ends } = await setUp({ concurrency: { group: "g", limit: 3 }, jobs: { a: waits("1m") } });
  await Promise.all([..."abcdefgh"].map((name) => create(name)));
  expect(await ends()).toEqual([3, ...Array(8).fill("Succeeded")]);
});

test("with a limit, 200 instances wait, and start in the order of the matrix", async () => {
  const strategy = { matrix: { n: Array.from({ length: 200 }, (_, index) => index) } };
  const { createInOrder, plane } = await setUp(
    { jobs: { a: { uses: "inner", concurrency: { group: "g", limit: 4 }, strategy } } },
    { inner: { jobs: { a: waits("1m") } } },
  );
  await createInOrder("a");
  await plane.elapse(90_000);
  const members = (await plane.find(workflowRuns, "a"))?.status?.concurrency ?? [];
  expect(members.filter(({ phase }) => phase !== "Pending").map(({ job }) => job)).toEqual([
    "a.4",
    "a.5",
    "a.6",
    "a.7",
  ]);
  expect(members).toHaveLength(196);
});

test("a waiting member names the limit that applies, until the members with that limit have ended", async () => {
  const { plane, listRuns } = await setUp({ jobs: { a: waits("1m") } });
  for (const [index, limit] of [1, 1, 2, 2, 2].entries()) {
    const jobs = { a: waits("1m", { concurrency: { group: "g", limit } }) };
    await plane.create(workflowRuns, { metadata: { name: `run-${index}`, namespace }, spec: { jobs } });
    await plane.elapse(1000);
  }

  const lastMessage = async () => (await listRuns())[4]?.status?.waiting?.message;
  expect(await lastMessage()).toContain("(limit: 1, set by job a of WorkflowRun run-1); to use a limit of 2, stop");
  await plane.until(async () => (await listRuns())[3]?.status?.concurrency?.[0]?.phase === "InProgress");
  expect(await lastMessage()).toContain("(limit: 2); to change the limit, edit concurrency.limit");
});

const shared = { limit: 3 };
test.each([
  ["the lowest limit applies", [{ limit: "${{ 2 }}" }, shared, shared], [0, 0, 1]],
  ["a member without a limit runs alone, and is not overtaken", [shared, {}, shared, shared], [0, 1, 2, 2]],
  ["a waiting member with a limit is not replaced", [{}, shared, {}], [0, 1, 2]],
  ["cancel-in-progress stops all", [shared, shared, { "cancel-in-progress": true }], ["Superseded", "Superseded", 0]],
  ["an invalid limit fails only its job", [{ limit: "${{ 0 }}" }, shared], ["ExpressionFailed", 0]],
])("in a group with different settings, %s", async (_, policies, startMinutes) => {
  const { plane, ends, listRuns } = await setUp({ jobs: { a: waits("1m") } });
  const start = plane.clock.now();
  for (const [index, policy] of policies.entries()) {
    const jobs = { a: waits("1m", { concurrency: { group: "g", ...policy } }) };
    await plane.create(workflowRuns, { metadata: { name: `run-${index}`, namespace }, spec: { jobs } });
    await plane.elapse(1000);
  }

  await ends();
  const minuteOf = (time = "") => Math.round((Date.parse(time) - start) / 60_000);
  expect((await listRuns()).map(({ status }) => status?.reason ?? minuteOf(status?.jobs?.a?.startTime))).toEqual(
    startMinutes,
  );
});

test.each([
  ["a free slot", ["ab", "ba"], []],
  ["a holder outside the cycle", ["ab", "ab2", "ba", "bc"], []],
  ["cancelling only the newest member", ["ab", "ab2", "ba", "ba2"], [3]],
])("a cycle of groups with a limit is resolved by %s", async (_, pairs, failed) => {
  const first = { group: outer, limit: 2 };
  const second = { group: inner, limit: 2 };
  for (const ci of [
    { concurrency: first, jobs: later(waits("1s", { concurrency: second })) },
    { jobs: { a: { ...call("middle"), concurrency: first } } },
  ]) {
    const ends = await nested(ci, pairs, second);
    expect(ends.flatMap((status, index) => (status?.phase === "Succeeded" ? [] : index))).toEqual(failed);
  }
});

test("only always() lets a job run after its gate was replaced", async () => {
  const after = (check: string) => waits("1s", { needs: "ask", if: `!failure() && !cancelled() && ${check}` });
  const { createInOrder, listRuns } = await setUp({
    jobs: {
      ask: job([{ suspend: {} }], { concurrency: { group: "g", "cancel-in-progress": true } }),
      always: waits("1s", { needs: "ask", if: "always()" }),
      unchecked: after("true"),
      direct: after("!contains(needs.*.result, 'cancelled')"),
      indirect: after("run.reason == ''"),
    },
  });
  await createInOrder("older", "newer");
  expect((await listRuns()).find(({ metadata }) => metadata.name === "older")?.status?.jobs).toMatchObject({
    ask: { phase: "Cancelled", reason: "Superseded" },
    always: { startTime: expect.any(String) },
    unchecked: { phase: "Skipped" },
    direct: { phase: "Skipped" },
    indirect: { phase: "Skipped" },
  });
});
