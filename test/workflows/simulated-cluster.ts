import type { Batch } from "#api/kinds/batch.ts";
import { batches, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { calmWorld } from "#test/simulation/calm-world.ts";
import { storeIn } from "#test/simulation/workloads/pools.ts";
import { namespace, resourceOf } from "#test/simulation/world.ts";
import { ExecutionLog } from "./executions.ts";
import type { AttemptOutcome } from "./facts.ts";
import type { ProgramOptions } from "./generator/program.ts";
import { play, type TestCluster } from "./play.ts";
import type { Scenario } from "./scenario.ts";

export const simulatedOptions: ProgramOptions = { name: "flow", runtimes: ["bash"], approvers: true };

/** The typical time in which one simulated component reacts to another. */
export const simulatedLatencyMs = 30;

/** Plays a scenario with the real controllers, scheduler and agent on a virtual clock. No job has to wait for capacity. */
export async function playSimulated(scenario: Scenario, printTrace = false): Promise<AttemptOutcome[]> {
  const runtime = {
    replicas: 1,
    capacity: { resources: { runs: 64 } },
    isolatedPods: { max: 64 },
    artifactStore: storeIn("artifacts"),
  };
  using calm = await calmWorld(runtime, 10);
  const { world } = calm;
  await world.user.of(persistentVolumeClaims).create({
    metadata: { name: "artifacts", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });
  await calm.elapse(1000);
  const log = new ExecutionLog();
  world.addRules({
    start({ request, script }) {
      const run = world.runOf(request.runUid);
      if (run && !run.spec.mode?.task?.chunk) log.addScript(run, script.outputs.saw ?? "");
    },
    change({ type, resource, object }) {
      if (type === "ADDED" && resource === resourceOf(batches)) log.addBatch(object as unknown as Batch);
    },
  });
  const cluster: TestCluster = {
    client: world.user,
    namespace,
    // Longer than all attempts of the longest step.
    stuckAfterMs: 21 * 60_000,
    now: () => world.clock.now(),
    tick: () => calm.elapse(50),
    workflowRuns: () => world.objects(workflowRuns),
    takeExecutions: async () => log.take(),
  };
  try {
    return await play(cluster, simulatedOptions.name, scenario);
  } catch (error) {
    const [violation] = world.violations;
    if (violation === undefined) throw error;
    return [{ phase: `violates the rule "${violation.rule}"` }];
  } finally {
    if (printTrace) console.log(world.trace.lines.join("\n"));
  }
}
