import { expect, test, vi } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { sweepArtifacts } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { uploadArtifact } from "#sdk/artifacts/upload-artifact.ts";
import { asWorkflowSource } from "#sdk/source/upload.ts";
import { runUidOf } from "#stores/location.ts";
import { receiveUpload } from "#stores/uploads.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

const hour = 3_600_000;
const namespace = "default";
const metadata = { name: "w", namespace };
const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };

/** Returns a cluster without controllers, whose store has one old source. */
async function createFixture() {
  const { api, client, clock, store } = new AgentFixture();
  const local = {
    description: { name: "source", type: "Directory" },
    leftOut: [],
  } as const;
  const send = asWorkflowSource((request) => receiveUpload(store, request));
  const upload = (code = "code"): Promise<ArtifactRef> =>
    uploadArtifact({ ...local, content: Buffer.from(code) }, send);
  const artifact = await upload();
  const spec = { source: { artifact }, jobs };
  clock.advance(2 * hour);

  function sweep(beforeRequest?: (path: string) => Promise<unknown>): Promise<number> {
    const handle: typeof api.handle = async (request) => {
      await beforeRequest?.(request.path);
      return api.handle(request);
    };

    const observed = createClient(memoryTransport({ handle, watch: (request) => api.watch(request) }, clock));
    return sweepArtifacts({ client: observed, clock, store, namespace, logger }, hour, new AbortController().signal);
  }

  return {
    client,
    clock,
    store,
    artifact,
    spec,
    upload,
    sweep,
    deploy: () => client.of(workflows).create({ metadata, spec }),
    undeploy: () => client.of(workflows).delete(metadata),
    start: () => client.of(workflowRuns).create({ metadata, spec: { workflowRef: { name: "w" } } }),
    freeze: (run: WorkflowRun, workflow: Workflow | undefined, called: Workflow[] = []) =>
      client.of(controllerRevisions).create(buildTemplateSnapshot(run, workflow, { workflows: called, actions: [] })),
  };
}

test("a source is kept until its Workflow is deleted", async () => {
  const { deploy, undeploy, sweep } = await createFixture();
  await deploy();
  expect(await sweep()).toBe(0);
  await undeploy();
  expect(await sweep()).toBe(1);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "a source that passes to a run before request %i of a sweep is kept",
  async (at) => {
    const { deploy, undeploy, start, freeze, sweep } = await createFixture();
    const workflow = await deploy();
    let requests = 0;
    const removed = await sweep(async () => {
      if (++requests !== at) return;

      await freeze(await start(), workflow);
      await undeploy();
    });
    expect(removed).toBe(0);
  },
);

test("no source is deleted until a new run has its snapshot", async () => {
  const { start, freeze, sweep } = await createFixture();
  const run = await start();
  expect(await sweep()).toBe(0);
  await freeze(run, undefined);
  expect(await sweep()).toBe(1);
});

test("a run that cannot start keeps unused sources for only a day", async () => {
  const { clock, start, sweep } = await createFixture();
  await start();
  clock.advance(23 * hour);
  expect(await sweep()).toBe(0);
  clock.advance(2 * hour);
  expect(await sweep()).toBe(1);
});

test("runs that will never have a snapshot do not keep sources", async () => {
  const { client, sweep } = await createFixture();
  await client.of(workflowRuns).create({ metadata, spec: { jobs } });
  await client.of(workflowRuns).create({
    metadata: { name: "restored", namespace, labels: { [labels.restoreName]: "drill" } },
    spec: { workflowRef: { name: "w" } },
  });
  expect(await sweep()).toBe(1);
});

test("a snapshot keeps the source of a called Workflow", async () => {
  const { client, deploy, undeploy, start, freeze, sweep } = await createFixture();
  await freeze(await start(), undefined, [await deploy()]);
  await undeploy();
  expect(await sweep()).toBe(0);
  await client.of(workflowRuns).delete(metadata);
  expect(await sweep()).toBe(1);
});

test("a trial that never started keeps its source, and a malformed spec does not stop the sweep", async () => {
  const { client, spec, sweep } = await createFixture();
  const trial = { workflows: { w: spec, malformed: { source: { artifact: { location: 1 } } } } };
  const run = await client.of(workflowRuns).create({ metadata, spec: { workflowRef: { name: "w" }, trial } });
  await client.of(workflowRuns).update({ ...run, status: { phase: "Failed" } }, "status");
  expect(await sweep()).toBe(0);
  await client.of(workflowRuns).delete(metadata);
  expect(await sweep()).toBe(1);
});

test("a source that is uploaded again during a sweep is kept", async () => {
  const { upload, sweep } = await createFixture();
  expect(await sweep(() => upload())).toBe(0);
});

test("a source that is uploaded again while the sweep deletes another source is kept", async () => {
  const { artifact, clock, store, upload, sweep } = await createFixture();
  await upload("other");
  clock.advance(2 * hour);
  const list = store.list.bind(store);
  // S3 returns a page of entries at once.
  vi.spyOn(store, "list").mockImplementation(async function* (...args) {
    yield* await Array.fromAsync(list(...args));
  });
  vi.spyOn(store, "delete").mockImplementationOnce(async (entry) => {
    await store.delete(entry);
    await upload(entry === runUidOf(artifact) ? "other" : "code");
  });
  expect(await sweep()).toBe(1);
});

test("a source that the sweep deletes while an upload verifies it is sent again", async () => {
  const { artifact, store, sweep } = await createFixture();
  vi.spyOn(store, "put").mockImplementationOnce(async (...args) => {
    expect(await sweep()).toBe(1);
    return store.put(...args);
  });
  const { digest = "", sizeBytes = 0 } = artifact;
  expect(await receiveUpload(store, { digest, sizeBytes, purpose: "WorkflowSource" })).toEqual({ nextOffset: 0 });
});

test.each(["/workflows", "/controllerrevisions"])("nothing is deleted if %s cannot be read", async (failing) => {
  const { start, freeze, sweep } = await createFixture();
  await freeze(await start(), undefined);
  const failed = sweep(async (path) => {
    if (path.includes(failing)) throw new Error("unavailable");
  });
  await expect(failed).rejects.toThrow();
  expect(await sweep()).toBe(1);
});
