/**
 * Jobs with an isolated Pod, under the real controllers of workflows, workspaces and pools. The tests write the status
 * of Pods and Runs.
 */
import { expect, onTestFinished, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { createClient } from "#clients/client.ts";
import { createPersistentWorkspace } from "#controllers/persistent-workspace/index.ts";
import { reservationOf } from "#controllers/pods.ts";
import { createRuntimePool } from "#controllers/runtime-pool/index.ts";
import { type ContainerStatus, pods, replicaSets } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { ResourceType } from "#kube/resource.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { createWorkflowRunController } from "../index.ts";

const namespace = "default";
const cluster = { imagePullPolicy: undefined, imagePullSecrets: [], agentRole: "agent", agentResources: {} };
/** The embedded API server does not serve all kinds that a pool needs on Kubernetes. */
const clusterKinds = ["Node", "ClusterRole", "RoleBinding", "ServiceAccount", "PodDisruptionBudget"];

/** @param rejection the response to a ReplicaSet that has the image `rejected` */
async function start(rejection = "") {
  let attempts = 0;
  const plane = new ControlPlane([
    // The rejections end, so that a busy loop fails a test instead of blocking it.
    ({ kind, object }) =>
      kind === "ReplicaSet" && JSON.stringify(object ?? {}).includes('"image":"rejected"') && ++attempts < 50
        ? [{ message: rejection, code: 403 as const }]
        : [],
  ]);
  onTestFinished(() => plane.stop());
  const { client } = plane;
  const other = createClient(memoryTransport(new FakeApi(), plane.clock));
  const of = <T extends KubeObject>(type: ResourceType<T>) =>
    (clusterKinds.includes(type.kind) ? other : client).of(type);
  await plane.start((deps, informers) => {
    const workspaces = createPersistentWorkspace(deps, informers, true);
    const settings = { image: "i", clusterUid: "c", cluster };
    return [
      workspaces,
      createRuntimePool({ ...deps, client: { ...client, of } }, informers, settings, workspaces.onPodRejected),
      createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 3600, hasContainers: true }),
    ];
  });
  const container = { name: "runtime", image: "bash", resources: { limits: { memory: "2Gi" } } };
  const template = { spec: { containers: [container] } };
  const maxResources = { cpu: 4, memory: "8Gi", "example.com/gpu": 1 };
  const isolatedPods = { max: 1, defaultForJobs: true, allowedImages: ["redis", "rejected"], maxResources };
  await plane.create(runtimes, { metadata: { name: "ci", namespace }, spec: { template, replicas: 0, isolatedPods } });
  const read = async () => (await plane.find(workflowRuns, "w"))?.status;
  return {
    plane,
    read,
    attempts: () => attempts,
    async submit(job: Partial<JobSpec>) {
      const steps = [{ run: "true" }, { run: "true", if: "${{ always() }}" }];
      const jobs = { a: { "runs-on": "ci", steps, ...job } };
      await plane.create(workflowRuns, { metadata: { name: "w", namespace }, spec: { jobs } });
    },
    /** Ends the Runs that are asked to terminate, as the scheduler would. */
    async endedJob() {
      await plane.until(async () => {
        for (const run of (await client.of(runs).list({ namespace })).items) {
          if (run.spec.termination === undefined || run.status?.phase === "Cancelled") continue;

          await client
            .of(runs)
            .update({ ...run, status: { ...run.status, phase: "Cancelled", reason: "Cancelled" } }, "status");
        }

        await plane.settle();
        return hasEnded((await read())?.phase);
      }, 60_000);
      return (await read())?.jobs?.a;
    },
    reservations: async () =>
      (await client.of(replicaSets).list({ namespace })).items.flatMap((set) => reservationOf(set) ?? []),
  };
}

test.each<[string, Partial<JobSpec>, string]>([
  ["its container is not allowed", { container: "debian" }, "does not allow the image debian"],
  ["a service is not allowed", { services: { db: { image: "mysql" } } }, "does not allow the image mysql"],
  ["it is too large", { resources: { requests: { memory: "8.1Gi" } } }, "Runtime ci allows at most 8Gi"],
  ["a device has no ceiling", { resources: { requests: { "example.com/fpga": 1 } } }, "Runtime ci allows none"],
  ["a policy rejects the ReplicaSet", { container: "rejected" }, "unsigned images are denied"],
])("a job fails with PodStartFailed, and leaves no Pod or workspace, if %s", async (_, job, message) => {
  const { plane, submit, endedJob, reservations } = await start("unsigned images are denied");
  await submit(job);
  expect(await endedJob()).toMatchObject({ reason: "PodStartFailed", message: expect.stringContaining(message) });
  await plane.elapse(1000);
  expect((await plane.client.of(persistentWorkspaces).list({ namespace })).items).toEqual([]);
  expect(await reservations()).toEqual([]);
});

