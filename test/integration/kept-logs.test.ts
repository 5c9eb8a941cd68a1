/** Tests the logs and artifacts that a Runtime's store, here a bucket, keeps after its Pods are deleted. */

import { readFile, stat, truncate, writeFile } from "node:fs/promises";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { logPath } from "#api/logs/api.ts";
import { runs, runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { secrets } from "#kube/builtin.ts";
import { nodeLayout } from "#local/node/layout.ts";
import { createArtifacts } from "#sdk/artifacts/artifacts.ts";
import { systemDownloadFiles as files } from "#sdk/artifacts/download-files.ts";
import { createLogs, fromStart, type LogItem, type RunLogOptions } from "#sdk/logs/logs.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { errorResponse } from "#test/support/s3/objects.ts";
import { ScriptedS3 } from "#test/support/s3/scripted-server.ts";
import { bucketSecret, bucketStore, keys } from "#test/support/s3/versitygw.ts";
import { bashRun, bashRuntime, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;
let s3: ScriptedS3;
beforeAll(async () => {
  [cluster, s3] = await Promise.all([TestCluster.start(), ScriptedS3.start()]);
  await cluster.create(secrets, bucketSecret(namespace));
  await cluster.create(secrets, { metadata: { name: "pw", namespace }, data: { pw: btoa("correct-horse") } });
  await cluster.create(runtimes, bashRuntime({ artifactStore: bucketStore(s3.endpoint), secrets: ["pw"] }));
});
afterAll(async () => {
  await cluster.stop();
  await s3[Symbol.asyncDispose]();
});

const runToEnd = async (...run: Parameters<typeof bashRun>) =>
  cluster.finished((await cluster.create(runs, bashRun(...run))).metadata.name);
const request = (name: string, options?: RunLogOptions) =>
  createLogs({ transport: cluster.transport, clock, random }).getLogs(namespace, name, options);
const summarize = (items: readonly LogItem[]) =>
  items.map(({ attempt, stream, message }) => `${attempt} ${stream} ${message}`);
const read = async (name: string, options?: RunLogOptions) =>
  summarize(await Array.fromAsync(await request(name, options).stream()));

test("after its Pod is deleted, a log can be read by tail, cursor, time and attempt, or is a 409 if not stored", async () => {
  const env = [{ name: "PW", valueFrom: { secretKeyRef: { name: "pw", key: "pw" } } }];
  const script = 'echo "$PW" >&2; seq 5; sleep 0.05; seq 6 9; [ $KRUNTIME_ATTEMPT = 2 ]';
  const { metadata, status } = await runToEnd("twice", script, {
    env,
    retryPolicy: { maxAttempts: 2, backoff: "1ms" },
  });
  const long = await runToEnd("long", "seq -f '%010000g' 500");
  await runToEnd("silent", "true");
  const all = await cluster.logOf("twice");
  const tail = await Array.fromAsync(await request("twice", { follow: true, tailLines: 3 }).stream());
  const queries: RunLogOptions[] = [
    {},
    { tailLines: 3 },
    { attempt: 1 },
    { sinceTime: all.at(-1)?.time },
    { follow: true, cursor: fromStart },
    ...[...all, ...tail].map(({ cursor }) => ({ cursor })),
  ];
  const readAll = async () => {
    const query = { follow: "true", tailLines: "450" };
    const found = [
      summarize(
        await Array.fromAsync(
          await cluster.transport.stream<LogItem>({ method: "GET", path: logPath(namespace, "long"), query }),
        ),
      ),
    ];
    for (const options of queries) found.push(await read("twice", options));
    return found;
  };

  const before = await readAll();
  expect(before.slice(0, 4).map(({ length }) => length)).toEqual([450, 20, 3, 10]);

  const key = `ci/runs/${metadata.uid}/logs/2.jsonl.gz`;
  await expect
    .poll(() => s3.objects.has(key) && s3.objects.has(`ci/runs/${long.metadata.uid}/logs/1.jsonl.gz`))
    .toBe(true);
  expect(gunzipSync(s3.objects.get(key) ?? "").toString()).toMatch(/^(?!.*correct-horse).*\*\*\*/s);
  await cluster.killPod(status?.assignedPod ?? "");
  await expect.poll(() => read("silent").catch(({ code }) => code)).toBe(409);
  expect(await readAll()).toEqual(before);
  const again = await cluster.logOf("twice");
  for (const [n, { cursor }] of again.entries())
    expect(await read("twice", { cursor })).toEqual(summarize(all.slice(n + 1)));
});

test("output that the node has rotated away is read from the store", async () => {
  const { status } = await runToEnd("rotated", "echo early");
  await cluster.logOf("rotated");
  await truncate(nodeLayout(cluster.directory).containerLog(status?.assignedPodUID ?? "", "runtimed"));
  expect(await read("rotated")).toEqual(["1 stdout early"]);
});

test.each(["bash", "no-store"])(
  "on Runtime %s, rotation removes nothing from a running or finished Run",
  async (runtime) => {
    if (runtime !== "bash") {
      const { artifactStore: _, ...spec } = bashRuntime().spec;
      await cluster.create(runtimes, { metadata: { name: runtime, namespace }, spec });
    }

    const name = `quiet-${runtime}`;
    const go = `${cluster.directory}/${name}`;
    await cluster.create(
      runs,
      bashRun(name, `echo early; until test -e ${go}; do sleep 0.05; done; echo late`, { runtime }),
    );
    await expect.poll(() => read(name)).toEqual(["1 stdout early"]);
    const { status } = await cluster.get(runs, name);
    await truncate(nodeLayout(cluster.directory).containerLog(status?.assignedPodUID ?? "", "runtimed"));
    expect(await read(name, { cursor: fromStart })).toEqual(["1 stdout early"]);
    const followed = await request(name, { follow: true, cursor: fromStart }).stream();
    await writeFile(go, "");
    const all = ["1 stdout early", "1 stdout late"];
    expect([summarize(await Array.fromAsync(followed)), await read(name)]).toEqual([all, all]);
  },
);

test("a Run succeeds only after its artifacts are stored, and reports bucket errors immediately", async () => {
  const script = "echo x > $KRUNTIME_ARTIFACTS_DIR/a";
  s3.fail("PutObject", errorResponse(500, "InternalError"), 4);
  const { status } = await runToEnd("patient", script);
  expect(s3.objects.get(status?.artifactRefs?.[0]?.location.s3?.key ?? "")?.toString()).toBe("x\n");
  s3.script = () => errorResponse(404, "NoSuchBucket");
  const artifactInputs = (status?.artifactRefs ?? []).map((ref) => ({ ref, path: "a" }));
  for (const run of [await runToEnd("storing", script), await runToEnd("taking", "true", { artifactInputs })]) {
    expect(run.status).toMatchObject({
      phase: "Failed",
      reason: "ArtifactStoreUnavailable",
      message: expect.stringContaining("does not exist; create it"),
    });
  }

  s3.script = () => undefined;
});

test("a file keeps its executable bit and its time, in the next Run and in a download from a Runtime without Pods", async () => {
  const producer = await runToEnd(
    "make",
    "cd $KRUNTIME_ARTIFACTS_DIR; echo 'echo made' > tool; chmod +x tool; touch -d @1500000000 tool",
  );
  const artifactInputs = (producer.status?.artifactRefs ?? []).map((ref) => ({ ref, path: "tool" }));
  await runToEnd("use", `./tool; stat -c %Y tool; env | grep -c ${keys.AWS_SECRET_ACCESS_KEY}`, { artifactInputs });
  expect((await cluster.logOf("use")).map(({ message }) => message)).toEqual(["made", "1500000000", "0"]);

  const change = (patch: object) => cluster.client.of(runtimes).patch({ namespace, name: "bash" }, patch);
  await change({ spec: { replicas: 0 } });
  await expect.poll(() => cluster.pods("bash")).toEqual([]);
  await cluster.create(runs, bashRun("waits", "true"));
  const artifacts = createArtifacts({ client: createClient(cluster.transport), clock, random, files });
  const path = `${cluster.directory}/tool`;
  for (const entry of artifacts.ofRun(producer)) await artifacts.download(entry, path);
  const { mode, mtimeMs } = await stat(path);
  expect([await readFile(path, "utf8"), mode & 0o100, mtimeMs]).toEqual(["echo made\n", 0o100, 1.5e12]);

  // The reader Pod accepts no Runs, and is deleted when it expires.
  await expect.poll(() => read("use")).toContain("1 stdout made");
  expect((await cluster.get(runs, "waits")).status?.assignmentEpoch).toBeUndefined();
  await change({ metadata: { annotations: { [annotations.readUntil]: new Date(Date.now() + 100).toISOString() } } });
  await expect.poll(() => cluster.pods("bash")).toEqual([]);
});
