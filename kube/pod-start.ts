import { isPullFailure } from "#api/runtimes/pod-problem.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { ContainerStatus, Pod } from "./builtin.ts";

/** The waiting reasons of a starting container that do not indicate a problem. */
export const startingReasons: ReadonlySet<string | undefined> = new Set([
  undefined,
  "ContainerCreating",
  "PodInitializing",
]);

/** Returns Kubernetes' explanation of why a Pod cannot be scheduled or a container cannot run. */
export function startProblemOf({ status }: Pod): string | undefined {
  const { conditions, initContainerStatuses = [], containerStatuses = [] } = status ?? {};
  const placed = findCondition(conditions, "PodScheduled");
  if (placed?.status === "False") return `${placed.reason}: ${placed.message ?? "no message"}`;

  const waiting = [...initContainerStatuses, ...containerStatuses].find(
    ({ state }) => !startingReasons.has(state?.waiting?.reason),
  );
  return waiting && `container ${waiting.name}: ${whyWaiting(waiting)}`;
}

function whyWaiting({ image, state, lastState }: ContainerStatus): string {
  const { reason, message = "no message" } = state?.waiting ?? {};
  const ended = lastState?.terminated;
  const output = ended?.message === undefined ? "" : `; ${ended.message.trim()}`;

  // The kubelet's message only has the back-off time, which changes with every restart.
  if (ended !== undefined && (reason === "CrashLoopBackOff" || reason === "RunContainerError")) {
    const cause = ended.reason === undefined || ended.reason === "Error" ? "" : ` (${ended.reason})`;
    return `CrashLoopBackOff: exit code ${ended.exitCode}${cause}${output}`;
  }

  if (image === undefined || !isPullFailure(reason)) return `${reason}: ${message}${output}`;

  const response = message.replace(/^Back-off pulling image "[^"]*"(: (ErrImagePull: )?)?/, "");
  return `${reason}: cannot pull image "${image}"${response && `: ${response}`}`;
}