/**
 * Starts a job whose Pod is ready, because its service has no health check. Its Runs pass through the given phases, one
 * Run after another.
 */
async function startWithService(phases: readonly RunStatus["phase"][]) {
  const fixture = await start();
  const { plane } = fixture;
  const { client } = plane;
  await fixture.submit({ services: { db: { image: "redis", ports: [6379] } } });
  await plane.elapse(1000);
  const set = (await client.of(replicaSets).list({ namespace })).items.find(reservationOf) ?? expect.fail("no Pod");
  const { name, uid } = set.metadata;
  const ownerReferences = [{ apiVersion: "apps/v1", kind: "ReplicaSet", name, uid, controller: true }];
  const { metadata } = await plane.create(pods, {
    metadata: { ...set.spec.template.metadata, name: "p", namespace, ownerReferences },
    spec: set.spec.template.spec,
  });
  async function setService(service: Omit<ContainerStatus, "name">) {
    const conditions = [{ type: "Ready", status: service.ready ? ("True" as const) : ("False" as const) }];
    const status = { phase: "Running" as const, conditions, containerStatuses: [{ name: "service-db", ...service }] };
    await client.of(pods).update({ ...(await client.of(pods).get(metadata)), status }, "status");
    await plane.elapse(1000);
  }

  await setService({ ready: true, restartCount: 0, state: { running: {} } });
  for (const phase of phases) {
    const { items } = await client.of(runs).list({ namespace });
    const run = items.find(({ status }) => status?.phase !== "Succeeded") ?? expect.fail("no Run");
    const status = { phase, assignedPod: "p", assignedPodUID: metadata.uid, attempt: 1 };
    await client.of(runs).update({ ...run, status }, "status");
    await plane.elapse(1000);
  }

  const state = { terminated: { exitCode: 2, message: "set a password\n" } };
  return { ...fixture, exitService: (restartCount: number) => setService({ ready: false, restartCount, state }) };
}

const success = ["Scheduled", "Running", "Succeeded"] as const;

test.each<[string, readonly RunStatus["phase"][]]>([
  ["no Run has been scheduled", []],
  ["a Run is waiting for the service's port", ["Scheduled", "Running"]],
  ["its first step is waiting for the Pod", success],
])("a service that exits twice in a bound Pod fails the job if %s", async (_, phases) => {
  const { exitService, read, endedJob } = await startWithService(phases);
  await exitService(0);
  expect((await read())?.jobs?.a?.phase).toBe("Running");
  await exitService(1);
  expect(await endedJob()).toMatchObject({
    reason: "PodStartFailed",
    message: "the service db exited with code 2 after a restart\nset a password",
  });
});

test("a service that exits later in the job may recover, and is named as the cause if the Pod is removed", async () => {
  const { plane, exitService, read, endedJob } = await startWithService([...success, ...success]);
  await exitService(1);
  expect((await read())?.jobs?.a?.phase).toBe("Running");
  await plane.client.of(pods).delete({ name: "p", namespace });
  const job = await endedJob();
  expect(job).toMatchObject({ reason: "WorkspaceLost", message: expect.stringContaining("db exited with code 2") });
  expect(job?.steps?.at(-1)?.message).toContain("set a password");
});

test("a job waits without a busy loop, and reports why, if the quota for ReplicaSets is used up", async () => {
  const { plane, submit, read, attempts } = await start("forbidden: exceeded quota: sets");
  await submit({ container: "rejected" });
  await plane.elapse(30_000);
  expect(JSON.stringify((await read())?.conditions)).toContain("exceeded quota: sets");
  expect((await read())?.jobs?.a?.phase).toBe("Running");
  expect(attempts()).toBeLessThan(20);
});

test("an older Run that fits on no Pod does not keep a job from the only Pod", async () => {
  const { plane, submit, reservations } = await start();
  await plane.create(runs, {
    metadata: { name: "large", namespace },
    spec: { runtime: "ci", source: { inline: "x" }, isolation: "Pod", resources: { requests: { runs: 1000 } } },
  });
  await plane.elapse(2000);
  await submit({});
  await plane.elapse(2000);
  expect(await reservations()).toHaveLength(1);
});

