/** Derives the counts, the conditions and the bounded history in a Function's status. */

import { waitsForSlot } from "#api/functions/handover.ts";
import { replicaIndex, replicaSelector, scalingOf } from "#api/functions/replicas.ts";
import type { FunctionRevision, FunctionStatus } from "#api/kinds/function.ts";
import type { Condition } from "#api/meta.ts";
import { type ConditionState, setCondition } from "#api/status/conditions.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import type { Reason } from "#api/status/reasons.ts";
import { clip } from "#machines/lib/text.ts";
import { isFailing } from "./failures.ts";
import {
  deployedRevision,
  latestRevision,
  type ObservedState,
  readyReplicas,
  wantedReplicas,
} from "./observed-state.ts";

const defaultHistoryLimit = 5;

type Verdict = Pick<ConditionState, "status" | "reason" | "message">;
const conditionTrue = (reason: Reason, message: string): Verdict => ({
  status: "True",
  reason,
  message: clip(message),
});
const conditionFalse = (reason: Reason, message: string): Verdict => ({
  status: "False",
  reason,
  message: clip(message),
});

export function report(observed: ObservedState, status: FunctionStatus, now: number): FunctionStatus {
  const { owner, replicas, rejection } = observed;
  const { generation: observedGeneration = 0, name } = owner.metadata;
  const verdicts = {
    Ready: ready(observed, status),
    Available: available(observed, status),
    Degraded: degraded(observed, status),
  };
  const conditions = Object.entries(verdicts).reduce<readonly Condition[]>(
    (list, [type, verdict]) => setCondition(list, { type, ...verdict, observedGeneration }, now),
    status.conditions ?? [],
  );
  const { reason: _reason, message: _message, ...rest } = status;
  const { reason, message } = verdicts.Ready;
  const indexes = [...replicas.map(({ index }) => index), replicaIndex(rejection?.run ?? "")];
  const reported: FunctionStatus = {
    ...rest,
    ...(reason !== "Deployed" && { reason, message }),
    observedGeneration,
    revisions: keptRevisions(status, owner.spec.revisionHistoryLimit ?? defaultHistoryLimit),
    replicas: replicas.filter(({ state }) => state === "starting" || state === "ready").length,
    readyReplicas: readyReplicas(observed).length,
    updatedReplicas: readyReplicas(observed, observed.hash).length,
    desiredReplicas: observed.desired,
    selector: replicaSelector(name),
    createdReplicas: Math.max(status.createdReplicas ?? 0, ...indexes),
    conditions: [...conditions],
  };
  return withKstatus("Function", reported, now);
}

/**
 * The latest and the deployed revision are always kept, because replicas are created from them. A revision that was
 * never deployed is dropped first, so that failed deployments do not remove the targets of a rollback.
 */
function keptRevisions({ revisions = [], deployedRevision }: FunctionStatus, limit: number): FunctionRevision[] {
  const old = revisions.slice(0, -1).filter(({ number }) => number !== deployedRevision);
  const dropped = old
    .toSorted((a, b) => Number(a.deployed === true) - Number(b.deployed === true))
    .slice(0, Math.max(0, old.length - limit));
  return revisions.filter((revision) => !dropped.includes(revision));
}

