import { expect, test } from "vitest";
import { putSegment } from "#add-ons/batches/agent/batch-results.ts";
import { uploadPartBytes } from "#api/artifacts/upload-api.ts";
import { batches, functions, runs, workflowRuns } from "#api/resources.ts";
import { sweepArtifacts } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { receiveUpload, uploadTarget } from "#stores/uploads.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { sha256 } from "#util/hash.ts";
import { timestamp } from "#util/time.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

const hour = 3_600_000;
const namespace = "default";
const refOf = (text: string) => ({ digest: `sha256:${sha256(text)}`, sizeBytes: text.length });

test("an upload is kept while a Run or a revision of a Function refers to it, and for an hour after its last use", async () => {
  const fixture = new AgentFixture();
  const { client, clock, store } = fixture;
  const entryOf = (text: string) => uploadTarget(store, refOf(text).digest).runUid;
  async function leftAfterSweep(): Promise<Set<string>> {
    await sweepArtifacts({ client, clock, store, namespace, logger }, hour, new AbortController().signal);
    return new Set(await Array.fromAsync(store.list(), ({ runUid }) => runUid));
  }

  for (const text of ["run", "template", "revision", "reused", "unused"]) {
    await receiveUpload(store, { ...refOf(text), part: { offset: 0, data: btoa(text) } });
  }

  const part = { offset: 0, data: Buffer.alloc(uploadPartBytes).toString("base64") };
  await receiveUpload(store, { ...refOf("abandoned"), sizeBytes: 2 * uploadPartBytes, part });
  await fixture.createRun("run", { source: { upload: refOf("run") } });
  const spec = { runtime: "bash", source: { upload: refOf("template") }, mode: { function: { handler: "a.b" } } };
  const created = await client
    .of(functions)
    .create({ metadata: { name: "f", namespace }, spec: { template: { spec } } });
  const revision = { number: 1, hash: "h", name: "f-h", creationTime: timestamp(0), upload: refOf("revision").digest };
  await client.of(functions).update({ ...created, status: { phase: "Pending", revisions: [revision] } }, "status");
  clock.advance(2 * hour);
  await receiveUpload(store, refOf("reused"));
  expect(await leftAfterSweep()).toEqual(new Set(["run", "template", "revision", "reused"].map(entryOf)));

  await client.of(runs).delete({ name: "run", namespace });
  await client.of(functions).delete({ name: "f", namespace });
  clock.advance(2 * hour);
  expect(await leftAfterSweep()).toEqual(new Set());
});

test("a Batch keeps its code, items and results until it is deleted", async () => {
  const { client, clock, store } = new AgentFixture();
  const sweep = () => sweepArtifacts({ client, clock, store, namespace, logger }, 0, new AbortController().signal);
  for (const text of ["code", "items"])
    await receiveUpload(store, { ...refOf(text), part: { offset: 0, data: btoa(text) } });
  const { metadata } = await client.of(batches).create({
    metadata: { name: "b", namespace },
    spec: {
      runtime: "bash",
      completions: 1,
      source: { upload: refOf("code") },
      items: { upload: refOf("items") },
      handler: "a.b",
    },
  });
  await putSegment(store, metadata.uid, 0, { attempt: 1, succeeded: [], failed: [], lines: Buffer.from("\n") });
  expect(await sweep()).toBe(0);
  await client.of(batches).delete(metadata);
  expect(await sweep()).toBe(3);
});

test("a WorkflowRun keeps its original artifact inputs and a Retry's inputs until it is deleted", async () => {
  const { client, clock, store } = new AgentFixture();
  const sweep = () => sweepArtifacts({ client, clock, store, namespace, logger }, 0, new AbortController().signal);
  async function inputsWith(text: string) {
    await receiveUpload(store, { ...refOf(text), part: { offset: 0, data: btoa(text) } });
    const { stored } = await receiveUpload(store, refOf(text));
    return { data: { name: text, type: "File", ...refOf(text), ...stored }, other: "text" };
  }

  const spec = { workflowRef: { name: "w" }, inputs: await inputsWith("first") };
  const run = await client.of(workflowRuns).create({ metadata: { name: "w", namespace }, spec });
  await client
    .of(workflowRuns)
    .update({ ...run, status: { phase: "Pending", inputs: await inputsWith("second") } }, "status");
  expect(await sweep()).toBe(0);
  await client.of(workflowRuns).delete(run.metadata);
  expect(await sweep()).toBe(2);
});
