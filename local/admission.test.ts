import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { actions, persistentWorkspaces, runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { childMeta } from "#workflows/children/meta.ts";
import { childWorkspace } from "#workflows/children/workspace.ts";
import { localAdmission, localMutation } from "./admission.ts";
import { controllerUser, tokenUser } from "./identities.ts";

const namespace = "default";

function arrange() {
  const clock = new VirtualClock();
  const api = createApiServer({
    crds: platformCrds(),
    admission: [localAdmission(() => client, clock, webhookAddOns)],
    mutation: localMutation(() => client, clock),
    clock,
    random: seededRandom(1),
  });
  const client: Client = createClient(memoryTransport(api, clock));
  const as = (user: typeof tokenUser) => createClient(memoryTransport(api.as(user), clock));
  return { api, client, as, user: as(tokenUser), controller: as(controllerUser) };
}

const owner: WorkflowRun = {
  metadata: { uid: "uid", name: "w", namespace },
  spec: { jobs: { build: { "runs-on": "bash", steps: [{ name: "a", run: "true" }] } } },
};

async function jobOf(client: Client, job: string) {
  const stored = await client.of(workflowRuns).get({ name: "w", namespace });
  const workspace = await client
    .of(persistentWorkspaces)
    .create(childWorkspace({ owner: stored, job: { id: job, runsOn: "bash" }, jobAttempt: 1 }));
  const ownership = { owner: stored, job, jobAttempt: 1, runtime: "bash", step: "a" };
  const run: New<Run> = {
    metadata: childMeta(`w-${job}-a`, "workflow-step", ownership),
    spec: { runtime: "bash", source: { inline: "true" }, workspace: { name: workspace.metadata.name } },
  };
  return run;
}

const codeOf = (write: Promise<unknown>): Promise<number> =>
  write.then(
    () => 201,
    (error: unknown) => (error instanceof StatusError ? error.code : 0),
  );

test("the token holder can use every workspace, because there is no RBAC", async () => {
  const { client, user } = arrange();
  const spec = { runtime: "bash", mode: "RuntimePodLocal" } as const;
  await client.of(persistentWorkspaces).create({ metadata: { name: "shared", namespace }, spec });
  const run: New<Run> = {
    metadata: { uid: "uid", name: "r", namespace },
    spec: { runtime: "bash", source: { inline: "true" }, workspace: { name: "shared" } },
  };
  expect(await codeOf(user.of(runs).create(run))).toBe(201);
});

test("the controller proves that a workspace belongs to its job, as it does on Kubernetes", async () => {
  const { client, controller } = arrange();
  await client.of(workflowRuns).create(owner);
  const build = await jobOf(client, "build");
  const deploy = await jobOf(client, "deploy");
  expect(await codeOf(controller.of(runs).create(build))).toBe(201);
  const crossed = { ...deploy, spec: { ...deploy.spec, workspace: build.spec.workspace } } as Run;
  expect(await codeOf(controller.of(runs).create(crossed))).toBe(403);
  expect(await codeOf(controller.of(runs).create(deploy))).toBe(201);
});

test("a Run is temporarily rejected when the review fails", async () => {
  const { api, client, user } = arrange();
  const spec = { runtime: "bash", mode: "RuntimePodLocal" } as const;
  await client.of(persistentWorkspaces).create({ metadata: { name: "shared", namespace }, spec });
  api.faults.onRequest = ({ resource }) => (resource.startsWith("subjectaccessreviews") ? { kind: "lost" } : undefined);
  const run: New<Run> = {
    metadata: { uid: "uid", name: "r", namespace },
    spec: { runtime: "bash", source: { inline: "true" }, workspace: { name: "shared" } },
  };
  expect(await codeOf(user.of(runs).create(run))).toBe(503);
  expect((await client.of(runs).list({ namespace })).items).toEqual([]);
});

const path = `/apis/kruntimes.io/v1alpha1/namespaces/${namespace}`;
const using = { "runs-on": "bash", steps: [{ name: "a", uses: "checkout" }] };

test("a missing Action is a warning for a Workflow, and an error for a WorkflowRun", async () => {
  const { api, client } = arrange();
  const body = {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Workflow",
    metadata: { name: "ci" },
    spec: { jobs: { build: using } },
  };
  const created = await api.execute({ method: "POST", path: `${path}/workflows`, body });
  expect([created.code, created.warnings]).toEqual([
    201,
    ['spec.jobs.build.steps[0].uses: there is no Action "checkout"'],
  ]);
  const run = (spec: WorkflowRun["spec"]) =>
    client.of(workflowRuns).create({ metadata: { name: "r", namespace }, spec });
  await expect(run({ jobs: { build: using } })).rejects.toThrow(
    'spec.jobs.build.steps[0].uses: Forbidden: there is no Action "checkout"',
  );
  await expect(run({ workflowRef: { name: "ci" } })).rejects.toThrow(
    /spec\.workflowRef\.name: .*Workflow ci does not compile/,
  );
  await client
    .of(actions)
    .create({ metadata: { name: "checkout", namespace }, spec: { steps: [{ name: "s", run: "true" }] } });
  await run({ workflowRef: { name: "ci" } });
  const changed = { spec: { jobs: { build: { ...using, "runs-on": "other" } } } };
  const contentType = "application/merge-patch+json";
  const patched = await api.execute({ method: "PATCH", path: `${path}/workflows/ci`, body: changed, contentType });
  expect(patched.warnings).toEqual([]);
});

const stop = { metadata: { name: "stop", namespace }, spec: { workflowRef: { name: "w" }, action: "Stop" } };

test("WorkflowActions and WorkflowRuns record their creator, who cannot be forged, changed or removed", async () => {
  const { user, as } = arrange();
  const forged = { username: "boss", groups: ["release"] };
  const created = await user.of(workflowActions).create({ ...stop, spec: { ...stop.spec, requester: forged } });
  expect(created.spec.requester).toEqual(tokenUser);
  for (const requester of [forged, null]) {
    const patched = await as(forged).of(workflowActions).patch(stop.metadata, { spec: { requester } });
    expect(patched.spec.requester).toEqual(tokenUser);
  }

  const metadata = { ...owner.metadata, annotations: { [annotations.submitter]: "boss" } };
  const run = await user.of(workflowRuns).create({ ...owner, metadata });
  expect(run.metadata.annotations).toEqual({ [annotations.submitter]: tokenUser.username });
});

test("a user whose name or groups exceed the limits can still stop a run", async () => {
  const recorded = async (user: typeof tokenUser) =>
    (await arrange().as(user).of(workflowActions).create(stop)).spec.requester;
  const long = "x".repeat(513);
  const groups = Array.from({ length: 600 }, (_, index) => `group-${index}`);
  expect(await recorded({ username: long })).toBeUndefined();
  expect(await recorded({ username: "ann", groups: [long, ...groups] })).toEqual({
    username: "ann",
    groups: groups.slice(0, 512),
  });
});
