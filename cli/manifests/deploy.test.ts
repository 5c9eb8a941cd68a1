import { expect, test } from "vitest";
import type { Workflow } from "#api/kinds/workflow.ts";
import { runtimes, workflows } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { manifestsOf } from "../testing/manifests.ts";
import { deploy } from "./deploy.ts";

function setup() {
  const clock = new VirtualClock();
  const api = createApiServer({ crds: platformCrds(), clock, random: seededRandom(7) });
  const client = createClient(memoryTransport(api, clock));
  const notes: string[] = [];
  const put = async (text: string) => {
    notes.length = 0;
    await deploy(manifestsOf(text), {
      client,
      sources: { upload: async (manifest) => manifest },
      note: (note) => notes.push(note),
    });
    return notes.join();
  };

  return { client, put };
}

const workflow = (job: string) => `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata: {name: ci, labels: {team: a}}
spec:
  jobs:
    build:
      runs-on: bash
${job}
      steps: [{name: make, run: make}]
`;

test("a field that is removed from a Workflow's file is removed on the server", async () => {
  const { client, put } = setup();
  const fullWorkflow = `${workflow("      env: {LEVEL: high}\n      continue-on-error: true")}    deploy:
      runs-on: bash
      needs: [build]
      steps: [{name: ship, run: ship}]
`;
  expect(await put(fullWorkflow)).toBe("Workflow ci created");
  expect(await put(fullWorkflow)).toBe("Workflow ci unchanged");
  expect(await put(workflow(""))).toBe("Workflow ci configured");
  const { spec } = (await client.of(workflows).get({ name: "ci", namespace: "default" })) as Workflow;
  expect(Object.keys(spec.jobs)).toEqual(["build"]);
  expect(spec.jobs.build).not.toHaveProperty("env");
  expect(spec.jobs.build).not.toHaveProperty("continue-on-error");
  expect(await put(workflow(""))).toBe("Workflow ci unchanged");
});

test("finalizers, labels and status that other clients wrote are kept", async () => {
  const { client, put } = setup();
  await put(workflow(""));
  const ref = { name: "ci", namespace: "default" };
  await client.of(workflows).patch(ref, { metadata: { finalizers: ["example.com/keep"], labels: { theirs: "b" } } });
  expect(await put(workflow("      env: {A: b}"))).toBe("Workflow ci configured");
  const { metadata } = await client.of(workflows).get(ref);
  expect(metadata).toMatchObject({ finalizers: ["example.com/keep"], labels: { team: "a", theirs: "b" } });
});

test("a Runtime keeps its scaled replica count if its file does not set one", async () => {
  const { client, put } = setup();
  const runtime = (more: string) => `apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata: {name: bash}
spec:
  template: {spec: {containers: [{name: runtime, image: bash}]}}
${more}---
${workflow("")}`;
  const ref = { name: "bash", namespace: "default" };
  await put(runtime("  secrets: [a]\n"));
  await client.of(runtimes).patch(ref, { spec: { replicas: 3 } });
  await put(runtime(""));
  const { spec } = await client.of(runtimes).get(ref);
  expect(spec.replicas).toBe(3);
  expect(spec).not.toHaveProperty("secrets");
  await put(runtime("  replicas: 2\n"));
  expect((await client.of(runtimes).get(ref)).spec.replicas).toBe(2);
});

test("keys removed from a Secret's file are deleted, but server-set fields of a claim are kept", async () => {
  const { client, put } = setup();
  const secret = (data: string) =>
    `apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {${data}}\n---\n${workflow("")}`;
  await put(secret("a: x, b: y"));
  await put(secret("a: x"));
  const { data } = (await client.of(secrets).get({ name: "s", namespace: "default" })) as { data?: object };
  expect(Object.keys(data ?? {})).toEqual(["a"]);
  const claim = `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: c}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
${workflow("")}`;
  const ref = { name: "c", namespace: "default" };
  await put(claim);
  await client.of(persistentVolumeClaims).patch(ref, { spec: { volumeName: "pv-1" } });
  await put(claim);
  expect(await client.of(persistentVolumeClaims).get(ref)).toMatchObject({ spec: { volumeName: "pv-1" } });
});

test("an import does not replace the Workflow of another repository", async () => {
  const { client, put } = setup();
  const imported = (repository: string) =>
    `${workflow("")}  github: {settings: {context: {server_url: "https://git.example.com", repository: ${repository}}}}\n`;
  await put(imported("team/shop"));

  await expect(put(imported("team/blog"))).rejects.toThrow("belongs to the repository git.example.com/team/shop");
  expect(await put(imported("team/shop"))).toBe("Workflow ci unchanged");
  expect((await client.of(workflows).list({})).items).toHaveLength(1);
});

test("a deployment warns about a tool that can undo it", async () => {
  const { client, put } = setup();
  await put(workflow(""));
  const metadata = { annotations: { "meta.helm.sh/release-name": "etl" } };
  await client.of(workflows).patch({ name: "ci", namespace: "default" }, { metadata });

  expect(await put(workflow(""))).toContain("warning: Helm has its own copy");
});