function ready(observed: ObservedState, status: FunctionStatus): Verdict {
  const latest = latestRevision(status);
  if (latest === undefined || status.phase === "Terminating") {
    return conditionFalse(
      "DrainingReplicas",
      "the Function is being deleted, and its replicas are finishing their calls",
    );
  }

  if (status.phase === "Failed") {
    const deployed = deployedRevision(status);
    const deployedNote =
      deployed === undefined || deployed === latest ? "" : `; revision ${deployed.number} stays deployed`;
    return conditionFalse(
      "RevisionFailed",
      `revision ${latest.number} failed to load${deployedNote}: ${causeOf(latest)}`,
    );
  }

  const { minReplicas, maxReplicas } = scalingOf(observed.owner.spec);
  if (maxReplicas === 0 && readyReplicas(observed).length === 0)
    return conditionTrue("ScaledToZero", "spec.replicas is 0");
  if (observed.desired > 0 && isFailing(observed, latest)) return conditionFalse("ReplicasFailing", causeOf(latest));

  const count = readyReplicas(observed, latest.hash).length;
  // Replicas that autoscaling adds do not affect readiness.
  if (status.phase === "Deployed" && count >= minReplicas) {
    return conditionTrue("Deployed", `revision ${latest.number} is deployed`);
  }

  const progress = `${count} of ${wantedReplicas(observed, status)} replicas of revision ${latest.number} are ready`;
  const waiting = whyUnscheduled(observed);
  if (waiting !== undefined)
    return conditionFalse("ReplicasUnschedulable", `${progress}; ${waiting}${slotAdvice(observed, status)}`);
  return conditionFalse(status.phase === "Deployed" ? "ReplicasStarting" : "RollingOut", progress);
}

/** Explains what the user can do if the last working replica has not given its slot to a new revision. */
function slotAdvice(observed: ObservedState, status: FunctionStatus): string {
  const [serving, ...others] = readyReplicas(observed);
  const revision = status.revisions?.find(({ hash }) => hash === serving?.hash && hash !== observed.hash);
  const isBlocked = observed.replicas.some((replica) => replica.hash === observed.hash && waitsForSlot(replica.run));
  if (revision === undefined || others.length > 0 || !isBlocked) return "";

  const { runtime } = observed.owner.spec.template.spec;
  const next = observed.isRuntimeGrowing
    ? `Runtime ${runtime} is adding a Pod`
    : `To free a slot, end another Run, add capacity to Runtime ${runtime}, or scale the Function to 0 and up again, which interrupts its calls`;
  return `; revision ${revision.number} keeps serving while revision ${status.revision} waits. ${next}`;
}

function available(observed: ObservedState, status: FunctionStatus): Verdict {
  if (readyReplicas(observed).length > 0) return conditionTrue("Serving", "at least one replica accepts calls");

  const { minReplicas, maxReplicas } = scalingOf(observed.owner.spec);
  if (maxReplicas === 0) return conditionFalse("ScaledToZero", "spec.replicas is 0");

  const deployed = deployedRevision(status);
  const canWake = minReplicas === 0 && status.phase !== "Terminating" && deployed !== undefined;
  if (canWake && !isFailing(observed, deployed) && whyUnscheduled(observed) === undefined) {
    return conditionTrue("ScaledToZero", "the Function is idle, and a call starts a replica");
  }

  const problem = degraded(observed, status);
  return problem.status === "True"
    ? conditionFalse(problem.reason, problem.message)
    : conditionFalse("ReplicasStarting", "no replica is ready");
}

function degraded(observed: ObservedState, status: FunctionStatus): Verdict {
  const failing = [latestRevision(status), deployedRevision(status)].find((each) => each && isFailing(observed, each));
  if (failing !== undefined) return conditionTrue("ReplicasFailing", `revision ${failing.number}: ${causeOf(failing)}`);

  const waiting = whyUnscheduled(observed);
  return waiting === undefined
    ? conditionFalse("NoFailures", "no replica is failing")
    : conditionTrue("ReplicasUnschedulable", waiting);
}

function causeOf({ failure }: FunctionRevision): string {
  if (failure === undefined) return "the cause is unknown";

  const repeats = failure.count > 1 ? `, ${failure.count} failures in a row` : "";
  return `${failure.message} (${failure.reason} in Run ${failure.run}${repeats})`;
}

function whyUnscheduled({ replicas }: ObservedState): string | undefined {
  const run = replicas.find(
    ({ state, run }) => state === "starting" && run.status?.phase === "Pending" && run.status.reason !== undefined,
  )?.run;
  return run && `Run ${run.metadata.name} is waiting for a Pod (${run.status?.reason}): ${run.status?.message}`;
}
