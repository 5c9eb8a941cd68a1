import type { AnyMachineSnapshot } from "xstate";
import type { PersistentWorkspaceEvent, PersistentWorkspaceSnapshot } from "#machines/persistent-workspace/machine.ts";
import type { PodProblem } from "#machines/persistent-workspace/pod-problems.ts";
import { archiveOf, at, type Samples, type Walk } from "./samples.ts";

const message = "text for people";
const pod = { runtime: "bash", pod: "pod-a", podUID: "uid-a", path: "/workspace/persistent/ws" };

const podProblems: PodProblem[] = [
  { kind: "ContainerNotReady", forMs: 299_999, message },
  { kind: "ContainerNotReady", forMs: 300_000, message },
  { kind: "NotAllowedByRuntime", message: "not allowed" },
  ...[
    "Forbidden",
    "denied",
    "invalid",
    "timed out",
    "forbidden: exceeded quota",
    "forbidden: status unknown for quota",
    "Internal error: denied",
  ].map((response) => ({ kind: "ReplicaSetRejected", response, message }) as const),
  { kind: "PodRejected", response: "forbidden", hasOwnContainers: true, message },
  { kind: "PodRejected", response: "forbidden", hasOwnContainers: false, message },
  { kind: "PodRejected", response: "timed out", hasOwnContainers: true, message },
  { kind: "ContainerExited", exits: 1, message },
  { kind: "ContainerExited", exits: 2, message },
  ...[
    "ErrImagePull",
    "ImagePullBackOff",
    "InvalidImageName",
    "CreateContainerConfigError",
    "ContainerCreating",
  ].flatMap((reason) =>
    [59_999, 60_000].map((forMs) => ({ kind: "ContainerWaiting", reason, forMs, message }) as const),
  ),
];

export const persistentWorkspaceSamples: Samples<PersistentWorkspaceEvent> = {
  WAIT: [
    { type: "WAIT", reason: "NoReadyRuntimePods", message, now: at(1) },
    { type: "WAIT", reason: "RuntimeNotFound", message, now: at(2) },
  ],
  BIND: [
    { type: "BIND", ...pod, finalizer: false, now: at(10) },
    { type: "BIND", ...pod, finalizer: true, now: at(11) },
  ],
  POD_FAILED: [...podProblems.map((problem) => [problem]), podProblems].map((problems) => ({
    type: "POD_FAILED",
    problems,
    now: at(5),
  })),
  LOSE: [{ type: "LOSE", reason: "BoundPodDeleted", message, now: at(90) }],
  DELETED: [{ type: "DELETED", now: at(81) }],
  TTL_SEEN: [{}, { cleanupPolicy: "Retain" }, { activeRuns: 1 }, { hasElapsed: false }, { awaitsFirstRun: false }].map(
    (facts) => ({
      type: "TTL_SEEN",
      ttlSeconds: 60,
      cleanupPolicy: "DeleteAfterTTL",
      activeRuns: 0,
      hasElapsed: true,
      awaitsFirstRun: true,
      now: at(100),
      ...facts,
    }),
  ),
  EVICTION_REQUESTED: [{}, { isEvictable: false }, { activeRuns: 1 }].map((facts) => ({
    type: "EVICTION_REQUESTED",
    isEvictable: true,
    activeRuns: 0,
    message,
    now: at(95),
    ...facts,
  })),
  USE: [
    { type: "USE", activeRuns: 1, now: at(20) },
    { type: "USE", activeRuns: 2, now: at(21) },
  ],
  UNUSED: [
    { type: "UNUSED", lastUsedTime: "2025-07-06T12:00:30.000000Z", now: at(31) },
    // Earlier than the event above, so this is a late report of an old use.
    { type: "UNUSED", lastUsedTime: "2025-07-06T12:00:25.000000Z", now: at(32) },
  ],
  POD_READY: [{ type: "POD_READY", now: at(41) }],
  POD_NOT_READY: [
    { type: "POD_NOT_READY", reason: "PodNotReady", message, now: at(40) },
    { type: "POD_NOT_READY", reason: "ServiceCrashing", message, now: at(40) },
  ],
  SAVE_NEEDED: (
    [
      {},
      { isOfRunningJob: true },
      { activeRuns: 1 },
      { isBackingOff: true },
      { reason: "NodeDrain", isOfRunningJob: true, activeRuns: 1 },
      { reason: "PodDeletion", isBackingOff: true },
    ] as const
  ).map((facts) => ({
    type: "SAVE_NEEDED",
    reason: "Rollout",
    request: "save",
    isOfRunningJob: false,
    activeRuns: 0,
    isBackingOff: false,
    now: at(50),
    ...facts,
  })),
  SAVE_UNSUPPORTED: (["NodeDrain", "Rollout"] as const).flatMap((reason) =>
    [true, false].map(
      (isOfRunningJob) => ({ type: "SAVE_UNSUPPORTED", reason, isOfRunningJob, message, now: at(50) }) as const,
    ),
  ),
  SAVE_UNNEEDED: [true, false].map((isOfRunningJob) => ({ type: "SAVE_UNNEEDED", isOfRunningJob })),
  SAVED: [{ type: "SAVED", archive: archiveOf("save"), now: at(51) }],
  SAVE_FAILED: [{ type: "SAVE_FAILED", message, now: at(51) }],
  TRANSFER_DELAYED: [{ type: "TRANSFER_DELAYED", message, now: at(51) }],
  RESTORE_NEEDED: [{ type: "RESTORE_NEEDED", now: at(11) }],
  RESTORED: [false, true].map((isPodLeaving) => ({ type: "RESTORED", isPodLeaving, now: at(12) })),
  RESTORE_FAILED: [{ type: "RESTORE_FAILED", message, now: at(12) }],
  NOT_DELETED: [{ type: "NOT_DELETED" }],
  FINALIZER_LEFT: [{ type: "FINALIZER_LEFT" }],
};

export const persistentWorkspaceWalk: Walk = {
  samples: persistentWorkspaceSamples,
  minimumPaths: 55,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as PersistentWorkspaceSnapshot;
    const { boundPodUID, reason, activeRuns, lastUsedTime, conditions, save } = context.status;
    const ready = conditions?.find((condition) => condition.type === "PodReady")?.status;
    return [
      value,
      boundPodUID,
      reason,
      activeRuns,
      lastUsedTime,
      ready,
      save && [save.request, save.archive].map(Boolean),
      value === "Bound" && conditions?.some(({ type, status }) => type === "Restored" && status === "False"),
      // Only the guards of TRANSFER_DELAYED read the error, so a few statuses with an error are enough.
      activeRuns === undefined && conditions?.some(({ message }) => message.startsWith("retrying")),
    ];
  },
};
