/** The events that make jobs move: deleted Pods, drained nodes and long gates. */
import { runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { sleep } from "#system/ports.ts";
import type { Nodes } from "../nodes.ts";
import type { World } from "../world.ts";
import { Person } from "./person.ts";
import { poolNames, pools } from "./pools.ts";

/** Turns on saving, and keeps deleting Pods with notice and draining their nodes. */
export async function useSaving(world: World, nodes: Nodes): Promise<void> {
  const person = new Person(world, "maintenance");
  const { dice } = person;
  for (const name of poolNames.filter((name) => pools[name].store))
    await person.patch(runtimes, name, { spec: { saveWorkspaces: true } });

  /** Some drains are abandoned before they evict a Pod. */
  async function drain(node: string): Promise<void> {
    if (!(await nodes.cordon(node))) return;
    await sleep(world.clock, dice.int(1000, 40_000));
    const evicted = dice.chance(0.7) ? world.objects(pods).filter(({ spec }) => spec.nodeName === node) : [];
    for (const { metadata } of evicted) await person.delete(pods, metadata.name);
    await nodes.uncordon(node);
  }

  function disrupt(): void {
    if (!world.faults.active) return;
    const pod = person.any(pods, ({ metadata }) => metadata.deletionTimestamp === undefined);
    if (pod?.spec.nodeName !== undefined && dice.chance(0.5)) void drain(pod.spec.nodeName);
    else if (pod !== undefined) void person.delete(pods, pod.metadata.name);
    world.clock.after(dice.withMean(8000), disrupt);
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
export async function neglectGates(
  world: World,
  runtime: string,
  elapse: (ms: number) => Promise<void>,
): Promise<void> {
  const person = new Person(world, "long gates");
  const metadata = { name: "release" };
  await person.create(workflowRuns, { metadata, spec: { jobs: { deploy: { "runs-on": runtime, steps } } } });
  await elapse(12 * 60_000);
  const action = person.dice.pick(["Resume", "Stop"]);
  await person.create(workflowActions, { metadata, spec: { workflowRef: metadata, action } });
}
