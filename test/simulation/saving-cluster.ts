import { expect } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { sweepSavedWorkspaces } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { namespace } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { historyRules } from "./rules/history.ts";
import { restoreRules } from "./rules/restores.ts";
import type { SimArchive } from "./sim-archive.ts";
import { storeIn } from "./workloads/pools.ts";

export const minute = 60_000;
export const write = { name: "write", run: "sim file notes draft\nsim env COLOR green\nsim lasts 2000" };
export const read = { name: "read", if: "always()", run: 'sim output color "${COLOR}"' };
export const gate = { name: "gate", suspend: {} };

/** A cluster whose Runtime saves workspaces, with helpers for the job `build` of the run `ci`. */
export async function createSavingSimulation(
  spec: Partial<RuntimeSpec> = {},
  podStartMs = 10,
  archive?: SimArchive,
  workspaceTtlSeconds?: number,
) {
  const saving = { artifactStore: storeIn("artifacts"), ...spec };
  const simulation = await createFaultFreeSimulation(saving, podStartMs, archive, workspaceTtlSeconds);
  const { cluster } = simulation;
  const { user } = cluster;
  const started: string[] = [];
  cluster.addRules(historyRules(cluster, cluster.report), restoreRules(cluster, cluster.report), {
    start: ({ request }) => void started.push(cluster.runOf(request.runUid)?.metadata.labels?.[labels.step] ?? "task"),
  });
  await user.of(persistentVolumeClaims).create({
    metadata: { name: "artifacts", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });
  const job = () => cluster.object(workflowRuns, "ci")?.status?.jobs?.build;
  const store = simulation.node.storeOf("cluster", "artifacts").workspaces;
  async function until(holds: () => unknown, stepMs = 100): Promise<void> {
    for (let round = 0; round < 2000 && !holds(); round++) await simulation.elapse(stepMs);
    expect(holds(), JSON.stringify([job(), cluster.objects(persistentWorkspaces)])).toBeTruthy();
  }

  return {
    ...simulation,
    started,
    job,
    until,
    store,
    workspace: () => cluster.objects(persistentWorkspaces)[0],
    async start(steps: NonNullable<JobSpec["steps"]>, more: Partial<JobSpec> = {}) {
      await user.of(workflowRuns).create({
        metadata: { name: "ci", namespace },
        spec: { jobs: { build: { "runs-on": "bash", steps, ...more } } },
      });
      await until(() => started.length > 0);
    },
    act: (action: string, more: object = {}) =>
      user.of(workflowActions).create({
        metadata: { generateName: "a-", namespace },
        spec: { workflowRef: { name: "ci" }, action, ...more },
      }),
    change: (change: object) => user.of(runtimes).patch({ name: "bash", namespace }, { spec: change }),
    deletePods: (options = {}) =>
      Promise.all(simulation.pods().map(({ metadata }) => user.of(pods).delete(metadata, options))),
    condition: (type: string) => findCondition(cluster.object(runtimes, "bash")?.status?.conditions, type),
    sweep: () =>
      sweepSavedWorkspaces({ client: user, clock: cluster.clock, namespace }, store, 0, new AbortController().signal),
    async ended() {
      await until(() => job()?.completionTime, 2000);
      return job();
    },
    async expectToContinue(phase = "Succeeded") {
      expect(await this.ended()).toMatchObject({ phase, attempt: 1 });
      expect([started, job()?.steps?.at(-1)?.outputs]).toEqual([["write", "read"], { color: "green" }]);
    },
  };
}
