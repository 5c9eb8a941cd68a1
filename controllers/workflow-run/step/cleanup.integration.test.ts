import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { actions, persistentWorkspaces, workflows } from "#api/resources.ts";
import { ActionFixture, namespace, step } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const when = (name: string, condition: string): StepSpec => ({ ...step(name), if: condition });
const allSteps: StepSpec[] = [
  step("work"),
  step("more"),
  when("always", "always()"),
  when("cancelled", "cancelled()"),
  when("failure", "failure()"),
  when("success", "success()"),
  when("not", "!cancelled()"),
];
const jobOf = (steps: StepSpec[], more: Partial<JobSpec> = {}): JobSpec => ({ "runs-on": "bash", steps, ...more });

const jobStatus = async (id = "a", run = "ci") => (await fixture.status(run)).jobs?.[id];
const phases = async (id = "a", run = "ci") =>
  (await jobStatus(id, run))?.steps?.map(({ name, phase }) => `${name} ${phase}`);

/**
 * Ends the step that was asked to terminate, and lets every other step succeed. Returns the names of those other steps,
 * in order.
 */
async function finishAll(id = "a", run = "ci"): Promise<string[]> {
  const cleaned: string[] = [];
  for (let round = 0; ; round++) {
    if (round > 20) throw new Error(`${run}/${id} does not end`);

    const active = (await jobStatus(id, run))?.steps?.find(({ phase }) => phase === "Running" || phase === "Stopping");
    if (active === undefined) return cleaned;
    if (active.phase === "Running") cleaned.push(active.name);

    await fixture.finish(run, id, active.name, active.phase === "Running" ? "Succeeded" : "Cancelled");
  }
}

interface Ending {
  readonly spec?: Partial<WorkflowRunSpec>;
  readonly job?: Partial<JobSpec>;
  readonly id?: string;
  end(): Promise<unknown>;
  readonly cleans: readonly string[];
  readonly is: object;
}

const endings: Record<string, Ending> = {
  "the run is stopped": {
    end: () => fixture.requestAction("ci", "Stop"),
    cleans: ["always", "cancelled"],
    is: { phase: "Cancelled", reason: "Stopped" },
  },
  "the run times out": {
    spec: { timeout: "1m" },
    end: () => fixture.plane.elapse(61_000),
    cleans: ["always", "cancelled"],
    is: { phase: "Cancelled", reason: "TimedOut" },
  },
  "the job times out, which is a failure": {
    job: { timeout: "1m" },
    end: () => fixture.plane.elapse(61_000),
    cleans: ["always", "cancelled", "failure"],
    is: { phase: "Failed", reason: "Timeout" },
  },
  "another instance of its matrix failed": {
    job: { strategy: { matrix: { n: [1, 2] } } },
    id: "a.1",
    async end() {
      await fixture.finish("ci", "a.0", "work", "Failed");
      await finishAll("a.0");
    },
    cleans: ["always", "cancelled"],
    is: { phase: "Cancelled", reason: "InstanceFailed" },
  },
  "the run is terminated": {
    end: () => fixture.requestAction("ci", "Terminate"),
    cleans: [],
    is: { phase: "Cancelled", reason: "Terminated" },
  },
};

test.each(Object.entries(endings))("the cleanup steps run in a job that must end because %s", async (_, ending) => {
  const { spec, job, id = "a", end, cleans, is } = ending;
  await fixture.run("ci", { a: jobOf(allSteps, job) }, spec);
  await end();
  expect(await jobStatus(id)).toMatchObject({ phase: "Stopping" });
  expect(await finishAll(id)).toEqual(cleans);
  const status = await jobStatus(id);
  expect(status).toMatchObject(is);
  expect(status).not.toHaveProperty("stopTime");
  expect(status?.steps?.[1]).toMatchObject({ phase: "Skipped", reason: status?.reason });
});

test.each(Object.entries(endings))("a job's outputs see its skipped steps after %s", async (_, ending) => {
  const { spec, job, id = "a", end } = ending;
  const outputs = { more: "${{ steps.more.outcome }}" };
  await fixture.run("ci", { a: jobOf(allSteps, { ...job, outputs }) }, spec);
  await end();
  await finishAll(id);
  expect((await jobStatus(id))?.outputs).toEqual({ more: "skipped" });
});