test.each([
  [[6379], [6379], "the services a and b both use port 6379"],
  [[6379], ["10843:80"], "the service b uses port 10843, which is reserved"],
])("services with the ports %j and %j are rejected", async (first, second, message) => {
  const { submit, endedJob } = await start();
  await submit({ services: { a: { image: "redis", ports: first }, b: { image: "redis", ports: second } } });
  expect(await endedJob()).toMatchObject({ reason: "ExpressionFailed", message: expect.stringContaining(message) });
});

test("a job's requests size its own container, but not its services or its Runs", async () => {
  const { plane, submit } = await start();
  const requests = { cpu: 0.5, memory: "8Gi", "example.com/gpu": "${{ run.attempt }}" };
  await submit({ resources: { requests }, services: { db: { image: "redis", ports: [6379] } } });
  await plane.elapse(1000);
  const set = (await plane.client.of(replicaSets).list({ namespace })).items.find(reservationOf);
  const [own, service] = set?.spec.template.spec.containers ?? [];
  const limits = { memory: "8Gi", "example.com/gpu": "1" };
  expect(own?.resources).toEqual({ requests: { ...limits, cpu: "0.5" }, limits });
  expect(service?.resources?.limits).toEqual({ memory: "2Gi" });
  const { items } = await plane.client.of(runs).list({ namespace });
  expect(items.map(({ spec }) => spec.resources)).toEqual([undefined]);
});

test("without a ceiling, a job can request only what the template provides", async () => {
  const { plane, submit, endedJob } = await start();
  await plane.client.of(runtimes).patch({ name: "ci", namespace }, { spec: { isolatedPods: { maxResources: null } } });
  await submit({ resources: { requests: { memory: "3Gi" } } });
  expect((await endedJob())?.message).toContain(
    "allows at most 2Gi; change the request, or spec.isolatedPods.maxResources",
  );
});

const usesTmp = { steps: [{ run: "sort orders > /tmp/orders" }] };
const gpuContainer = { name: "runtime", image: "cuda", resources: { limits: { "example.com/gpu": 1 } } };
const withGpu = { template: { spec: { containers: [gpuContainer] } } };

test.each<[string, Partial<JobSpec>, Partial<RuntimeSpec>, string, string | undefined]>([
  ["does not name /tmp", {}, {}, "RuntimePodLocal", "true"],
  ["names /tmp", usesTmp, {}, "DedicatedPod", undefined],
  ["names /tmp and has a service", { ...usesTmp, services: { db: { image: "mysql" } } }, {}, "DedicatedPod", undefined],
  ["names /tmp and rejects isolation", { ...usesTmp, isolation: "None" }, {}, "RuntimePodLocal", "true"],
  ["names /tmp and cannot get an isolated Pod", usesTmp, { isolatedPods: { max: 0 } }, "RuntimePodLocal", "true"],
  ["names /tmp on a Runtime whose Pods hold a device", usesTmp, withGpu, "RuntimePodLocal", "true"],
  ["names /tmp on a Runtime without confinement", usesTmp, { confinement: "Disabled" }, "RuntimePodLocal", undefined],
])("a job that %s gets the right kind of Pod and access to /tmp", async (_, job, change, mode, deniesTmp) => {
  const { plane, submit } = await start();
  const spec = { ...change, isolatedPods: { defaultForJobs: false, ...change.isolatedPods } };
  await plane.client.of(runtimes).patch({ name: "ci", namespace }, { spec });
  await plane.elapse(1000);
  await submit(job);
  await plane.elapse(1000);

  const workspaces = await plane.client.of(persistentWorkspaces).list({ namespace });
  expect(workspaces.items.map(({ spec }) => [spec.mode, spec.pod])).toEqual([[mode, undefined]]);
  const { items } = await plane.client.of(runs).list({ namespace });
  expect(items.map(({ metadata }) => metadata.annotations?.[annotations.denyTmp])).toEqual([deniesTmp]);
});

test("a job that names /tmp gets the size that it would have on a shared Pod", async () => {
  const { plane, submit } = await start();
  const spec = {
    isolatedPods: { defaultForJobs: false, maxResources: null },
    autoscaling: { maxReplicas: 2, maxResources: { cpu: 4, memory: "8Gi" } },
    defaultJobRequests: { memory: "4Gi" },
  };
  await plane.client.of(runtimes).patch({ name: "ci", namespace }, { spec });
  await plane.elapse(1000);
  await submit({ ...usesTmp, resources: { requests: { cpu: 2 } } });
  await plane.elapse(1000);

  const set = (await plane.client.of(replicaSets).list({ namespace })).items.find(reservationOf);
  expect(set?.spec.template.spec.containers[0]?.resources?.requests).toEqual({ cpu: "2", memory: "4Gi" });
});
