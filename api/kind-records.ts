/**
 * One record for each kind. Components derive their lists of kinds from these records. The schemas are added in
 * `crd/kinds.ts`, so that `krt` can read the records without loading the schema library.
 *
 * This file names and describes each kind. A record also includes the kind's row of three tables: `kind-columns.ts`,
 * `kind-access.ts` and `artifacts/stored-references.ts`.
 */

import { type StoredReferences, storedReferences } from "./artifacts/stored-references.ts";
import { type KindAccess, kindAccess } from "./kind-access.ts";
import { type Column, printerColumns } from "./kind-columns.ts";
import type { KubeObject } from "./meta.ts";
import * as resources from "./resources.ts";

export interface KindRecord<T extends KubeObject = KubeObject> extends KindAccess {
  readonly resource: resources.OwnResource<T>;
  readonly shortNames: readonly string[];
  readonly description: string;
  readonly columns: readonly Column[];
  /** Paths that field selectors may use, in addition to metadata.name and metadata.namespace. */
  readonly selectable: readonly string[];
  /** The condition types in the kind's status, each with the meaning of True. */
  readonly conditions: Readonly<Record<string, string>>;
  /** The artifact sweep deletes all data that no object references, so this field has no default. */
  readonly storedReferences: "none" | ((object: T) => StoredReferences);
}

type Plural = keyof typeof printerColumns & keyof typeof kindAccess & keyof typeof storedReferences;

/** Adds the kind's row of each table, and erases the type of the resource so that all records fit in one list. */
function defineKind<T extends KubeObject>(
  plural: Plural,
  record: Pick<KindRecord<T>, "resource" | "shortNames" | "description" | "selectable" | "conditions">,
): KindRecord {
  const rows = { columns: printerColumns[plural], ...kindAccess[plural], storedReferences: storedReferences[plural] };
  return { ...record, ...rows } as unknown as KindRecord;
}

/** Every kind, by its plural name. */
export const kindRecords = {
  runs: defineKind("runs", {
    resource: resources.runs,
    shortNames: ["rn"],
    description: "A Run is one short execution on a warm Pod of a Runtime.",
    selectable: [".spec.runtime", ".status.phase", ".status.assignedPod"],
    conditions: {
      Succeeded: "True if the Run succeeded, and False if it did not. Absent until the Run finishes.",
      Finished: "The Run has finished, with any outcome. The condition is absent before that.",
      Scheduled: "False while the Run is waiting for a Pod. The reason explains why.",
      Ready: "The function or session is accepting requests.",
    },
  }),
  runtimes: defineKind("runtimes", {
    resource: resources.runtimes,
    shortNames: ["rt"],
    description:
      "A Runtime is a pool of warm Pods that execute Runs. Runs that share a Pod are not isolated from each other, so they must trust each other.",
    selectable: [],
    conditions: {
      Available: "The desired number of Pods is ready.",
      Progressing: "Pods are being added, removed or replaced.",
      Degraded: "The pool cannot reach its desired state. The message explains why.",
    },
  }),
  functions: defineKind("functions", {
    resource: resources.functions,
    shortNames: ["fn"],
    description: "A Function keeps replicas of a function Run ready, and rolls out new code without failing calls.",
    selectable: [],
    conditions: {
      Ready:
        "The latest revision has the desired number of ready replicas, and no older revision accepts calls. If False, the reason explains why.",
      Available: "A replica of any revision accepts calls, or the Function is idle and the next call starts a replica.",
      Degraded: "Replicas are failing, cannot be created, or are waiting for a Pod. The message contains the cause.",
    },
  }),
  batches: defineKind("batches", {
    resource: resources.batches,
    shortNames: [],
    description: "A Batch runs one command, script or handler for each of up to a million items.",
    selectable: [],
    conditions: {
      Finished: "The Batch has ended, with any outcome. The condition is absent before that.",
      Succeeded: "True if all items succeeded, and False otherwise. Absent until the Batch has ended.",
      ResultsKept: "The results of all finished items are in the Runtime's artifact store.",
    },
  }),
  persistentworkspaces: defineKind("persistentworkspaces", {
    resource: resources.persistentWorkspaces,
    shortNames: ["pw"],
    description: "A PersistentWorkspace is a directory on one Runtime Pod that several Runs share.",
    selectable: [".spec.runtime", ".status.phase", ".status.boundPod"],
    conditions: {
      Bound: "The workspace is bound to a Pod.",
      PodReady: "The bound Pod is ready.",
      InUse: "Unfinished Runs refer to the workspace.",
      Saved: "The artifact store has the latest files of the workspace.",
      Restored: "The files of `spec.restoreFrom` are in the workspace.",
    },
  }),
  sessionsnapshots: defineKind("sessionsnapshots", {
    resource: resources.sessionSnapshots,
    shortNames: [],
    description:
      "A SessionSnapshot keeps a copy of a session's files in an artifact store, so that new sessions can start from them. Create it with krt or an SDK.",
    selectable: [],
    conditions: {},
  }),
  workflows: defineKind("workflows", {
    resource: resources.workflows,
    // If Argo Workflows is installed, kubectl resolves `workflows` and `wf` to its objects.
    shortNames: ["kwf", "wf"],
    description: "A Workflow is a template of jobs that WorkflowRuns execute.",
    selectable: [],
    conditions: { Valid: "The job graph, references and expressions are valid." },
  }),
  actions: defineKind("actions", {
    resource: resources.actions,
    shortNames: [],
    description: "An Action is a reusable sequence of steps that jobs run with `uses`.",
    selectable: [],
    conditions: { Valid: "The steps and expressions are valid." },
  }),
  workflowruns: defineKind("workflowruns", {
    resource: resources.workflowRuns,
    shortNames: ["wfr"],
    description: "A WorkflowRun is one execution of a Workflow, or of jobs that are defined inline.",
    // An empty completionTime selects the unfinished runs.
    selectable: [".status.phase", ".status.completionTime"],
    conditions: {
      Succeeded: "True if the run succeeded, and False if it did not. Absent until the run finishes.",
      Finished: "The run has finished, with any outcome. The condition is absent before that.",
      Suspended: "The run is suspended, so nothing new starts.",
      WorkspaceReady: "The workspaces of all running jobs are available.",
    },
  }),
  workflowactions: defineKind("workflowactions", {
    resource: resources.workflowActions,
    // Argo Workflows also has `workflowactions` and `wfa`, and kubectl can resolve them to its objects.
    shortNames: ["kwfa", "wfa"],
    description:
      "A WorkflowAction asks the workflow controller to suspend, resume, stop, terminate or retry a WorkflowRun, or to skip a job.",
    selectable: [],
    conditions: {
      Succeeded: "True if the request was applied, and False if it was rejected. Absent until it is processed.",
      Finished: "The request has been processed, with any outcome. The condition is absent before that.",
    },
  }),
} as const;
