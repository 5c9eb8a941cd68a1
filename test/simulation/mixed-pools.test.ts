/** Tests the time during a rollout in which the only ready Pods are older than their Runtime's spec. */
import { expect, test } from "vitest";
import { readResults } from "#add-ons/batches/agent/read-results.ts";
import { linesOf } from "#api/batches/children.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { batches, persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { timestamp } from "#util/time.ts";
import { namespace } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { storeIn } from "./workloads/pools.ts";

const podStartMs = 10_000;
const completions = 40;
const metadata = { name: "work", namespace };

/** Starts a Runtime, and the claims `a` and `b`. */
async function pool(spec: Partial<RuntimeSpec>) {
  const simulation = await createFaultFreeSimulation(spec, podStartMs);
  const { user } = simulation.cluster;
  for (const name of ["a", "b"]) {
    const claim = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } };
    await user.of(persistentVolumeClaims).create({ metadata: { name, namespace }, spec: claim });
  }

  await simulation.elapse(2 * podStartMs);
  const status = () => simulation.cluster.object(batches, metadata.name)?.status;
  return {
    ...simulation,
    status,
    kept: () => findCondition(status()?.conditions, "ResultsKept"),
    change: (next: object, metadata = {}) =>
      user.of(runtimes).patch({ name: "bash", namespace }, { metadata, spec: next }),
    map: () =>
      user.of(batches).create({
        metadata,
        spec: { runtime: "bash", args: ["sleep"], items: { inline: "1000\n".repeat(completions) } },
      }),
    async resultsIn(claim: string): Promise<readonly string[]> {
      const { uid } = (await user.of(batches).get(metadata)).metadata;
      const { attempt = 1, ledger } = status() ?? {};
      const request = { uid, attempt, ledger, completions, hasEnded: true, query: {} };
      return linesOf(
        (await readResults(simulation.node.storeOf("cluster", claim), request, { monotonic: () => 0 })).results,
      );
    },
  };
}

test.each([
  ["added", {}],
  ["changed", { artifactStore: storeIn("a") }],
])("a Batch waits for Pods with a store that was just %s, while other Runs continue", async (_, before) => {
  using mixed = await pool(before);
  await mixed.change({ artifactStore: storeIn("b") });
  await mixed.map();
  const run = await mixed.submit(10);
  await mixed.elapse(podStartMs - 1000);
  expect(mixed.status()).toMatchObject({
    succeeded: 0,
    message: expect.stringContaining("1 without the artifact store"),
  });
  expect(mixed.cluster.runOf(run.metadata.uid)?.status?.phase).toBe("Succeeded");
  await mixed.elapse(40_000);
  expect([mixed.status()?.phase, mixed.kept()?.status]).toEqual(["Succeeded", "True"]);
  expect(await mixed.resultsIn("b")).toHaveLength(completions);
});

const digest = `sha256:${"0".repeat(64)}`;
const location = { filesystem: { volumeClaimName: "a", path: "runs/u/artifacts/x" } };
const ref = { name: "x", driver: "Filesystem", type: "File", location, digest, sizeBytes: 1 } as const;
const mode = { task: { args: ["true"] } };

test.each<[string, Partial<RunSpec>]>([
  ["an upload", { mode, source: { upload: { digest, sizeBytes: 1 } } }],
  ["an input artifact", { mode, artifactInputs: [{ ref, path: "x" }] }],
  ["a session", { mode: { session: { pauseOnDrain: true } } }],
])("a Run with %s waits for a Pod with the store", async (_, spec) => {
  using mixed = await pool({});
  await mixed.change({ artifactStore: storeIn("a") });
  await mixed.cluster.user.of(runs).create({ metadata, spec: { runtime: "bash", ...spec } });
  await mixed.elapse(podStartMs - 1000);
  expect(mixed.cluster.object(runs, metadata.name)?.status?.message).toContain("1 without the artifact store");
});

