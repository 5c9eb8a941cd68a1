/** Builds the objects of the random situations of a workspace. */

import type {
  PersistentWorkspace,
  PersistentWorkspaceSpec,
  PersistentWorkspaceStatus,
} from "#api/kinds/persistent-workspace.ts";
import { apiVersion } from "#api/labels.ts";
import type { ObjectMeta } from "#api/meta.ts";
import { type ObservedState, workspaceObservers } from "#controllers/persistent-workspace/observe.ts";
import type { Pod } from "#kube/builtin.ts";
import { persistentWorkspaceMachine, restorePersistentWorkspace } from "#machines/persistent-workspace/machine.ts";
import { oneOf } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { type RandomSituation, type Reports, randomSituations } from "./random-situations.ts";

type Machine = typeof persistentWorkspaceMachine;

export const forAllSituations = randomSituations<Machine, ObservedState>(
  persistentWorkspaceMachine,
  workspaceObservers,
);

export const now = Date.parse("2026-01-01T00:00:00Z");
export const ago = (ms: number): string => timestamp(now - ms);

export function podOf(meta: Partial<ObjectMeta> = {}, status: Pod["status"] = {}): Pod {
  return {
    metadata: { name: "a", uid: "a-uid", ...meta },
    spec: { containers: [{ name: "runtime", image: "bash:5" }] },
    status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }], ...status },
  };
}

export const binding = { boundPod: "a", boundPodUID: "a-uid", boundTime: ago(3_600_000) };

const reference = (kind: string, controller: boolean) => ({ apiVersion, kind, name: "x", uid: kind, controller });

/** Only a WorkflowRun that is the controller makes a workspace the workspace of a job. */
const ownerReferences = {
  nobody: undefined,
  others: [reference("WorkflowRun", false), reference("Application", false)],
  job: [reference("Application", false), reference("WorkflowRun", true)],
};

export const owners = oneOf("nobody", "others", "job", "job");

interface WorkspaceParts {
  readonly owner?: keyof typeof ownerReferences;
  readonly isDeleted?: boolean;
  readonly meta?: Partial<ObjectMeta>;
  readonly spec?: Partial<PersistentWorkspaceSpec>;
  readonly status?: PersistentWorkspaceStatus | undefined;
}

export function workspaceOf({ owner = "nobody", isDeleted, meta, spec, status }: WorkspaceParts): PersistentWorkspace {
  const references = ownerReferences[owner];
  return {
    metadata: {
      name: "w",
      uid: "w-uid",
      resourceVersion: "7",
      creationTimestamp: ago(7_200_000),
      ...(references && { ownerReferences: references }),
      ...(isDeleted && { deletionTimestamp: ago(0) }),
      ...meta,
    },
    spec: { runtime: "bash", ...spec },
    ...(status && { status }),
  };
}

export function situationOf(
  workspace: PersistentWorkspace,
  others: Partial<ObservedState>,
  reports: Reports<Machine>,
): RandomSituation<Machine, ObservedState> {
  const observed = {
    workspace,
    runtimeExists: true,
    candidates: [],
    areOutdated: false,
    nominatedPodUIDs: [],
    podNamed: () => undefined,
    activeRuns: 0,
    lastCompletion: undefined,
    usageDue: now,
    ...others,
  };
  return { snapshot: restorePersistentWorkspace(workspace.status), observed, now, reports };
}
