import { podContainers } from "#api/runtimes/pod-layout.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Pod } from "#kube/builtin.ts";

/** Returns the Pods with a running agent, regardless of their other containers. Ready Pods come first. */
export function agentsAmong(podList: readonly Pod[]): Pod[] {
  const isReady = ({ status }: Pod) => findCondition(status?.conditions, "Ready")?.status === "True";
  const hasAgent = ({ status }: Pod) =>
    [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].some(
      ({ name, state }) => name === podContainers.agent && state?.running !== undefined,
    );
  const activePods = podList.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return [...activePods.filter(isReady), ...activePods.filter((pod) => !isReady(pod) && hasAgent(pod))];
}
