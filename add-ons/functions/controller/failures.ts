/** Tracks the failures of each revision, which determine the back-off and the `Degraded` condition. */

import { loadLimitMessage, loadLimitMs, waitsForSlot } from "#api/functions/handover.ts";
import { replicaIndex } from "#api/functions/replicas.ts";
import type { FunctionRevision, FunctionStatus } from "#api/kinds/function.ts";
import type { Reason } from "#api/status/reasons.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import * as rollout from "#machines/function/status.ts";
import { clip } from "#machines/lib/text.ts";
import { exponentialDelay } from "#util/backoff.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { replicasOf } from "./observe.ts";
import { type ObservedState, readyReplicas } from "./observed-state.ts";
import type { Replica } from "./replicas.ts";

const firstBackoffMs = 1000;
const maxBackoffMs = 300_000;

/** A revision's failures are forgotten when it has worked for this long after the back-off. */
const stableMs = 60_000;

/** These reasons are unrelated to the revision, so the replica is replaced without a delay. */
const losses: ReadonlySet<string | undefined> = new Set<Reason>([
  "PodDeleted",
  "PodEvicted",
  "NodeLost",
  "RuntimeDeleted",
  "Cancelled",
]);

export const hasFailed = ({ run: { metadata, spec, status }, state }: Replica): boolean =>
  state === "finished" &&
  spec.termination === undefined &&
  metadata.deletionTimestamp === undefined &&
  !losses.has(status?.reason);

/** Returns the earliest time at which another replica of the revision may start. */
export const retryTime = ({ failure }: FunctionRevision): number =>
  failure === undefined
    ? 0
    : (parseTime(failure.time) ?? 0) + exponentialDelay(failure.count, firstBackoffMs, maxBackoffMs);

/** Whether a replica of the revision failed, and nothing shows that the revision works again. */
export const isFailing = (observed: ObservedState, revision: FunctionRevision): boolean =>
  rollout.isFailing(revision, replicasOf(observed, revision.hash));

/** Returns when the revision's failure is forgotten, or undefined if the revision has to load first. */
export function forgetTime(
  observed: ObservedState,
  status: FunctionStatus,
  revision: FunctionRevision,
): number | undefined {
  if (revision.failure === undefined) return undefined;

  const isIdle = observed.desired === 0 && revision.number === status.deployedRevision;
  return isIdle || !isFailing(observed, revision) ? retryTime(revision) + stableMs : undefined;
}

/** Returns the status with new failures recorded, and old failures removed. */
export function recordFailures(
  observed: ObservedState,
  status: FunctionStatus,
  { now, hasPassed }: ReconcileTime,
): FunctionStatus {
  if (status.revisions === undefined) return status;

  const revisions = status.revisions.map((revision) => {
    const { failure, ...rest } = revision;
    const newest = overdueReplica(observed, revision.hash, hasPassed) ?? newestFailure(observed, revision.hash);
    // Comparing indexes counts each failure once, without relying on the clocks of other nodes.
    if (newest !== undefined && (failure === undefined || replicaIndex(newest.run) > replicaIndex(failure.run))) {
      return { ...rest, failure: { ...newest, count: (failure?.count ?? 0) + 1, time: timestamp(now) } };
    }

    // The planner deletes the failed Run first. Otherwise it would be counted again.
    return newest === undefined && hasPassed(forgetTime(observed, status, revision)) ? rest : revision;
  });
  return { ...status, revisions };
}

type Failure = Pick<NonNullable<FunctionRevision["failure"]>, "run" | "reason" | "message">;

/** Loading has no time limit, but new code that hangs must not keep the slot that the working code is waiting for. */
function overdueReplica(
  observed: ObservedState,
  hash: string,
  hasPassed: ReconcileTime["hasPassed"],
): Failure | undefined {
  const isSlotNeeded = observed.replicas.some((replica) => replica.hash !== hash && waitsForSlot(replica.run));
  if (hash !== observed.hash || !isSlotNeeded || readyReplicas(observed).length > 0) return undefined;

  const { spec } = observed.owner.spec.template;
  const overdue = observed.replicas.findLast((replica) => {
    const startedAt = parseTime(replica.run.status?.startTime);
    const isLoading = replica.hash === hash && replica.state === "starting" && startedAt !== undefined;
    return isLoading && hasPassed(startedAt + loadLimitMs(spec));
  })?.run;
  if (overdue === undefined) return undefined;

  return { run: overdue.metadata.name, reason: "StartFailed" satisfies Reason, message: loadLimitMessage(spec) };
}

function newestFailure({ replicas, rejection }: ObservedState, hash: string): Failure | undefined {
  if (rejection?.hash === hash) {
    return { run: rejection.run, reason: "ReplicaRejected" satisfies Reason, message: clip(rejection.message) };
  }

  const run = replicas.findLast((replica) => replica.hash === hash && hasFailed(replica))?.run;
  if (run === undefined) return undefined;

  const { reason = "StartFailed", message = "the replica ended" } = run.status ?? {};
  return { run: run.metadata.name, reason, message };
}
