/**
 * Extends this machine's cluster to three nodes that enforce NetworkPolicies. Only the tests in
 * `test/extended/cluster/` may do that.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Pod } from "#kube/builtin.ts";
import { kubectl } from "./support.ts";

export const nodeNames = ["node1", "node2", "node3"] as const;
export type NodeName = (typeof nodeNames)[number];
/** The first node also runs the control plane, so it cannot fail. */
export type ExtraNode = Exclude<NodeName, "node1">;

/** Runs asynchronously, so that a test's load continues in the meantime. */
async function nodesScript(...args: readonly string[]): Promise<void> {
  const env = { ...process.env, KRUNTIMES_CLUSTER_IS_HELD: "yes" };
  await promisify(execFile)(join(import.meta.dirname, "nodes.sh"), args, { env });
}

/** Adds the extra nodes with the first node's images. It also reconnects and restarts nodes that have failed. */
export const joinNodes = () => nodesScript("join");

/** Restores the single node, and waits until the Deployments have moved back to it. */
export async function removeNodes(): Promise<void> {
  await nodesScript("leave");
  for (const namespace of ["kube-system", "kruntimes-test"]) {
    await kubectl(["rollout", "status", "deployment", "--namespace", namespace, "--timeout=3m"]);
  }
}

/** Disconnects a node from the others. Its Pods keep running. */
export const partitionNode = (node: ExtraNode) => nodesScript("partition", node);

/** Kills all processes of a node, as a power failure would. */
export const powerOffNode = (node: ExtraNode) => nodesScript("power-off", node);

/** Kills a container from its node, which also works if its program has PID 1. */
export function killContainer({ spec, status }: Pod, container: string): Promise<void> {
  const all = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const id: string = Reflect.get(all.find(({ name }) => name === container) ?? {}, "containerID");
  return nodesScript("kill", spec.nodeName ?? "", id.replace("containerd://", ""));
}

/** Drains a node as an administrator would, and then makes it schedulable again. */
export async function drainNode(node: NodeName, timeout = "4m"): Promise<void> {
  try {
    await kubectl(["drain", node, "--ignore-daemonsets", "--delete-emptydir-data", `--timeout=${timeout}`]);
  } finally {
    await kubectl(["uncordon", node]);
  }
}
