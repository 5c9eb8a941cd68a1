import { afterEach, beforeEach, expect, test } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { persistentWorkspaces, runs, runtimes, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import type { FaultRequest } from "#apiserver/index.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { childWorkspaceName } from "#workflows/children/workspace.ts";
import { createWorkflowRunController } from "../index.ts";

const namespace = "default";
let plane: ControlPlane;
/** Messages of Events. */
let reported: string[] = [];
beforeEach(async () => {
  plane = new ControlPlane();
  await plane.create(runtimes, {
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  reported = [];
  const recorder = { event: (_: unknown, __: unknown, ___: unknown, message: string) => void reported.push(message) };
  await plane.start((deps, informers) => [
    createWorkflowRunController({ ...deps, recorder }, informers, { workspaceTtlSeconds: 60 }),
  ]);
});
afterEach(() => plane.stop());

async function start(name = "ci"): Promise<void> {
  const steps = [{ name: "test", run: "true" }];
  await plane.create(workflowRuns, {
    metadata: { name, namespace },
    spec: { jobs: { build: { "runs-on": "bash", steps } } },
  });
}

const job = async () => (await plane.find(workflowRuns, "ci"))?.status?.jobs?.build;
const step = async () => (await job())?.steps?.[0];

async function child(): Promise<Run | undefined> {
  const name = (await step())?.runName;
  const found = name === undefined ? undefined : await plane.find(runs, name);
  return found?.metadata.ownerReferences === undefined ? undefined : found;
}

const isCreation = ({ verb, resource }: FaultRequest, type: { plural: string }) =>
  verb === "create" && resource.startsWith(`${type.plural}.`);

test("a Run gets the next name if another client takes its name while it is being recreated", async () => {
  await start();
  await plane.until(async () => (await child()) !== undefined);
  const name = (await step())?.runName ?? "";
  await plane.client.of(runs).delete({ name, namespace });
  await plane.client.of(runs).create({
    metadata: { name, namespace },
    spec: { runtime: "bash", source: { inline: "true" } },
  });
  await plane.until(async () => (await child()) !== undefined, 10_000);
  expect(await step()).toMatchObject({ phase: "Running", collision: 1 });
  expect((await plane.find(runs, name))?.metadata.ownerReferences).toBeUndefined();
});

test("no Run is created in another owner's workspace, however late that is discovered", async () => {
  const named: unknown[] = [];
  plane.api.faults.onRequest = (request) => {
    if (isCreation(request, runs)) named.push((request.body as Run).spec.workspace?.name);
    return isCreation(request, persistentWorkspaces) && delays-- > 0 ? { kind: "delay", ms: 100 } : undefined;
  };

  let delays = 1;
  await start();
  await plane.until(() => delays === 0);
  const owner = await plane.find(workflowRuns, "ci");
  if (owner === undefined) throw new Error("no WorkflowRun");

  const taken = childWorkspaceName({ owner, job: { id: "build" }, jobAttempt: 1 });
  const foreign: PersistentWorkspace = { metadata: { uid: "uid", name: taken, namespace }, spec: { runtime: "bash" } };
  await plane.client.of(persistentWorkspaces).create(foreign);
  await plane.until(async () => (await child()) !== undefined, 60_000);
  expect(await job()).toMatchObject({ phase: "Running", collision: 1 });
  expect(named).toHaveLength(1);
  expect(named).not.toContain(taken);
});

test("a job's Run is created only after its workspace exists, however long that takes", async () => {
  const created: string[] = [];
  let isFailing = true;
  plane.api.faults.onRequest = (request) => {
    const isWorkspace = isCreation(request, persistentWorkspaces);
    if (!isWorkspace && !isCreation(request, runs)) return undefined;
    if (isWorkspace && isFailing) return { kind: "internal" };

    created.push(request.resource);
    return undefined;
  };

  await start();
  await plane.elapse(600_000);
  expect(created).toEqual([]);
  isFailing = false;
  await plane.until(async () => (await child()) !== undefined);
  expect(created).toEqual(["persistentworkspaces.kruntimes.io", "runs.kruntimes.io"]);
});

test.each([
  ["a Run", runs],
  ["a workspace", persistentWorkspaces],
])("%s that exceeds a quota waits and is reported, but a forbidden one fails", async (_, kind) => {
  const handle = plane.api.handle.bind(plane.api);
  let why = "forbidden: exceeded quota: small, requested: count/runs.kruntimes.io=1, used: 2, limited: 2";
  plane.api.handle = (request) => {
    const isRejected = why !== "" && request.method === "POST" && request.path.endsWith(`/${kind.plural}`);
    return isRejected ? Promise.reject(new StatusError(failure(403, "Forbidden", why))) : handle(request);
  };

  await start();
  await plane.elapse(600_000);
  expect(await job()).toMatchObject({ phase: "Running", steps: [{ phase: "Running" }] });
  expect(reported.some((message) => message.includes("cannot be created yet: forbidden: exceeded quota"))).toBe(true);
  expect(reported.length).toBeLessThan(50);
  why = "";
  await plane.until(async () => (await child()) !== undefined, 120_000);

  why = "forbidden: you may not";
  await start("refused");
  const statusJson = async () => JSON.stringify((await plane.find(workflowRuns, "refused"))?.status);
  await plane.until(
    async () => (await statusJson()).includes('"reason":"ChildRefused","message":"forbidden: you may not"'),
    10_000,
  );
});

test("a Run that is deleted before the watch delivers it is recreated instead of hanging", async () => {
  plane.api.faults.onWatchEvent = ({ resource }) => (resource.startsWith("runs.") ? { drop: true } : undefined);
  let losses = 1;
  // The Run is created but the response is lost, so only a live read finds it.
  plane.api.faults.onRequest = (request) =>
    isCreation(request, runs) && losses-- > 0 ? { kind: "timeoutAfterCommit" } : undefined;
  await start();
  await plane.until(async () => (await child()) !== undefined);
  const first = await child();
  await plane.elapse(1000);
  await plane.client.of(runs).delete({ name: first?.metadata.name ?? "", namespace });
  await plane.elapse(10_000);
  expect((await child())?.metadata.uid).toBeDefined();
  expect((await child())?.metadata.uid).not.toBe(first?.metadata.uid);
});

test("a child that the API server cannot create blocks neither other jobs nor a deadline", async () => {
  const steps = [{ name: "test", run: "true" }];
  const ids = Array.from({ length: 8 }, (_, index) => `job${index}`);
  plane.api.faults.onRequest = (request) =>
    isCreation(request, runs) && (request.body as Run).metadata.name.startsWith("wide-job0-")
      ? { kind: "internal" }
      : undefined;
  await plane.create(workflowRuns, {
    metadata: { name: "wide", namespace },
    spec: { timeout: "90s", jobs: Object.fromEntries(ids.map((id) => [id, { "runs-on": "bash", steps }])) },
  });
  const startedAt = plane.clock.now();
  await plane.until(async () => (await plane.client.of(runs).list({ namespace })).items.length === ids.length - 1, 500);
  await plane.until(async () => (await plane.find(workflowRuns, "wide"))?.status?.phase === "Stopping");
  expect(plane.clock.now() - startedAt).toBeLessThan(91_000);
});

/**
 * Creates a run whose job `call` uses a Workflow with one job of two steps. Resolves when the first step has its Run.
 */
async function callsWorkflow(): Promise<{
  innerSteps: () => Promise<(string | undefined)[]>;
  child: () => Promise<WorkflowRun>;
}> {
  const twoSteps = ["one", "two"].map((name) => ({ name, run: "true" }));
  const inner = { jobs: { inner: { "runs-on": "bash", steps: twoSteps } } };
  await plane.create(workflows, { metadata: { name: "inner", namespace }, spec: inner });
  await plane.create(workflowRuns, {
    metadata: { name: "outer", namespace },
    spec: { jobs: { call: { uses: "inner" } } },
  });
  const name = async () => (await plane.find(workflowRuns, "outer"))?.status?.jobs?.call?.workflowRunName ?? "none";
  await plane.until(async () => (await plane.find(workflowRuns, await name())) !== undefined);
  const calledRun = async () => {
    const found = await plane.find(workflowRuns, await name());
    if (found === undefined) throw new Error("there is no child");
    return found;
  };

  const innerSteps = async () => (await calledRun()).status?.jobs?.inner?.steps?.map(({ phase }) => phase) ?? [];
  await plane.until(async () => (await innerSteps())[0] === "Running");
  return { innerSteps, child: calledRun };
}

function actOnOuter(action: "Suspend" | "Resume" | "Terminate") {
  const metadata = { name: action.toLowerCase(), namespace };
  return plane.client.of(workflowActions).create({ metadata, spec: { workflowRef: { name: "outer" }, action } });
}

test.each([
  { stopped: "the child", phase: "Failed" },
  { stopped: "the parent", phase: "Cancelled" },
])("a job that calls a Workflow records its start even if $stopped ends at once", async ({ stopped, phase }) => {
  const { child: called } = await callsWorkflow();
  const call = async () => (await plane.find(workflowRuns, "outer"))?.status?.jobs?.call;
  const { status } = await called();
  const runName = status?.jobs?.inner?.steps?.[0]?.runName ?? "";
  await plane.until(async () => (await plane.find(runs, runName)) !== undefined);
  expect((await call())?.startTime).toBeUndefined();
  if (stopped === "the parent") await actOnOuter("Terminate");

  const run = await plane.client.of(runs).get({ name: runName, namespace });
  const completionTime = new Date(plane.clock.now()).toISOString();
  await plane.client.of(runs).update({ ...run, status: { phase: "Failed", attempt: 1, completionTime } }, "status");
  await plane.until(async () => (await call())?.phase === phase);
  expect((await call())?.startTime).toBe(status?.startTime ?? "a time");
});

test("nothing starts in a called Workflow while the parent run is suspended", async () => {
  const { innerSteps, child: called } = await callsWorkflow();
  await actOnOuter("Suspend");
  await plane.until(async () => (await plane.find(workflowRuns, "outer"))?.status?.suspended === true);
  const runName = (await called()).status?.jobs?.inner?.steps?.[0]?.runName ?? "";
  await plane.until(async () => (await plane.find(runs, runName)) !== undefined);
  const run = await plane.client.of(runs).get({ name: runName, namespace });
  const completionTime = new Date(plane.clock.now()).toISOString();
  await plane.client.of(runs).update({ ...run, status: { phase: "Succeeded", attempt: 1, completionTime } }, "status");
  await plane.elapse(5000);
  expect(await innerSteps()).toEqual(["Succeeded", "Waiting"]);
  await actOnOuter("Resume");
  await plane.until(async () => (await innerSteps())[1] === "Running");
});

test("a called Workflow ends when the parent run does, and is not asked to end earlier", async () => {
  const { child: called } = await callsWorkflow();
  await actOnOuter("Terminate");
  await plane.until(async () => (await called()).status?.phase === "Stopping");
  expect((await called()).status).toMatchObject({ reason: "Terminated", message: expect.stringContaining("outer") });
});

test("a cycle of owners does not cause an endless loop", async () => {
  const create = (name: string) =>
    plane.create(workflowRuns, {
      metadata: { name, namespace },
      spec: { jobs: { a: { "runs-on": "bash", steps: [{ name: "one", run: "true" }] } } },
    });
  const one = await create("one");
  const two = await create("two");
  const owned = (child: string, owner: WorkflowRun) => {
    const { name, uid } = owner.metadata;
    const reference = { apiVersion: "kruntimes.io/v1alpha1", kind: "WorkflowRun", name, uid, controller: true };
    return plane.client
      .of(workflowRuns)
      .patch({ name: child, namespace }, { metadata: { ownerReferences: [reference] } });
  };

  await owned("one", two);
  await owned("two", one);
  await plane.elapse(1000);
  await start();
  await plane.until(async () => (await child()) !== undefined);
});