test("an Action's outputs see the steps that a Terminate has skipped", async () => {
  await fixture.plane.create(actions, {
    metadata: { name: "deploy", namespace },
    spec: { steps: [step("work"), step("more")], outputs: { more: { value: "${{ steps.more.outcome }}" } } },
  });
  await fixture.run("ci", { a: jobOf([{ name: "first", uses: "deploy" }]) });
  await fixture.requestAction("ci", "Terminate");
  await fixture.finishInner("ci", "a", "first", "work", "Cancelled");
  expect((await jobStatus())?.steps?.[0]?.outputs).toEqual({ more: "skipped" });
});

test("a running cleanup step continues when its job is stopped, and ends on Terminate", async () => {
  await fixture.run("ci", { a: jobOf([step("work"), when("clean", "always()"), when("last", "always()")]) });
  await fixture.finish("ci", "a", "work");
  await fixture.requestAction("ci", "Stop");
  expect(await phases()).toEqual(["work Succeeded", "clean Running", "last Waiting"]);
  expect((await fixture.child("ci", "a", "clean"))?.spec.termination).toBeUndefined();
  await fixture.requestAction("ci", "Terminate");
  expect((await fixture.child("ci", "a", "clean"))?.spec.termination).toMatchObject({ mode: "Immediate" });
  await fixture.finish("ci", "a", "clean", "Cancelled");
  expect(await phases()).toEqual(["work Succeeded", "clean Cancelled", "last Skipped"]);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "Terminated" });
});

test("cleanup ends five minutes after a job was asked to end", async () => {
  await fixture.run("ci", { a: jobOf([step("work"), when("clean", "always()"), when("last", "always()")]) });
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("ci", "a", "work", "Cancelled");
  await fixture.plane.elapse(299_000);
  expect(await phases()).toEqual(["work Cancelled", "clean Running", "last Waiting"]);
  await fixture.plane.elapse(1_000);
  expect(await phases()).toEqual(["work Cancelled", "clean Stopping", "last Waiting"]);
  await fixture.finish("ci", "a", "clean", "Cancelled");
  expect(await phases()).toEqual(["work Cancelled", "clean Cancelled", "last Skipped"]);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped" });
});

test("a job that has not started has nothing to clean up, and a gate does not prompt", async () => {
  const gate: StepSpec = { name: "gate", if: "always()", suspend: {} };
  await fixture.run("ci", { a: jobOf([gate, when("clean", "always() || steps.gate.outcome == 'failure'")]) });
  await fixture.requestAction("ci", "Stop");
  expect(await finishAll()).toEqual(["clean"]);
  expect(await phases()).toEqual(["gate Cancelled", "clean Succeeded"]);
  await fixture.run("idle", { a: jobOf([step("work"), when("clean", "always()")], { "runs-on": "none" }) });
  await fixture.requestAction("idle", "Stop");
  expect(await phases("a", "idle")).toEqual(["work Skipped", "clean Skipped"]);
  await fixture.run("later", { a: jobOf([step("work"), gate]) });
  await fixture.requestAction("later", "Stop");
  await finishAll("a", "later");
  expect(await phases("a", "later")).toEqual(["work Cancelled", "gate Skipped"]);
});

test("no cleanup runs if the files are lost", async () => {
  await fixture.run("ci", { a: jobOf([step("work"), when("clean", "always()")]) });
  await fixture.requestAction("ci", "Stop");
  const [workspace] = (await fixture.plane.client.of(persistentWorkspaces).list({ namespace })).items;
  if (workspace === undefined) throw new Error("the job has no workspace");

  const bound = { runtime: "bash", boundPod: "p", boundPodUID: "u", path: "/workspace/persistent/w" };
  let object = workspace;
  for (const phase of ["Bound", "Lost"] as const) {
    const status = { ...bound, phase };
    object = await fixture.plane.client.of(persistentWorkspaces).update({ ...object, status }, "status");
  }

  await fixture.finish("ci", "a", "work", "Cancelled");
  expect(await phases()).toEqual(["work Cancelled", "clean Skipped"]);
});

