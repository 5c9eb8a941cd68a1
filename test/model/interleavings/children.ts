import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { retryOf } from "#api/runs/spec.ts";
import { type ObservedState, workspaceObservers } from "#controllers/persistent-workspace/observe.ts";
import type { Pod } from "#kube/builtin.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle, step } from "#machines/lib/settle.ts";
import {
  persistentWorkspaceMachine,
  persistentWorkspaceStatus,
  restorePersistentWorkspace,
} from "#machines/persistent-workspace/machine.ts";
import { type RunEvent, restoreRun, runMachine, runStatus } from "#machines/run/machine.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { hash8 } from "#util/hash.ts";
import { timestamp } from "#util/time.ts";
import { memoize } from "./canonical.ts";
import { metadataOf, now } from "./objects.ts";
import { podStateOf } from "./saves.ts";

const readyPod = (name: string): Pod => ({
  metadata: { ...metadataOf(name), annotations: currentAgent },
  spec: { containers: [] },
  status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
});

const original = readyPod("pod");
const replacement = readyPod("replacement");
const departingPods: Partial<Record<string, Pod>> = {
  cordoned: {
    ...original,
    metadata: { ...original.metadata, annotations: { [annotations.cordonedAt]: timestamp(now) } },
  },
  terminating: { ...original, metadata: { ...original.metadata, deletionTimestamp: timestamp(now) } },
  deleted: replacement,
};

/** Reconciles a workspace. Returns undefined if its status stays the same. */
export function reconcileWorkspace(
  workspace: PersistentWorkspace,
  isPodLost: boolean,
): PersistentWorkspace | undefined {
  const pod = isPodLost ? replacement : (departingPods[podStateOf(workspace) ?? ""] ?? original);
  // The ID of a save contains the resourceVersion, which every report of the agent changes.
  const resourceVersion = hash8(workspace.metadata.annotations?.[annotations.transferReport] ?? "");
  const observed: ObservedState = {
    workspace: { ...workspace, metadata: { ...workspace.metadata, resourceVersion } },
    runtimeExists: true,
    candidates: [pod],
    areOutdated: false,
    nominatedPodUIDs: [pod.metadata.uid],
    podNamed: (name) => (name === pod.metadata.name ? pod : undefined),
    activeRuns: 0,
    lastCompletion: undefined,
    usageDue: 0,
    saving: {},
  };
  const { snapshot, changed } = settle({
    machine: persistentWorkspaceMachine,
    snapshot: restorePersistentWorkspace(workspace.status),
    observe: (current) =>
      nextEvent(persistentWorkspaceMachine, current, workspaceObservers, { ...observed, ...reconcileTime(now) }),
  });
  return changed ? { ...workspace, status: persistentWorkspaceStatus(snapshot) } : undefined;
}

/** Offers each event to the Run's statechart, and returns the results of the events that it accepts. */
function offer(run: Run, events: readonly RunEvent[]): Run[] {
  const cancel: RunEvent[] = run.spec.termination ? [{ type: "CANCEL", message: "cancelled", now }] : [];
  return [...events, ...cancel]
    .map((event) => step(runMachine, restoreRun(run.status), event))
    .flatMap(({ snapshot, changed }) => (changed ? [{ ...run, status: runStatus(snapshot) }] : []));
}

/** Returns what the scheduler and the agent can do next. They may not have seen a request to terminate yet. */
export const successorsWithPod = memoize((run: Run): Run[] =>
  offer(
    run,
    run.status?.phase === "Running"
      ? [
          { type: "SUCCEED", exitCode: 0, now },
          { type: "FAIL", reason: "ExitNonZero", message: "exit code 1", exitCode: 1, retry: retryOf(run.spec), now },
        ]
      : [
          { type: "ASSIGN", pod: original.metadata.name, podUID: original.metadata.uid, now },
          { type: "CLAIM", now },
        ],
  ),
);

/**
 * Returns what can happen next to a Run whose workspace has no Pod. Without an agent, only a pending Run can be
 * cancelled.
 */
export const successorsWithoutPod = memoize((run: Run): Run[] =>
  offer(run, [
    { type: "POD_LOST", reason: "PodDeleted", message: "the Pod was deleted", retry: retryOf(run.spec), now },
  ]).filter(({ status }) => status?.phase !== "Cancelled" || (run.status?.phase ?? "Pending") === "Pending"),
);
