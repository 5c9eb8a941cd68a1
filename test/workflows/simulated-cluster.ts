import type { Batch } from "#api/kinds/batch.ts";
import { batches, workflowRuns } from "#api/resources.ts";
import { isIsolated } from "#controllers/pods.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { namespace, resourceOf } from "#test/simulation/cluster.ts";
import { createFaultFreeSimulation } from "#test/simulation/fault-free.ts";
import { simulatedObjects } from "#test/simulation/references.ts";
import { restoreRules } from "#test/simulation/rules/restores.ts";
import { storeIn } from "#test/simulation/workloads/pools.ts";
import { ExecutionLog } from "./executions.ts";
import { type AttemptOutcome, sourceFile } from "./facts.ts";
import type { ProgramOptions } from "./generator/program.ts";
import { play, type TestCluster } from "./play.ts";
import type { Scenario } from "./scenario.ts";
import { sourceUploader } from "./sources.ts";

export const simulatedOptions: ProgramOptions = {
  name: "flow",
  runtimes: ["bash"],
  sources: true,
  approvers: true,
  valueFrom: true,
  git: true,
  caches: true,
  replacesPods: true,
  continuations: true,
};

/** The typical time in which one simulated component reacts to another. */
export const simulatedLatencyMs = 30;

/**
 * Plays a scenario with the real controllers, scheduler and agent on a virtual clock. No job has to wait for capacity.
 */
export async function playSimulated(scenario: Scenario, printTrace = false): Promise<AttemptOutcome[]> {
  const runtime = {
    replicas: 1,
    capacity: { resources: { runs: 64 } },
    isolatedPods: { max: 64 },
    artifactStore: storeIn("artifacts"),
    secrets: [simulatedObjects.name],
    configMaps: [simulatedObjects.name],
    // Longer than any step.
    drain: { timeout: "1h" },
  };
  // No workspace expires before a Retry from the failed step.
  using simulation = await createFaultFreeSimulation(runtime, 10, undefined, 86_400);
  const { cluster } = simulation;
  await cluster.user.of(persistentVolumeClaims).create({
    metadata: { name: "artifacts", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });
  await simulation.elapse(1000);
  const log = new ExecutionLog();
  cluster.addRules(restoreRules(cluster, cluster.report), {
    start({ pod, request, script }) {
      const run = cluster.runOf(request.runUid);
      if (run === undefined || run.spec.mode?.task?.chunk) return;
      if (run.spec.mode?.task?.cache) return log.addBuiltIn(run);

      const read = (path: string) =>
        pod.files.readFile(path, 1024).then(
          (bytes) => Buffer.from(bytes).toString(),
          () => undefined,
        );
      const paths = [`${request.workingDir}/${sourceFile}`, `${request.platformEnv?.TMPDIR}/note`];
      void Promise.all(paths.map(read)).then(([code, note]) =>
        log.addScript(run, script.outputs.saw ?? "", { code, note }),
      );
    },
    change({ type, resource, object }) {
      if (type === "ADDED" && resource === resourceOf(batches)) log.addBatch(object as unknown as Batch);
    },
  });
  const testCluster: TestCluster = {
    client: cluster.user,
    namespace,
    // Longer than all attempts of the longest step.
    stuckAfterMs: 21 * 60_000,
    now: () => cluster.clock.now(),
    tick: () => simulation.elapse(50),
    workflowRuns: () => cluster.objects(workflowRuns),
    async replacePods() {
      for (const pod of simulation.pods()) if (!isIsolated(pod)) await cluster.user.of(pods).delete(pod.metadata);
    },
    takeExecutions: async () => log.take(),
    uploadSources: sourceUploader(simulation.node.storeOf("cluster", "artifacts")),
  };
  try {
    return await play(testCluster, simulatedOptions.name, scenario);
  } catch (error) {
    const [violation] = cluster.violations;
    if (violation === undefined) throw error;
    return [{ phase: `violates the rule "${violation.rule}"` }];
  } finally {
    if (printTrace) console.log(cluster.trace.lines.join("\n"));
  }
}
