import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { apiVersion, labels } from "#api/labels.ts";
import type { NewMeta } from "#api/meta.ts";
import { finish } from "#util/work.ts";
import type { Lookups } from "../lookups.ts";

/** Test objects for this folder, based on job `build` of WorkflowRun `w` in namespace `n`. */

export const controller = "system:serviceaccount:kruntimes:kruntimes-controller";

export const owner: WorkflowRun = {
  metadata: { name: "w", namespace: "n", uid: "w-uid" },
  spec: { workflowRef: { name: "ci" } },
};

export interface Child {
  readonly ownerName?: string;
  readonly ownerUid?: string;
  readonly ownerKind?: string;
  readonly ownerApiVersion?: string;
  readonly isController?: boolean;
  readonly uidLabel?: string | undefined;
  readonly job?: string | undefined;
}

/** Builds a child's metadata as the workflow controller writes it, with the given overrides. */
export function childMeta(name: string, child: Child = {}): NewMeta {
  const { ownerUid = "w-uid" } = child;
  const uidLabel = "uidLabel" in child ? child.uidLabel : ownerUid;
  const job = "job" in child ? child.job : "build";
  return {
    name,
    namespace: "n",
    labels: {
      ...(uidLabel === undefined ? {} : { [labels.workflowRunUID]: uidLabel }),
      ...(job === undefined ? {} : { [labels.job]: job }),
    },
    ownerReferences: [
      {
        apiVersion: child.ownerApiVersion ?? apiVersion,
        kind: child.ownerKind ?? "WorkflowRun",
        name: child.ownerName ?? "w",
        uid: ownerUid,
        controller: child.isController ?? true,
      },
    ],
  };
}

export const run = (metadata: NewMeta, runtime = "bash"): Run => ({
  metadata: { uid: "uid", ...metadata },
  spec: { runtime, source: { inline: "true" }, workspace: { name: "shared" } },
});

export const workspace = (
  metadata: NewMeta,
  change: Partial<PersistentWorkspace> = {},
  runtime = "bash",
): PersistentWorkspace => ({
  ...change,
  metadata: { uid: "uid", ...metadata },
  spec: { runtime, mode: "RuntimePodLocal" },
});

const unexpected = (lookup: string) => async (): Promise<never> => {
  throw new Error(`nobody should ask for ${lookup}`);
};

/** Builds lookups that allow only the given methods. Cached lookups default to the stored objects. */
export const lookups = (overrides: Partial<Lookups>): Lookups => ({
  runtime: unexpected("a Runtime"),
  workspace: unexpected("a workspace"),
  workflowRun: unexpected("a WorkflowRun"),
  workflowRunWithJobs: unexpected("a WorkflowRun"),
  workflow: unexpected("a Workflow"),
  action: unexpected("an Action"),
  workflowPage: async () => ({ items: [], metadata: {} }),
  archivedRun: unexpected("an archived run"),
  snapshot: unexpected("a ControllerRevision"),
  recentRuntime: overrides.runtime ?? unexpected("a Runtime"),
  recentWorkspace: overrides.workspace ?? unexpected("a workspace"),
  recentWorkflowRun: overrides.workflowRun ?? unexpected("a WorkflowRun"),
  artifactLosses: async () => ({ losses: [], isComplete: true }),
  inSlices: async (work) => finish(work),
  mayStart: unexpected("a review"),
  run: unexpected("a Run"),
  function: async () => undefined,
  mayUse: unexpected("a review"),
  mayGet: unexpected("a review"),
  sessionSnapshot: unexpected("a SessionSnapshot"),
  ...overrides,
});
