/** New work cannot name an artifact that has expired or was deleted, although its data is still in the store. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { isArchived } from "#api/archive/state.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { batches, runs, runtimes, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRun, claim, defaultRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const write = 'echo data > "$KRUNTIME_ARTIFACTS_DIR/file"';
const at = (name: string) => ({ name, namespace });

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, defaultRuntime());
  const build = { "runs-on": "bash", steps: [{ run: write }] };
  const other = { "runs-on": "bash", steps: [{ run: "true" }] };
  await cluster.create(workflows, { metadata: at("produce"), spec: { jobs: { build, other } } });
  const use = { "runs-on": "bash", steps: [{ artifacts: [{ from: "inputs.data", path: "in" }], run: "grep data in" }] };
  const inputs = { data: { type: "artifact" as const } };
  await cluster.create(workflows, { metadata: at("consume"), spec: { inputs, jobs: { use } } });
});
afterAll(() => cluster.stop());

async function krt(line: string): Promise<void> {
  const { code, err } = await krtInProcess(cluster.cluster.kubeconfig, line.split(" "));
  expect(code, err).toBe(0);
}

async function artifactOfRun(name: string, runtime = "bash"): Promise<ArtifactRef> {
  await cluster.create(runs, bashRun(name, write, { runtime }));
  return (await cluster.finished(name)).status?.artifactRefs?.[0] ?? expect.unreachable();
}

async function artifactOfJob(name: string, more: object = {}): Promise<ArtifactRef> {
  await cluster.create(workflowRuns, { metadata: at(name), spec: { workflowRef: { name: "produce" }, ...more } });
  const { status } = await cluster.until(workflowRuns, name, isArchived);
  return status?.jobs?.build?.artifacts?.file ?? expect.unreachable(status?.message);
}

const consumeInRun = (name: string, ref: ArtifactRef) =>
  cluster.create(runs, bashRun(name, "grep data in", { artifactInputs: [{ ref, path: "in" }] }));

const consumeInWorkflow = (name: string, more: object) =>
  cluster.create(workflowRuns, { metadata: at(name), spec: { workflowRef: { name: "consume" }, ...more } });

test("a deleted artifact is rejected as the input of a Run, a Batch, a WorkflowRun and a Retry", async () => {
  const ref = await artifactOfRun("source");
  await consumeInWorkflow("before", { inputs: { data: ref } });
  await cluster.workflowFinished("before");
  await krt("artifact delete source");

  const artifactInputs = [{ ref, path: "in" }];
  const batch = { metadata: at("batch"), spec: { runtime: "bash", args: ["true"], completions: 1, artifactInputs } };
  const retry = { workflowRef: { name: "before" }, action: "Retry", retry: { inputs: { data: ref } } };
  const deleted = 'artifact "file" was deleted by a user';
  await expect(consumeInRun("run", ref)).rejects.toThrow(new RegExp(`spec.artifactInputs\\[0\\].ref: .*${deleted}`));
  await expect(cluster.create(batches, batch)).rejects.toThrow(deleted);
  await expect(consumeInWorkflow("after", { inputs: { data: ref } })).rejects.toThrow(deleted);
  await expect(cluster.create(workflowActions, { metadata: at("retry"), spec: retry })).rejects.toThrow(deleted);
});

test("a run that reuses an earlier run inherits its input, although the producer has deleted it", async () => {
  const ref = await artifactOfRun("inherited");
  await consumeInWorkflow("earlier", { inputs: { data: ref } });
  await cluster.workflowFinished("earlier");
  await krt("artifact delete inherited");

  await consumeInWorkflow("later", { reuse: { name: "earlier", rerun: ["use"] } });
  const { status } = await cluster.workflowFinished("later");
  expect(status?.phase, status?.message).toBe("Succeeded");
});

test("an expired artifact is rejected, even if the reference omits its retention", async () => {
  const { artifactStore = expect.unreachable() } = defaultRuntime().spec;
  const expiring = { artifactStore: { ...artifactStore, artifactRetention: "1s" } };
  await cluster.create(runtimes, defaultRuntime(expiring, "expiring"));
  const { retentionSeconds: _, ...ref } = await artifactOfRun("old", "expiring");

  let count = 0;
  await expect.poll(() => consumeInRun(`late-${count++}`, ref).catch(String)).toMatch('artifact "file" has expired');
});

test("an adopted artifact is accepted until every run that shares it has deleted it", async () => {
  const ref = await artifactOfJob("original");
  expect(await artifactOfJob("adopter", { reuse: { name: "original", rerun: ["other"] } })).toEqual(ref);

  await krt("artifact delete original");
  await consumeInRun("adopted", ref);
  expect((await cluster.finished("adopted")).status?.phase).toBe("Succeeded");

  await krt("artifact delete adopter");
  await expect(consumeInRun("unshared", ref)).rejects.toThrow("was deleted by a user");
});

test("the artifact of an archived run is accepted until it is deleted", async () => {
  const ref = await artifactOfJob("archived");
  await krt("workflow delete archived");
  const names = async () => (await cluster.client.of(runs).list()).items.map(({ metadata }) => metadata.name);
  await expect.poll(async () => (await names()).filter((name) => name.startsWith("archived"))).toEqual([]);

  await consumeInRun("from-archive", ref);
  expect((await cluster.finished("from-archive")).status?.phase).toBe("Succeeded");

  await krt("artifact delete archived");
  await expect(consumeInRun("too-late", ref)).rejects.toThrow("has expired or was deleted");
});
