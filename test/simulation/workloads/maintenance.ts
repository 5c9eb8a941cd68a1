/** The events that make jobs move: deleted Pods, drained nodes and long gates. */
import { runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { sleep } from "#system/ports.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { Nodes } from "../nodes.ts";
import { poolNames, pools } from "./pools.ts";
import { SimulatedUser } from "./user.ts";

/** Turns on saving, and keeps deleting Pods with notice and draining their nodes. */
export async function useSaving(cluster: SimulatedCluster, nodes: Nodes): Promise<void> {
  const user = new SimulatedUser(cluster, "maintenance");
  const { random } = user;
  for (const name of poolNames.filter((name) => pools[name].store))
    await user.patch(runtimes, name, { spec: { saveWorkspaces: null } });

  /** Some drains are abandoned before they evict a Pod. */
  async function drain(node: string): Promise<void> {
    if (!(await nodes.cordon(node))) return;

    await sleep(cluster.clock, random.int(1000, 40_000));
    const evicted = random.chance(0.7) ? cluster.objects(pods).filter(({ spec }) => spec.nodeName === node) : [];
    for (const { metadata } of evicted) await user.delete(pods, metadata.name);
    await nodes.uncordon(node);
  }

  function disrupt(): void {
    if (!cluster.faults.active) return;

    const pod = user.any(pods, ({ metadata }) => metadata.deletionTimestamp === undefined);
    if (pod?.spec.nodeName !== undefined && random.chance(0.5)) void drain(pod.spec.nodeName);
    else if (pod !== undefined) void user.delete(pods, pod.metadata.name);

    cluster.clock.after(random.withMean(8000), disrupt);
  }

  disrupt();
}

const steps = [
  { id: "plan", run: "sim file plan.txt three changes" },
  { id: "approve", suspend: {} },
  { id: "apply", run: "sim lasts 1000" },
  { id: "unlock", if: "always()", run: "sim lasts 1000" },
];

/** Adds a job with a gate, and leaves all gates unanswered until their jobs have released their Pods. */
export async function leaveGatesWaiting(
  cluster: SimulatedCluster,
  runtime: string,
  elapse: (ms: number) => Promise<void>,
): Promise<void> {
  const user = new SimulatedUser(cluster, "long gates");
  const metadata = { name: "release" };
  await user.create(workflowRuns, { metadata, spec: { jobs: { deploy: { "runs-on": runtime, steps } } } });
  await elapse(12 * 60_000);
  const action = user.random.pick(["Resume", "Stop"]);
  await user.create(workflowActions, { metadata, spec: { workflowRef: metadata, action } });
}
