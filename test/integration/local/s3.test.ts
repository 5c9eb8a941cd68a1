/** Tests the S3 store against a third-party server. */
import { CreateMultipartUploadCommand, ListMultipartUploadsCommand } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { secrets } from "#kube/builtin.ts";
import { connect } from "#sdk/index.ts";
import { createS3Client } from "#stores/s3/client.ts";
import { createS3Store } from "#stores/s3/store.ts";
import { storeContract } from "#stores/testing/contract.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock as clock } from "#system/adapters.ts";
import { bashRuntime, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { bucketSubject } from "#test/support/s3/subject.ts";
import {
  bucket,
  bucketSecret,
  bucketStore,
  keys,
  secretOf,
  startVersitygw,
  type Versitygw,
} from "#test/support/s3/versitygw.ts";

let server: Versitygw;
// The server has to be built on the first run.
beforeAll(async () => {
  server = await startVersitygw();
}, 1_800_000);
afterAll(() => server[Symbol.asyncDispose]());

storeContract("versitygw", async () => bucketSubject(server.endpoint));

const options = (name = bucket, values = keys) => ({
  spec: { bucket: name, endpoint: server.endpoint },
  owner: { clusterUid: "c", namespace },
  clock,
  secret: secretOf(values),
});
const put = (...args: Parameters<typeof options>) =>
  createS3Store(options(...args)).put({ runUid: "u", name: "a" }, stream("x"), { maxBytes: 1 });

test("the server's errors are understood", async () => {
  await expect(put("missing")).rejects.toThrow("bucket missing does not exist");
  await expect(put(bucket, { ...keys, AWS_SECRET_ACCESS_KEY: "wrong" })).rejects.toThrow(
    "does not recognize the credentials",
  );
});

test("the earlier tests leave no open upload, and an agent's abandoned upload is swept", async () => {
  const client = createS3Client(options());
  const open = async () => (await client.send(new ListMultipartUploadsCommand({ Bucket: bucket }))).Uploads ?? [];
  await put();
  await client.send(new CreateMultipartUploadCommand({ Bucket: bucket, Key: "runs/u/artifacts/b" }));
  expect(await open()).toHaveLength(1);
  await createS3Store(options()).abandonUploads?.(Number.MAX_SAFE_INTEGER);
  expect(await open()).toEqual([]);
});

test("the data-sharing example runs over S3", async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.create(secrets, bucketSecret(namespace));
  await cluster.create(runtimes, bashRuntime({ replicas: 2, artifactStore: bucketStore(server.endpoint) }));
  await cluster.apply("examples/data-sharing/workflow.yaml");
  await cluster.create(workflowRuns, {
    metadata: { name: "demo", namespace },
    spec: { workflowRef: { name: "ci-data-sharing-demo" } },
  });
  expect((await cluster.workflowFinished("demo")).status).toMatchObject({
    phase: "Succeeded",
    jobs: { build: { artifacts: { "dist.tgz": { driver: "S3", location: { s3: { bucket } } } } } },
  });
});

test("a snapshot and a paused session keep their files in S3", async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.create(secrets, bucketSecret(namespace));
  await cluster.create(runtimes, bashRuntime({ replicas: 2, artifactStore: bucketStore(server.endpoint) }));
  await using client = await connect({ kubeconfig: `${cluster.directory}/kubeconfig` });
  const session = await client.openSession({ runtime: "bash" });
  // The file is large enough for a multipart upload.
  const { stdout: sum } = await session.exec("head -c 20000000 /dev/urandom > data && cksum data");
  const snapshot = await session.snapshot();
  await session.pause();

  await using copy = await client.openSession({ runtime: "bash", snapshot: snapshot.name });
  await using resumed = await client.resumeSession(session.name);
  expect(sum).toContain("20000000 data");
  for (const each of [copy, resumed]) expect((await each.exec("cksum data")).stdout).toBe(sum);
});
