import type { Run } from "#api/kinds/run.ts";
import { longestGracePeriod } from "#api/runs/grace-period.ts";
import { agentLostAfterMs, installMsOf, isInstalling, retryOf, timeoutOf } from "#api/runs/spec.ts";
import { describeEnd, hasPodEnded, isTainted, lostAfterDeletionMs } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";
import { isEvicted } from "#kube/pod-disruption.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { LostReason, runMachine } from "#machines/run/machine.ts";
import type { RunFields } from "#machines/run/status.ts";
import { parseTime } from "#util/time.ts";

export interface ObservedState {
  readonly run: Run;
  /** The Pod that currently has the assigned Pod's name. */
  readonly pod: Pod | undefined;
  readonly runtimeExists: boolean;
  /**
   * When this controller first observed the attempt running, in milliseconds since the epoch. `startTime` comes from
   * the agent's clock, and a wrong clock must not cause a Run to be unassigned.
   */
  readonly runningSince: number | undefined;
}

export const recoveryObservers: Observers<typeof runMachine, ObservedState & ReconcileTime> = {
  POD_LOST: (observed, status) => {
    const { run, runtimeExists, now } = observed;
    const lost = lostPod(observed, status) ?? silent(observed, status);
    if (lost === undefined) return undefined;

    // The Pod was deleted along with its Runtime.
    const reason = runtimeExists ? lost.reason : "RuntimeDeleted";
    return { reason, message: lost.message, retry: retryOf(run.spec), now };
  },
  RUNTIME_DELETED: ({ run, runtimeExists, now }) =>
    runtimeExists ? undefined : { message: `Runtime ${run.spec.runtime} was deleted`, now },
  CANCEL: ({ run: { spec }, now }) =>
    spec.termination && { message: spec.termination.message ?? "closed while it was paused", now },
  RESUME: ({ run, now }) => (run.spec.paused ? undefined : { generation: run.metadata.generation ?? 0, now }),
};

interface Lost {
  readonly reason: LostReason;
  readonly message: string;
}

/** A Pod that is merely not ready is not lost, because it may still be executing Runs. */
function lostPod({ pod, hasPassed }: ObservedState & ReconcileTime, status: RunFields): Lost | undefined {
  const name = status.assignedPod;
  if (pod === undefined) return { reason: "PodDeleted", message: `Pod ${name} was deleted` };
  if (pod.metadata.uid !== status.assignedPodUID) {
    return { reason: "PodDeleted", message: `Pod ${name} was replaced by another Pod with the same name` };
  }

  if (hasPodEnded(pod)) return { reason: endReason(pod), message: `Pod ${name} has ended: ${describeEnd(pod)}` };
  if (isTainted(pod)) return { reason: "NodeLost", message: `Pod ${name} was removed because its node is lost` };

  const deletion = parseTime(pod.metadata.deletionTimestamp);
  if (deletion !== undefined && hasPassed(deletion + lostAfterDeletionMs)) {
    return { reason: "NodeLost", message: `Pod ${name} is still terminating long after its grace period` };
  }

  return undefined;
}

const endReason = (pod: Pod): LostReason => (isEvicted(pod) ? "PodEvicted" : "PodDeleted");

function silent(observed: ObservedState & ReconcileTime, status: RunFields): Lost | undefined {
  if (!observed.hasPassed(silenceDeadline(observed, status))) return undefined;
  return {
    reason: "NodeLost",
    message: `the attempt is long past its timeout, and the kruntimes agent in Pod ${status.assignedPod} has not reported a result`,
  };
}

/** Returns when the agent must have reported a result or an endpoint. */
function silenceDeadline({ run, pod, runningSince }: ObservedState, status: RunFields): number | undefined {
  const timeout = timeoutOf(run.spec);
  if (status.endpoint !== undefined || runningSince === undefined || timeout === undefined) return undefined;
  if (isInstalling(run.status)) return undefined;
  return runningSince + installMsOf(run.status) + timeout + longestGracePeriod([pod]) + agentLostAfterMs;
}