test("a timed-out job cleans up before its next attempt starts", async () => {
  const steps = [step("work"), when("clean", "failure()")];
  await fixture.run("ci", { a: jobOf(steps, { timeout: "1m", retry: { attempts: 2, backoff: "1m" } }) });
  await fixture.plane.elapse(61_000);
  expect(await jobStatus()).toMatchObject({ phase: "Stopping", attempt: 1, stopTime: expect.any(String) });
  await fixture.finish("ci", "a", "work", "Cancelled");
  expect(await phases()).toEqual(["work Cancelled", "clean Running"]);
  await fixture.finish("ci", "a", "clean");
  await fixture.plane.elapse(60_000);
  const next = await jobStatus();
  expect(next).toMatchObject({ phase: "Running", attempt: 2 });
  expect(next).not.toHaveProperty("stopTime");
});

test("a cleanup step sees how the job is ending", async () => {
  const env = { STATUS: "${{ job.status }}", OUTCOME: "${{ steps.work.outcome }}" };
  await fixture.run("ci", { a: jobOf([step("work"), { ...when("clean", "always()"), env }]) });
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("ci", "a", "work", "Cancelled");
  expect((await fixture.child("ci", "a", "clean"))?.spec.env).toEqual(
    expect.arrayContaining([
      { name: "STATUS", value: "cancelled" },
      { name: "OUTCOME", value: "cancelled" },
    ]),
  );
});

test("the steps of an Action also clean up, and a cleanup Action runs in full", async () => {
  await fixture.plane.create(actions, {
    metadata: { name: "locked", namespace },
    spec: { steps: [step("lock"), step("work"), when("unlock", "always()")] },
  });
  const steps: StepSpec[] = [
    { name: "first", uses: "locked" },
    { name: "last", uses: "locked", if: "always()" },
  ];
  await fixture.run("ci", { a: jobOf(steps) });
  const inner = async (index: number) =>
    (await jobStatus())?.steps?.[index]?.steps?.map(({ name, phase }) => `${name} ${phase}`);
  await fixture.finishInner("ci", "a", "first", "lock");
  await fixture.requestAction("ci", "Stop");
  await fixture.finishInner("ci", "a", "first", "work", "Cancelled");
  expect(await inner(0)).toEqual(["lock Succeeded", "work Cancelled", "unlock Running"]);
  await fixture.finishInner("ci", "a", "first", "unlock");
  expect(await phases()).toEqual(["first Cancelled", "last Running"]);
  for (const name of ["lock", "work", "unlock"]) await fixture.finishInner("ci", "a", "last", name);
  expect(await phases()).toEqual(["first Cancelled", "last Succeeded"]);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped" });
});

test("the steps of an Action clean up when their job times out", async () => {
  await fixture.plane.create(actions, { metadata: { name: "locked", namespace }, spec: { steps: allSteps } });
  await fixture.run("ci", { a: jobOf([{ name: "first", uses: "locked" }], { timeout: "1m" }) });
  await fixture.finishInner("ci", "a", "first", "work");
  await fixture.plane.elapse(61_000);
  await fixture.finishInner("ci", "a", "first", "more", "Cancelled");
  for (const name of ["always", "cancelled", "failure"]) await fixture.finishInner("ci", "a", "first", name);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", reason: "Timeout" });
});

test("a job whose condition only checks for success is stopped like any other", async () => {
  await fixture.run("ci", { a: jobOf([step("work")], { if: "success() && run.name != 'y'" }) });
  await fixture.requestAction("ci", "Stop");
  expect(await jobStatus()).toMatchObject({ phase: "Stopping", reason: "Stopped" });
});

const children: Record<
  string,
  { readonly end: readonly string[]; readonly cleans: string[]; readonly reason: string }
> = {
  "cleans up when that is stopped": { end: ["Stop"], cleans: ["clean", "tidy"], reason: "Stopped" },
  "does not when that is terminated": { end: ["Terminate"], cleans: [], reason: "Terminated" },
  "does not any longer when that is terminated after a Stop": {
    end: ["Stop", "Terminate"],
    cleans: [],
    reason: "Terminated",
  },
};

