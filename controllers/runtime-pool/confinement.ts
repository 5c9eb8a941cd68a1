/**
 * Reports on a Runtime which confinement is in force in its Pods. Nodes can have different kernels, so the weakest Pod
 * counts.
 */

import type { Runtime, RuntimeStatus } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { isDeleting } from "#api/meta.ts";
import { type ConfinementReport, confinementOf, landlockAbis } from "#api/runtimes/confinement.ts";
import { type ConditionState, removeCondition, setCondition } from "#api/status/conditions.ts";
import { hasPodEnded } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";
import type { Problem } from "./problem.ts";

export interface ObservedConfinement {
  /** Absent if confinement is disabled. */
  readonly condition?: Omit<ConditionState, "type">;
  /** Set if a Pod cannot become ready. */
  readonly problem?: Problem;
}

const modeOf = (pod: Pod) => pod.metadata.labels?.[labels.confinement];

/** @param pods the shared Pods */
export function observeConfinement(
  runtime: Runtime,
  pods: readonly Pod[],
  reportOf: (pod: Pod) => ConfinementReport | undefined,
): ObservedConfinement {
  const confinement = confinementOf(runtime.spec);
  if (confinement === "Disabled") return {};

  const activePods = pods.filter((pod) => !isDeleting(pod) && !hasPodEnded(pod));
  const reports = activePods.flatMap((pod) => {
    const report = reportOf(pod);
    return report ? [{ ...report, pod }] : [];
  });
  const [weakest] = reports.sort((a, b) => a.abi - b.abi || a.pod.metadata.name.localeCompare(b.pod.metadata.name));
  if (weakest?.abi === 0) {
    const { metadata, spec } = weakest.pod;
    const message = `Pod ${metadata.name} on node ${spec.nodeName} cannot confine Runs: ${weakest.problem}`;
    const problem = { reason: "LandlockUnavailable", message } as const;
    return { condition: { status: "False", ...problem }, ...(confinement === "Required" && { problem }) };
  }

  if (activePods.some((pod) => modeOf(pod) === undefined)) {
    const message = "some Pods were created before confinement was turned on, and have not been replaced yet";
    return { condition: { status: "False", reason: "ConfinementPending", message } };
  }

  if (weakest === undefined) {
    return { condition: { status: "Unknown", reason: "ConfinementPending", message: "no shared Pod has started yet" } };
  }

  return { condition: { status: "True", ...describeAbi(weakest.abi) } };
}

function describeAbi(abi: number): Pick<ConditionState, "reason" | "message"> {
  const protection = `Landlock ABI ${abi} protects the files and the environment of each Run`;
  if (abi >= landlockAbis.signals)
    return { reason: "Confined", message: `${protection}, and blocks signals between Runs` };

  const truncation = abi < landlockAbis.truncation ? " and truncate each other's files" : "";
  return { reason: "PartlyConfined", message: `${protection}, but Runs can signal each other${truncation}` };
}

export function withConfinement(status: RuntimeStatus, { condition }: ObservedConfinement, now: number): RuntimeStatus {
  const conditions = condition
    ? setCondition(status.conditions, { type: "Confined", ...condition }, now)
    : removeCondition(status.conditions, "Confined");
  return { ...status, conditions: [...conditions] };
}