test("a Pod that is too old gets no work, and the work waits for its replacement", async () => {
  using mixed = await pool({ artifactStore: storeIn("a") });
  const { user } = mixed.cluster;
  const old = mixed.pods()[0]?.metadata ?? expect.unreachable();
  await user.of(pods).patch(old, { metadata: { annotations: { [annotations.agentVersion]: "9" } } });
  await mixed.elapse(100);
  await mixed.map();
  const run = await mixed.submit(10);
  await mixed.elapse(10_000);
  expect(mixed.status()).toMatchObject({ succeeded: 0, message: expect.stringContaining("release before 0.6.0") });
  expect(mixed.cluster.runOf(run.metadata.uid)?.status?.phase).toBe("Pending");
  await user.of(pods).delete(old);
  await mixed.elapse(50_000);
  expect(mixed.cluster.runOf(run.metadata.uid)?.status?.phase).toBe("Succeeded");
  expect(await mixed.resultsIn("a")).toHaveLength(completions);
});

test("a Batch that has not started follows a correction of the store", async () => {
  using mixed = await pool({});
  await mixed.change({ artifactStore: storeIn("misspelled") });
  await mixed.map();
  await mixed.elapse(5000);
  await mixed.change({ artifactStore: storeIn("a") });
  await mixed.elapse(50_000);
  expect(await mixed.resultsIn("a")).toHaveLength(completions);
});

test("a store that is added while a Batch runs does not make its results count as kept", async () => {
  using mixed = await pool({});
  await mixed.map();
  await mixed.elapse(3000);
  await mixed.change({ artifactStore: storeIn("a") });
  await mixed.elapse(40_000);
  expect([mixed.status()?.phase, mixed.kept()?.reason]).toEqual(["Succeeded", "NoResultStore"]);
});

test.each([
  ["changed", storeIn("b")],
  ["removed", null],
])("a Batch fails if its store is %s, and can be retried when the store is back", async (_, artifactStore) => {
  using mixed = await pool({ artifactStore: storeIn("a") });
  await mixed.map();
  await mixed.elapse(3000);
  await mixed.change({ artifactStore });
  await mixed.elapse(30_000);
  expect(mixed.status()).toMatchObject({ phase: "Failed", reason: "ResultStoreChanged" });
  expect(mixed.kept()).toMatchObject({ status: "False", message: expect.stringContaining("in claim a") });
  await mixed.change({ artifactStore: storeIn("a") });
  await mixed.cluster.user.of(batches).patch(metadata, { spec: { attempts: 2 } });
  await mixed.elapse(50_000);
  expect([mixed.status()?.phase, mixed.kept()?.status]).toEqual(["Succeeded", "True"]);
  expect(await mixed.resultsIn("a")).toHaveLength(completions);
});

test.each([
  ["a new Pod with the store", { artifactStore: storeIn("a") }, false],
  ["a new Pod with the Secret", { secrets: ["token"] }, false],
  ["an old Pod if the rollout is stuck", { artifactStore: storeIn("misspelled") }, true],
])("a new workspace is bound to %s", async (_, change, isOld) => {
  using mixed = await pool({});
  const [old] = mixed.pods();
  await mixed.change(change);
  await mixed.elapse(100);
  await mixed.cluster.user.of(persistentWorkspaces).create({ metadata, spec: { runtime: "bash" } });
  await mixed.elapse(125_000);
  const { phase, boundPodUID } = mixed.cluster.object(persistentWorkspaces, metadata.name)?.status ?? {};
  expect([phase, boundPodUID === old?.metadata.uid]).toEqual(["Bound", isOld]);
});

test("the temporary Pod that reads the store is replaced when the store changes", async () => {
  using mixed = await pool({ replicas: 0, artifactStore: storeIn("misspelled") });
  await mixed.change({}, { annotations: { [annotations.readUntil]: timestamp(mixed.cluster.clock.now() + 600_000) } });
  await mixed.elapse(1000);
  await mixed.change({ artifactStore: storeIn("b") });
  await mixed.elapse(5000);
  const readers = mixed.pods().filter((pod) => pod.metadata.labels?.[labels.templateHash] === "reader");
  expect(readers.map(({ spec }) => spec.containers[0]?.args)).toEqual([expect.arrayContaining(["--artifact-claim=b"])]);
});