test.each(Object.entries(children))("a child run of another run %s", async (_, { end, cleans, reason }) => {
  await fixture.plane.create(workflows, {
    metadata: { name: "inner", namespace },
    spec: {
      jobs: {
        b: jobOf([step("work"), when("clean", "always()")]),
        c: jobOf([step("tidy")], { needs: ["b"], if: "always()" }),
      },
    },
  });
  await fixture.run("ci", { a: { uses: "inner" } });
  const child = (await jobStatus())?.workflowRunName ?? "";
  for (const verb of end) await fixture.requestAction("ci", verb);
  const cleaned = [...(await finishAll("b", child)), ...(await finishAll("c", child))];
  expect(cleaned).toEqual(cleans);
  expect(await fixture.status(child)).toMatchObject({ phase: "Failed", reason });
  expect(await jobStatus()).toMatchObject({ phase: "Cancelled" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason });
});

test.each([
  ["Stop", "Succeeded", ["work Succeeded", "more Skipped", "always Running"]],
  ["Terminate", "Succeeded", ["work Succeeded", "more Skipped", "always Skipped"]],
  ["Terminate", "Failed", ["work Failed", "more Skipped", "always Skipped"]],
  ["timeout", "Succeeded", ["work Succeeded", "more Skipped", "always Running"]],
] as const)(
  "a %s that is seen together with a step that has %s does not let the next one begin",
  async (ending, phase, then) => {
    await fixture.run("ci", { a: jobOf(allSteps.slice(0, 3), { timeout: "1m" }) });
    await inOnePass(async () => {
      await fixture.finish("ci", "a", "work", phase);
      await (ending === "timeout" ? fixture.plane.elapse(61_000) : fixture.requestAction("ci", ending));
    });
    expect(await phases()).toEqual(then);
  },
);

test("a run timeout that is seen together with a finished step starts no further step or job", async () => {
  const jobs = { a: jobOf(allSteps.slice(0, 2)), b: jobOf([step("work")]), c: jobOf([step("work")], { needs: ["b"] }) };
  await fixture.run("ci", jobs, { timeout: "1m" });
  await inOnePass(async () => {
    for (const id of ["a", "b"]) await fixture.finish("ci", id, "work");
    await fixture.plane.elapse(61_000);
  });
  expect([await phases(), (await jobStatus("c"))?.phase]).toEqual([["work Succeeded", "more Skipped"], "Skipped"]);
});

test("an Action timeout that is seen together with a finished step starts no further step", async () => {
  await fixture.plane.create(actions, { metadata: { name: "two", namespace }, spec: { steps: allSteps.slice(0, 2) } });
  await fixture.run("ci", { a: jobOf([{ name: "use", uses: "two", timeout: "1m" }]) });
  await inOnePass(async () => {
    await fixture.finishInner("ci", "a", "use", "work");
    await fixture.plane.elapse(61_000);
  });
  expect((await jobStatus())?.steps).toMatchObject([
    { phase: "Failed", reason: "Timeout", steps: [{ phase: "Succeeded" }, { phase: "Skipped" }] },
  ]);
});

test.each([
  ["a.0", "a.1"],
  ["a.1", "a.0"],
])("fail-fast that is seen together with a finished step of %s creates no Run for its next step", async (good, bad) => {
  await fixture.run("ci", { a: jobOf(allSteps.slice(0, 2), { strategy: { matrix: { n: [1, 2] } } }) });
  await inOnePass(async () => {
    await fixture.finish("ci", good, "work");
    await fixture.finish("ci", bad, "work", "Failed");
  });

  expect(await fixture.child("ci", good, "more")).toBeUndefined();
  expect(await jobStatus(good)).toMatchObject({ phase: "Cancelled", reason: "InstanceFailed" });
});

/** Blocks the controller's writes until all of the changes have happened. */
async function inOnePass(action: () => Promise<void>): Promise<void> {
  const { faults } = fixture.plane.api;
  faults.onRequest = ({ resource, subresource }) =>
    resource.startsWith("workflowruns.") && subresource === "status" ? { kind: "internal" } : undefined;
  await action();
  faults.onRequest = undefined;
  await fixture.plane.elapse(120_000);
}

test("a job that has already failed when the Stop is observed stays failed", async () => {
  await fixture.run("ci", { a: jobOf(allSteps.slice(0, 2)) });
  await inOnePass(async () => {
    await fixture.finish("ci", "a", "work", "Failed");
    await fixture.requestAction("ci", "Stop");
  });
  expect(await jobStatus()).toMatchObject({ phase: "Failed" });
});
