import { createHash, randomBytes } from "node:crypto";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { maxUploadBytes, uploadPartBytes } from "#api/artifacts/upload-api.ts";
import { gatewayAddress } from "#api/gateway/api.ts";
import { annotations } from "#api/labels.ts";
import { runs, runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { configMaps, persistentVolumeClaims } from "#kube/builtin.ts";
import { Gateway } from "#sdk/gateway/gateway.ts";
import { packFolder } from "#sdk/source/pack-folder.ts";
import { prepareSource } from "#sdk/source/source.ts";
import { type SendUpload, upload, uploadThroughApi, uploadThroughGateway } from "#sdk/source/upload.ts";
import { systemClock as clock } from "#system/adapters.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

let server: TestCluster;
beforeAll(async () => {
  server = await TestCluster.start();
  await server.create(persistentVolumeClaims, claim);
  const { artifactStore: _, ...spec } = bashRuntime({ replicas: 0 }).spec;
  await server.create(runtimes, bashRuntime());
  await server.create(runtimes, bashRuntime({ replicas: 0 }, "idle"));
  await server.create(runtimes, { ...bashRuntime({}, "no-store"), spec });
  await server.ready("bash", 1);
});
afterAll(() => server.stop());

const throughApi = (runtime: string) =>
  uploadThroughApi({ client: createClient(server.transport), clock, namespace }, runtime);

async function throughGateway(runtime: string, token?: string): Promise<SendUpload> {
  const { data = {} } = await server.client.of(configMaps).get(gatewayAddress);
  const headers = { authorization: `Bearer ${token ?? (await server.token())}` };
  const gateway = new Gateway({ url: data.url ?? "", ca: data["ca.crt"] }, async () => ({ headers }), clock);
  onTestFinished(() => gateway.close());
  return uploadThroughGateway(gateway, namespace, runtime);
}

/** Runs a task whose folder has a file of this size, and checks that the task reads the same bytes. */
async function runFolder(name: string, sizeBytes: number, send: SendUpload) {
  const data = randomBytes(sizeBytes);
  const script = '#!/bin/bash\necho "sum=$(./bin/sum < data.bin)" >> "$KRUNTIME_OUTPUTS"';
  const folder = await folderOf({
    "main.sh": script,
    "bin/sum": "#!/bin/sh\nsha256sum | cut -c1-64",
    "data.bin": data,
  });
  const source = await prepareSource(await packFolder(folder), send);
  const spec = { runtime: "bash", source, mode: { task: { entrypoint: "main.sh" } } };
  await server.create(runs, { metadata: { name, namespace }, spec });
  const { status } = await server.finished(name);
  expect(status?.outputs, status?.message).toEqual({ sum: createHash("sha256").update(data).digest("hex") });
  return source;
}

test("a small folder travels in the spec", async () => {
  expect(await runFolder("small", 190 * 1024, () => expect.unreachable())).toHaveProperty("archive");
});

test("a large folder is uploaded through the API server or the gateway", async () => {
  expect(await runFolder("api", 2 * uploadPartBytes, throughApi("bash"))).toHaveProperty("upload");
  expect(await runFolder("gateway", 2 * uploadPartBytes, await throughGateway("bash"))).toHaveProperty("upload");
});

test("content that is already stored is not sent again", async () => {
  const content = randomBytes(uploadPartBytes);
  const ref = await upload(content, throughApi("bash"));
  expect(await upload(content, throughApi("bash"), { onProgress: () => expect.unreachable() })).toEqual(ref);
});

const hasRequestedPod = async (name: string): Promise<boolean> =>
  annotations.readUntil in ((await server.client.of(runtimes).get({ namespace, name })).metadata.annotations ?? {});

test("an upload to a Runtime without Pods goes through another Runtime with the same store", async () => {
  expect(await runFolder("from-zero", uploadPartBytes, throughApi("idle"))).toHaveProperty("upload");
  expect(await hasRequestedPod("idle")).toBe(false);
});

test("an upload to a store without Pods starts a temporary Pod, and does not go to another store", async () => {
  await server.create(persistentVolumeClaims, { ...claim, metadata: { namespace, name: "other" } });
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "other" } } as const;
  await server.create(runtimes, bashRuntime({ replicas: 0, artifactStore }, "alone"));
  const send = await throughGateway("alone");
  const { stored } = await send(await upload(randomBytes(10), send));
  expect(stored?.location.filesystem?.volumeClaimName).toBe("other");
  expect(await hasRequestedPod("alone")).toBe(true);
});

test("an upload is rejected with advice, or with the field that is wrong", async () => {
  const ref = { digest: `sha256:${"0".repeat(64)}`, sizeBytes: 1 };
  const send = await throughGateway("bash");
  await expect(throughApi("no-store")(ref)).rejects.toThrow(
    "has no artifact store, so it cannot accept an upload; set",
  );
  await expect(throughApi("missing")(ref)).rejects.toMatchObject({ code: 404 });
  await expect((await throughGateway("bash", "wrong"))(ref)).rejects.toMatchObject({ code: 401 });
  await expect(send({ ...ref, sizeBytes: maxUploadBytes + 1 })).rejects.toThrow(/^sizeBytes: .* is not valid/);
  await expect(send({ ...ref, digest: "../a" })).rejects.toThrow(/^digest: .* is not valid/);
  await expect(send({ ...ref, part: { offset: 1, data: "" } })).rejects.toThrow(/^part.offset: .* is not valid/);
  await expect(send({ ...ref, part: { offset: 0, data: "YQ==" } })).rejects.toMatchObject({ code: 400 });
});
