/** Tests which workspace volumes a local cluster supports and which it rejects. */

import { existsSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { Condition, New } from "#api/meta.ts";
import { runs, runtimes } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import { events, persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterAll(() => cluster.stop());

const degraded = ({ status }: Runtime) => findCondition(status?.conditions as Condition[] | undefined, "Degraded");

/** A Runtime without an artifact store. */
const withWorkspace = (name: string, workspace: NonNullable<Runtime["spec"]["workspace"]>): New<Runtime> => {
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  return { metadata: { name, namespace }, spec: { ...spec, workspace } };
};

async function succeeds(name: string, runtime: string, script: string): Promise<void> {
  await cluster.create(runs, bashRun(name, script, { runtime }));
  const { status } = await cluster.finished(name);
  expect(status).toMatchObject({ phase: "Succeeded" });
}

test("an emptyDir with limit and medium is a directory of the Pod", async () => {
  await cluster.create(runtimes, withWorkspace("memory", { emptyDir: { medium: "Memory", sizeLimit: "64Mi" } }));
  const [pod] = await cluster.ready("memory", 1);
  await succeeds("in-memory", "memory", 'case "$PWD" in */workspace/runs/*) ;; *) exit 1 ;; esac');
  expect(existsSync(`${cluster.directory}/pods/${pod?.metadata.uid}/workspace/runs`)).toBe(true);
});

test("a missing claim is reported in status and Events, and the Pod starts once it is created", async () => {
  await cluster.create(runtimes, withWorkspace("kept", { persistentVolumeClaim: { claimName: "files" } }));
  const degradedRuntime = await cluster.until(runtimes, "kept", (one) => degraded(one)?.status === "True");
  expect(degraded(degradedRuntime)).toMatchObject({ reason: "PodsFailing" });
  expect(degraded(degradedRuntime)?.message).toContain(
    'ClaimNotFound: persistentvolumeclaim "files" not found; create it',
  );
  const recordedEvents = async () =>
    (await cluster.client.of(events).list({ namespace })).items.map(({ note }) => note).join();
  await expect.poll(recordedEvents).toContain('persistentvolumeclaim "files" not found');
  await cluster.create(persistentVolumeClaims, { ...claim, metadata: { name: "files", namespace } });
  await cluster.ready("kept", 1);
  await succeeds("in-claim", "kept", "true");
  expect(existsSync(`${cluster.directory}/claims/${namespace}/files/runs`)).toBe(true);
  const recovered = await cluster.until(runtimes, "kept", (one) => degraded(one)?.status === "False");
  expect(degraded(recovered)?.reason).toBe("Healthy");
});

test("an unsupported volume is reported, and the Runtime recovers with another volume", async () => {
  await cluster.create(runtimes, withWorkspace("remote", { nfs: { server: "nfs.example.com", path: "/runs" } }));
  const degradedRuntime = await cluster.until(runtimes, "remote", (one) => degraded(one)?.status === "True");
  expect(degraded(degradedRuntime)?.message).toContain(
    'UnsupportedVolume: volume "workspace": the local cluster does not support nfs',
  );
  await cluster.client
    .of(runtimes)
    .patch({ name: "remote", namespace }, { spec: { workspace: { nfs: null, emptyDir: {} } } });
  await cluster.ready("remote", 1);
  await succeeds("in-another", "remote", "true");
});

test("two sources at once are rejected at creation", async () => {
  const both = { emptyDir: {}, persistentVolumeClaim: { claimName: "files" } };
  await expect(cluster.create(runtimes, withWorkspace("both", both))).rejects.toThrow(
    "at most one volume source may be set",
  );
});
