/** Random situations of a workspace that has a Pod, or had one. */

import fc from "fast-check";
import { expect, test } from "vitest";
import type { PersistentWorkspaceStatus, WorkspaceSave } from "#api/kinds/persistent-workspace.ts";
import { annotations } from "#api/labels.ts";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import { saveSupportOf } from "#controllers/persistent-workspace/observe-save.ts";
import { makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import type { Pod } from "#kube/builtin.ts";
import { restorePersistentWorkspace } from "#machines/persistent-workspace/machine.ts";
import type { LoseReason } from "#machines/persistent-workspace/status.ts";
import { oneOf, rarely, type ValueOf } from "#test/support/for-all.ts";
import { archiveOf } from "../samples/samples.ts";
import {
  ago,
  binding,
  forAllSituations,
  now,
  owners,
  podOf,
  situationOf,
  workspaceOf,
} from "./persistent-workspace-objects.ts";

const disrupted = (reason: string, message?: string) => ({
  conditions: [{ type: "DisruptionTarget", status: "True" as const, reason, ...(message && { message }) }],
});
const draining = { [annotations.draining]: ago(0) };

/** The Pod that has the name of the bound Pod. */
const pods = {
  healthy: podOf(),
  draining: podOf({ annotations: draining }),
  cordoned: podOf({ annotations: { ...draining, [annotations.cordoned]: "true" } }),
  terminating: podOf({ deletionTimestamp: ago(29_999) }),
  stuck: podOf({ deletionTimestamp: ago(30_000) }),
  tainted: podOf({}, disrupted("DeletionByTaintManager")),
  ended: podOf({}, { phase: "Succeeded", conditions: [] }),
  evicted: podOf({}, { phase: "Failed", message: "low on memory", ...disrupted("TerminationByKubelet") }),
  evictedSilently: podOf({}, { phase: "Failed", reason: "Evicted" }),
  preempted: podOf({}, { phase: "Failed", ...disrupted("PreemptionByScheduler", "preempted by another Pod") }),
  drained: podOf({}, { phase: "Failed", ...disrupted("EvictionByEvictionAPI") }),
  replaced: podOf({ uid: "other" }),
  missing: undefined,
} satisfies Record<string, Pod | undefined>;

type PodState = keyof typeof pods;

const withAgent: readonly PodState[] = ["healthy", "draining", "cordoned", "terminating"];
const anyPod = oneOf(...withAgent, ...withAgent, ...(Object.keys(pods) as PodState[]));
const finder = (pod: Pod | undefined) => (name: string | undefined) => (name === "a" ? pod : undefined);

const request = "w-uid-1";
const saves = {
  none: undefined,
  requested: { reason: "Requested", request, time: ago(0) },
  finished: { reason: "Requested", request, archive: archiveOf(request), time: ago(0) },
  failed: { reason: "Requested", error: "full", failures: 1, time: ago(0) },
} satisfies Record<string, WorkspaceSave | undefined>;

/** Returns the spec and the status of a workspace whose files come from an archive, or are its own. */
function restoreOf(restore: "none" | "pending" | "finished") {
  const condition = { type: "Restored", status: "False", reason: "Restoring", message: "" } as const;
  return {
    spec: restore === "none" ? {} : { restoreFrom: { name: "old", archive: archiveOf("old") } },
    status: {
      ...(restore === "pending" && { conditions: [{ ...condition, lastTransitionTime: ago(0) }] }),
      ...(restore === "finished" && { restoreTime: ago(1000) }),
    },
  };
}

const transfers = fc.record({
  phase: oneOf("Bound", "Bound", "Lost"),
  pod: anyPod,
  restore: oneOf("none", "pending", "pending", "finished"),
  save: oneOf("none", "requested", "requested", "finished", "failed"),
  about: oneOf(request, request, "w-uid-restore", "w-uid-restore", "w-uid-0"),
  result: oneOf("none", "success", "success", "error", "retrying"),
});

test("persistent-workspace: the real observers show that only the report on the current transfer counts", () =>
  forAllSituations(transfers, 1000, ({ phase, pod, restore, about, result, ...transfer }) => {
    const save = restore === "pending" ? "none" : transfer.save;
    const report = {
      none: "{",
      success: JSON.stringify({ request: about, ...(about !== "w-uid-restore" && { archive: archiveOf(about) }) }),
      error: JSON.stringify({ request: about, error: "full" }),
      retrying: JSON.stringify({ retrying: about, error: "denied" }),
    }[result];
    const { spec, status } = restoreOf(restore);
    const workspace = workspaceOf({
      meta: { annotations: { [annotations.transferReport]: report } },
      spec,
      status: { phase, ...binding, ...status, ...(saves[save] && { save: saves[save] }) },
    });

    const ofSave = save === "requested" && about === request && result;
    const ofRestore = restore === "pending" && about === "w-uid-restore" && result;
    const hasAgent = withAgent.includes(pod);
    const saveError = ofSave === "error" ? "full" : !hasAgent && "the Pod ended before the save had finished";

    return situationOf(
      workspace,
      { podNamed: finder(pods[pod]) },
      {
        RESTORE_NEEDED: restore === "pending" && { now },
        RESTORED: ofRestore === "success" && { isPodLeaving: !hasAgent || pod === "terminating", now },
        RESTORE_FAILED: ofRestore === "error" && { message: "full", now },
        TRANSFER_DELAYED: [ofSave, ofRestore].includes("retrying") && { message: "denied", now },
        SAVED: ofSave === "success" && { archive: archiveOf(request), now },
        SAVE_FAILED: save === "requested" && saveError !== false && { message: saveError, now },
      },
    );
  }));

/** What the Pod and its Runtime support, with the problem that a save then has. */
const supports = {
  saves: undefined,
  replicaSetDeleted: undefined,
  runtimeDeleted: undefined,
  off: "spec.saveWorkspaces",
  otherStore: "current artifact store",
};

/** Stores as a Runtime specifies them, each with the flag of an agent that uses the same location. */
const stores = [
  { spec: { driver: "Filesystem", filesystem: { volumeClaimName: "a" } }, flag: "--artifact-claim=a" },
  { spec: { driver: "Filesystem", filesystem: { volumeClaimName: "b" } }, flag: "--artifact-claim=b" },
  { spec: { driver: "S3", s3: { bucket: "a", region: "eu" } }, flag: '--artifact-bucket={"bucket":"a"}' },
  { spec: { driver: "S3", s3: { bucket: "a", prefix: "/x/" } }, flag: '--artifact-bucket={"bucket":"a","prefix":"x"}' },
  {
    spec: { driver: "S3", s3: { bucket: "a", endpoint: "https://s3.example/" } },
    flag: '--artifact-bucket={"bucket":"a","endpoint":"https://s3.example"}',
  },
] as const;

function savingOf({ support, pod: state, stores: [current, other] }: ValueOf<typeof saveNeeds>) {
  if (support === "off") return undefined;

  const pod = pods[state];
  const runtime = support === "runtimeDeleted" ? undefined : { ...makeRuntime().spec, artifactStore: current.spec };
  const agent = { name: podContainers.agent, args: [(support === "otherStore" ? other : current).flag] };
  const template = { spec: { containers: [{ name: "runtime", image: "bash:4" }, agent] } };
  return saveSupportOf(runtime, pod, pod && support !== "replicaSetDeleted" ? template : undefined);
}

const saveNeeds = fc.record({
  pod: anyPod,
  support: oneOf("saves", "saves", "saves", ...(Object.keys(supports) as (keyof typeof supports)[])),
  stores: fc.tuple(oneOf(...stores), oneOf(...stores)).filter(([current, other]) => current !== other),
  owner: owners,
  hasTTL: rarely,
  hasFailed: fc.boolean(),
  isRequested: rarely,
  isDeleted: oneOf(false, false, false, false, false, true),
  isDedicated: oneOf(false, false, false, false, false, true),
  lacksDestination: fc.boolean(),
  restore: oneOf("none", "none", "none", "finished", "pending"),
  save: oneOf("none", "requested", "finished", "failed", "failed"),
  // The delay doubles from 15 seconds to at most 10 minutes.
  backoff: oneOf({ failures: 1, ms: 15_000 }, { failures: 3, ms: 60_000 }, { failures: 9, ms: 600_000 }),
  isBackoffOver: fc.boolean(),
  activeRuns: oneOf(0, 0, 2),
});

const budgetOf = ({ owner, hasTTL, hasFailed, support }: ValueOf<typeof saveNeeds>) =>
  owner === "job" && hasTTL && hasFailed && support !== "off" ? 1000 : undefined;

function reasonToSave(need: ValueOf<typeof saveNeeds>): WorkspaceSave["reason"] | undefined {
  const { pod, isRequested } = need;
  const hasFiles = !need.isDeleted && need.restore !== "pending" && withAgent.includes(pod);
  const isAutomatic = need.support !== "off" && !(need.owner === "job" && need.hasTTL && !need.hasFailed);
  if (!hasFiles || !(isRequested || isAutomatic)) return undefined;
  if (pod === "terminating") return "PodDeletion";
  if (pod === "cordoned" && !need.lacksDestination) return "NodeDrain";
  if (isRequested) return "Requested";
  return pod === "draining" ? "Rollout" : undefined;
}

test("persistent-workspace: the real observers show that a workspace is saved for the most urgent reason, if its files are complete and needed", () =>
  forAllSituations(saveNeeds, 2500, (need) => {
    const { pod, support, owner, hasTTL, isDeleted, isDedicated, backoff, isBackoffOver, activeRuns } = need;
    const { spec, status } = restoreOf(need.restore);
    const failed = { ...saves.failed, failures: backoff.failures, time: ago(backoff.ms - (isBackoffOver ? 0 : 1)) };
    const save = need.restore === "pending" ? undefined : { ...saves, failed }[need.save];
    const workspace = workspaceOf({
      owner,
      isDeleted,
      spec: {
        ...spec,
        save: need.isRequested,
        ...(hasTTL && { ttlSecondsAfterUnused: 60 }),
        ...(isDedicated && { mode: "DedicatedPod" }),
      },
      status: { phase: "Bound", ...binding, ...status, ...(save && { save }) },
    });
    const observed = {
      podNamed: finder(pods[pod]),
      saving: savingOf(need),
      failedJobBudget: budgetOf(need),
      lacksDestination: pod === "cordoned" ? need.lacksDestination : undefined,
      activeRuns,
    };

    const reason = reasonToSave(need);
    const problem = isDedicated && support !== "off" ? "isolated Pod" : supports[support];
    const isOfRunningJob = owner === "job" && !hasTTL;
    const isBackingOff = need.save === "failed" && !isBackoffOver;
    const image = support === "replicaSetDeleted" ? "bash:5" : "bash:4";
    const details = { image, ...(budgetOf(need) && { budgetBytes: budgetOf(need) }) };

    return situationOf(workspace, observed, {
      SAVE_NEEDED: reason !== undefined &&
        problem === undefined && {
          reason,
          request: "w-uid-7",
          ...details,
          isOfRunningJob,
          activeRuns,
          isBackingOff,
          now,
        },
      SAVE_UNSUPPORTED: reason !== undefined &&
        problem !== undefined && { reason, isOfRunningJob, message: expect.stringContaining(problem), now },
      SAVE_UNNEEDED: reason === undefined && save !== undefined && { isOfRunningJob },
    });
  }));

const losses: Partial<Record<PodState, readonly [LoseReason, string]>> = {
  terminating: ["BoundPodDeleting", "is being deleted"],
  stuck: ["BoundPodDeleting", "is being deleted"],
  ended: ["BoundPodFailed", "has ended"],
  evicted: ["BoundPodFailed", "has ended: low on memory"],
  evictedSilently: ["BoundPodFailed", "has ended: Evicted"],
  preempted: ["BoundPodFailed", "has ended: preempted by another Pod"],
  drained: ["BoundPodFailed", "has ended: phase Failed"],
  replaced: ["BoundPodReplaced", "was replaced by another Pod with the same name"],
  missing: ["BoundPodDeleted", "no longer exists"],
};

const podHealth = fc.record({
  pod: anyPod,
  isReady: rarely,
  services: fc.subarray(["db", "cache"]),
  containers: fc.uniqueArray(
    fc.record({ name: oneOf("db", "cache", "sidecar"), ready: rarely, restartCount: oneOf(0, 1, 2) }),
    { selector: ({ name }) => name, maxLength: 3 },
  ),
});

test("persistent-workspace: the real observers show that a Pod that is not ready keeps the files, and names a service that keeps exiting", () =>
  forAllSituations(podHealth, 400, ({ pod, isReady, services, containers }) => {
    const containerStatuses = containers.map(({ name, ...container }) => ({
      ...container,
      name: `service-${name}`,
      image: "redis",
      state: { terminated: { exitCode: 3 } },
    }));
    const readiness = { type: "Ready", status: isReady ? "True" : "False" } as const;
    const base = pods[pod];
    const conditions = [readiness, ...(base?.status?.conditions ?? [])];
    const found = base && { ...base, status: { ...base.status, conditions, containerStatuses } };
    const workspace = workspaceOf({
      spec: services.length > 0 ? { pod: { services: services.map((name) => ({ name, image: "redis" })) } } : {},
      status: { phase: "Bound", ...binding },
    });

    const loss = losses[pod];
    const crashing = found && containers.find((it) => services.includes(it.name) && !it.ready && it.restartCount > 0);
    const cause = crashing
      ? ({
          reason: "ServiceCrashing",
          message: `the service ${crashing.name} exited with code 3 after a restart`,
        } as const)
      : ({ reason: "PodNotReady", message: "Pod a is not ready; its files are still there" } as const);

    return situationOf(
      workspace,
      { podNamed: finder(found) },
      {
        LOSE: loss !== undefined && { reason: loss[0], message: `Pod a ${loss[1]}`, now },
        POD_READY: found !== undefined && isReady && { now },
        POD_NOT_READY: (found === undefined || !isReady) && { ...cause, now },
      },
    );
  }));

/** How long ago something happened, on both sides of the TTL and of the delays before a use is recorded. */
const ages = oneOf(undefined, undefined, 999, 1000, 29_999, 30_000, 59_999, 60_000, 90_000);

const uses = fc.record({
  phase: oneOf("Pending", "Bound", "Bound", "Bound", "Released", "Lost"),
  owner: owners,
  isLate: fc.boolean(),
  isDeleted: rarely,
  hasTTL: fc.boolean(),
  cleanupPolicy: oneOf(undefined, "DeleteAfterTTL", "Retain"),
  startMs: oneOf(59_999, 60_000, 90_000),
  isRestored: rarely,
  /** The statechart has bound the workspace in this reconcile, so the object has no status yet. */
  isUnstored: rarely,
  recordedMs: ages,
  completedMs: ages,
  recordedRuns: oneOf(undefined, 0, 1),
  activeRuns: oneOf(0, 0, 0, 1, 2),
  isUsageDue: fc.boolean(),
});

test("persistent-workspace: the real observers show that the TTL counts from the last use, which is recorded after a delay", () =>
  forAllSituations(uses, 2500, (use) => {
    const { phase, owner, isLate, isDeleted, hasTTL, cleanupPolicy, startMs, recordedRuns, activeRuns } = use;
    const { recordedMs = Number.POSITIVE_INFINITY, completedMs = Number.POSITIVE_INFINITY } = use;
    const hasPod = phase !== "Pending";
    const isJustBound = phase === "Bound" && use.isUnstored;
    const status: PersistentWorkspaceStatus = {
      phase,
      ...(hasPod && { ...binding, [use.isRestored ? "restoreTime" : "boundTime"]: ago(startMs) }),
      ...(use.recordedMs !== undefined && { lastUsedTime: ago(recordedMs) }),
      ...(recordedRuns !== undefined && { activeRuns: recordedRuns }),
    };
    const workspace = workspaceOf({
      owner,
      isDeleted,
      meta: hasPod ? {} : { creationTimestamp: ago(startMs) },
      spec: {
        ...(isLate && { bindingMode: "WaitForFirstRun" }),
        ...(hasTTL && { ttlSecondsAfterUnused: 60 }),
        ...(cleanupPolicy && { cleanupPolicy }),
      },
      status: isJustBound ? undefined : status,
    });
    const lastCompletion = use.completedMs === undefined ? undefined : now - completedMs;

    const unusedMs = Math.min(recordedMs, completedMs);
    const delayMs = owner === "job" && !hasTTL && phase === "Bound" ? 30_000 : 1000;
    const isUnrecorded = recordedRuns === 1 || completedMs < recordedMs;
    const ttl = {
      ttlSeconds: 60,
      cleanupPolicy: cleanupPolicy ?? "DeleteAfterTTL",
      activeRuns,
      hasElapsed: Math.min(unusedMs, startMs) >= 60_000,
      awaitsFirstRun: isLate && (!hasPod || isJustBound),
      now,
    };

    const situation = situationOf(
      workspace,
      { activeRuns, lastCompletion, usageDue: use.isUsageDue ? now : now + 1 },
      {
        TTL_SEEN: hasTTL && !isDeleted && ttl,
        USE: activeRuns > 0 && use.isUsageDue && { activeRuns, now },
        UNUSED: activeRuns === 0 &&
          isUnrecorded &&
          unusedMs >= delayMs && { lastUsedTime: ago(use.completedMs ?? 0), now },
      },
    );
    return { ...situation, snapshot: restorePersistentWorkspace(status) };
  }));
