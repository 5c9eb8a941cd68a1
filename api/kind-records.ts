/**
 * One record for each kind. Components derive their lists of kinds from these records. The schemas are added in
 * `crd/kinds.ts`, so that `krt` can read the records without loading the schema library.
 */

import { inputArtifacts } from "./artifacts/input-artifacts.ts";
import { batchEntry } from "./batches/children.ts";
import type { ArtifactRef } from "./kinds/artifact-ref.ts";
import type { Items } from "./kinds/chunk.ts";
import type { FunctionResource } from "./kinds/function.ts";
import type { RunSpec } from "./kinds/run.ts";
import type { KubeObject } from "./meta.ts";
import * as resources from "./resources.ts";
import { isTerminal } from "./runs/spec.ts";
import { gitSourceArtifact } from "./sources/git.ts";
import { submittedSources } from "./sources/references.ts";
import { pendingRestore } from "./workspaces/save.ts";

/** A column of `kubectl get`. Columns with priority 1 appear only with `-o wide`. */
export interface Column {
  readonly name: string;
  readonly type: "string" | "integer" | "date";
  readonly jsonPath: string;
  readonly description: string;
  readonly priority?: 1;
}

/** The verb `list` includes `watch`. */
export type Verb = "get" | "list" | "create" | "patch" | "delete";

/** The data that an object needs in an artifact store. Undefined items are ignored. */
export interface StoredReferences {
  /** The store entry that belongs to the object itself. */
  readonly entry?: string;
  readonly artifacts?: readonly (Pick<ArtifactRef, "location"> | undefined)[];
  /** The digests of uploads. */
  readonly uploads?: readonly (string | undefined)[];
  /** The saved workspaces, by the ID of their save or their archive. */
  readonly saves?: readonly (string | undefined)[];
  /** The Function whose deleted replicas keep their entries. Their records are in separate objects. */
  readonly pastReplicasOf?: FunctionResource;
}

export interface KindRecord<T extends KubeObject = KubeObject> {
  readonly resource: resources.OwnResource<T>;
  readonly shortNames: readonly string[];
  readonly description: string;
  readonly columns: readonly Column[];
  /** Paths that field selectors may use, in addition to metadata.name and metadata.namespace. */
  readonly selectable: readonly string[];
  /** The condition types in the kind's status, each with the meaning of True. */
  readonly conditions: Readonly<Record<string, string>>;
  /**
   * Determines what happens to a write while the webhook is unavailable:
   * - `required`: It is rejected, because only the webhook checks the requester's permissions.
   * - `revalidated`: It is admitted, because the controller validates the object again.
   * - `configurable`: The chart's `webhook.failurePolicy` decides.
   */
  readonly admission: "required" | "revalidated" | "configurable";
  /**
   * The user whose fair share the object's Runs use. If the code is mutable, use `lastAuthor`, the last user to change
   * the spec.
   */
  readonly submitter?: "creator" | "lastAuthor";
  /** The requests that the gateway forwards to the API server. */
  readonly gatewayVerbs: readonly Verb[];
  /** Whether the console's pages can read and watch the kind. */
  readonly inConsole: boolean;
  /** The artifact sweep deletes all data that no object references, so this field has no default. */
  readonly storedReferences: "none" | ((object: T) => StoredReferences);
}

/** Checks a record against the type of its resource, and erases that type so that all records fit in one list. */
const defineKind = <T extends KubeObject>(record: KindRecord<T>) => record as unknown as KindRecord;

const inputsOf = ({ artifactInputs = [] }: Pick<RunSpec, "artifactInputs">) => artifactInputs.map(({ ref }) => ref);

const age: Column = {
  name: "Age",
  type: "date",
  jsonPath: ".metadata.creationTimestamp",
  description: "Time since the object was created.",
};
const text = (name: string, jsonPath: string, description: string): Column => ({
  name,
  type: "string",
  jsonPath,
  description,
});
const count = (name: string, jsonPath: string, description: string): Column => ({
  name,
  type: "integer",
  jsonPath,
  description,
});
const wide = (column: Column): Column => ({ ...column, priority: 1 });
const condition = (type: string) => `.status.conditions[?(@.type=="${type}")].status`;
const phase = text("Phase", ".status.phase", "Current phase.");
const reason = text("Reason", ".status.reason", "Machine-readable reason for the current state.");

const run = defineKind({
  resource: resources.runs,
  shortNames: ["rn"],
  description: "A Run is one short execution on a warm Pod of a Runtime.",
  columns: [
    text("Runtime", ".spec.runtime", "Runtime that executes the Run."),
    phase,
    reason,
    text("Pod", ".status.assignedPod", "Pod to which the Run is assigned."),
    age,
    wide(count("Attempt", ".status.attempt", "Number of the current attempt.")),
    wide(text("Duration", ".status.duration", "Duration of the last attempt.")),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
  ],
  selectable: [".spec.runtime", ".status.phase", ".status.assignedPod"],
  conditions: {
    Succeeded: "True if the Run succeeded, and False if it did not. Absent until the Run finishes.",
    Finished: "The Run has finished, with any outcome. The condition is absent before that.",
    Scheduled: "False while the Run is waiting for a Pod. The reason explains why.",
    Ready: "The function or session is accepting requests.",
  },
  admission: "configurable",
  submitter: "creator",
  gatewayVerbs: ["get", "list", "create", "patch"],
  inConsole: true,
  storedReferences: ({ metadata, spec, status }) => ({
    entry: metadata.uid,
    artifacts: [
      status?.snapshot,
      // Unlike its other artifacts, a Git source is not in the Run's entry.
      status?.artifactRefs?.find(({ name }) => name === gitSourceArtifact),
      ...(isTerminal(status?.phase) ? [] : inputsOf(spec)),
    ],
    uploads: [spec.source?.upload?.digest],
  }),
});

const runtime = defineKind({
  resource: resources.runtimes,
  shortNames: ["rt"],
  description:
    "A Runtime is a pool of warm Pods that execute Runs. Runs that share a Pod are not isolated from each other, so they must trust each other.",
  columns: [
    text("Image", ".spec.template.spec.containers[0].image", "Image of the `runtime` container."),
    count("Ready", ".status.readyReplicas", "Number of Pods that are ready to accept Runs."),
    count("Replicas", ".status.desiredReplicas", "Desired number of Pods."),
    count("Active", ".status.activeRuns", "Number of Runs that are currently on the Pods."),
    count("Used", ".status.usedSlots", "Number of Run slots in use on the shared Pods."),
    count("Waiting", ".status.waitingRuns", "Number of Pending Runs, including the steps of workflows."),
    age,
  ],
  selectable: [],
  conditions: {
    Available: "The desired number of Pods is ready.",
    Progressing: "Pods are being added, removed or replaced.",
    Degraded: "The pool cannot reach its desired state. The message explains why.",
  },
  admission: "configurable",
  gatewayVerbs: ["get"],
  inConsole: true,
  storedReferences: "none",
});

const functionKind = defineKind({
  resource: resources.functions,
  shortNames: ["fn"],
  description: "A Function keeps replicas of a function Run ready, and rolls out new code without failing calls.",
  columns: [
    text("Runtime", ".spec.template.spec.runtime", "Runtime that executes the replicas."),
    phase,
    count("Ready", ".status.readyReplicas", "Number of replicas that accept calls."),
    count("Up-to-date", ".status.updatedReplicas", "Number of replicas of the latest revision that accept calls."),
    count("Desired", ".status.desiredReplicas", "Desired number of replicas."),
    count("Revision", ".status.revision", "Number of the latest revision."),
    reason,
    age,
    wide(text("Handler", ".spec.template.spec.mode.function.handler", "Function that is called.")),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
  ],
  selectable: [],
  conditions: {
    Ready:
      "The latest revision has the desired number of ready replicas, and no older revision accepts calls. If False, the reason explains why.",
    Available: "A replica of any revision accepts calls, or the Function is idle and the next call starts a replica.",
    Degraded: "Replicas are failing, cannot be created, or are waiting for a Pod. The message contains the cause.",
  },
  admission: "required",
  submitter: "lastAuthor",
  gatewayVerbs: ["get", "list"],
  inConsole: true,
  storedReferences: (owner) => ({
    uploads: [
      owner.spec.template.spec.source?.upload?.digest,
      ...(owner.status?.revisions ?? []).map(({ upload }) => upload),
    ],
    pastReplicasOf: owner,
  }),
});

const batch = defineKind({
  resource: resources.batches,
  shortNames: [],
  description: "A Batch runs one command, script or handler for each of up to a million items.",
  columns: [
    text("Runtime", ".spec.runtime", "Runtime that executes the items."),
    phase,
    count("Items", ".status.completions", "Number of items."),
    count("Succeeded", ".status.succeeded", "Number of items that succeeded."),
    count("Failed", ".status.failed", "Number of items that failed."),
    reason,
    age,
    wide(count("Active", ".status.active", "Number of chunks that are running or waiting for a slot.")),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
  ],
  selectable: [],
  conditions: {
    Finished: "The Batch has ended, with any outcome. The condition is absent before that.",
    Succeeded: "True if all items succeeded, and False otherwise. Absent until the Batch has ended.",
    ResultsKept: "The results of all finished items are in the Runtime's artifact store.",
  },
  admission: "required",
  submitter: "creator",
  gatewayVerbs: ["get", "list", "create", "patch", "delete"],
  inConsole: true,
  // A Batch that has ended can be retried, so it still needs its inputs.
  storedReferences: ({ metadata, spec, status }) => ({
    entry: batchEntry(metadata.uid),
    artifacts: [...inputsOf(spec), spec.items?.artifact],
    uploads: [spec.source, spec.items, status?.ledger?.listed?.items]
      .flatMap((holder: Pick<Items, "upload" | "contents"> = {}) => [holder.upload, ...(holder.contents ?? [])])
      .map((upload) => upload?.digest),
  }),
});

const persistentWorkspace = defineKind({
  resource: resources.persistentWorkspaces,
  shortNames: ["pw"],
  description: "A PersistentWorkspace is a directory on one Runtime Pod that several Runs share.",
  columns: [
    phase,
    text("Runtime", ".spec.runtime", "Runtime whose Pod holds the workspace."),
    text("Pod", ".status.boundPod", "Pod that holds the directory."),
    text("In use", condition("InUse"), "Whether unfinished Runs refer to the workspace."),
    text("Saved", condition("Saved"), "Whether the files are in the artifact store, so that you can restore them."),
    age,
  ],
  selectable: [".spec.runtime", ".status.phase", ".status.boundPod"],
  conditions: {
    Bound: "The workspace is bound to a Pod.",
    PodReady: "The bound Pod is ready.",
    InUse: "Unfinished Runs refer to the workspace.",
    Saved: "The artifact store has the latest files of the workspace.",
    Restored: "The files of `spec.restoreFrom` are in the workspace.",
  },
  admission: "configurable",
  gatewayVerbs: [],
  inConsole: true,
  storedReferences: (workspace) => ({
    saves: [pendingRestore(workspace) ? workspace.spec.restoreFrom?.archive : workspace.status?.save?.request],
  }),
});

const sessionSnapshot = defineKind({
  resource: resources.sessionSnapshots,
  shortNames: [],
  description:
    "A SessionSnapshot keeps a copy of a session's files in an artifact store, so that new sessions can start from them. Create it with krt or an SDK.",
  columns: [
    text("Runtime", ".spec.runtime", "Runtime whose artifact store holds the files."),
    text("Session", ".spec.session", "Session whose files were saved."),
    count("Bytes", ".spec.ref.sizeBytes", "Size of the snapshot in bytes."),
    count("TTL", ".spec.ttlSeconds", "Number of seconds after its creation before the snapshot is deleted."),
    age,
  ],
  selectable: [],
  conditions: {},
  admission: "configurable",
  gatewayVerbs: ["get", "list", "create", "delete"],
  inConsole: false,
  storedReferences: ({ spec }) => ({ artifacts: [spec.ref] }),
});

const workflow = defineKind({
  resource: resources.workflows,
  // If Argo Workflows is installed, kubectl resolves `workflows` and `wf` to its objects.
  shortNames: ["kwf", "wf"],
  description: "A Workflow is a template of jobs that WorkflowRuns execute.",
  columns: [
    text("Valid", condition("Valid"), "Whether the Workflow is valid."),
    count("Jobs", ".status.jobs", "Number of jobs."),
    text("Schedule", ".status.schedule", "Entries of `on.schedule`."),
    // kubectl prints a date column as an age, which is invalid for a time in the future.
    text("Next", ".status.nextScheduleTime", "Next scheduled time."),
    text("Last result", ".status.lastRun.result", "Result of the run that finished most recently."),
    {
      name: "Last success",
      type: "date",
      jsonPath: ".status.lastSuccessTime",
      description: "Time since a run last succeeded.",
    },
    age,
    wide({
      name: "Last schedule",
      type: "date",
      jsonPath: ".status.lastScheduleTime",
      description: "Time since the last scheduled run.",
    }),
  ],
  selectable: [],
  conditions: { Valid: "The job graph, references and expressions are valid." },
  admission: "revalidated",
  gatewayVerbs: ["get"],
  inConsole: true,
  storedReferences: ({ spec }) => ({ artifacts: [spec.source?.artifact] }),
});

const action = defineKind({
  resource: resources.actions,
  shortNames: [],
  description: "An Action is a reusable sequence of steps that jobs run with `uses`.",
  columns: [
    text("Valid", condition("Valid"), "Whether the Action is valid."),
    count("Steps", ".status.steps", "Number of steps."),
    age,
  ],
  selectable: [],
  conditions: { Valid: "The steps and expressions are valid." },
  admission: "revalidated",
  gatewayVerbs: [],
  inConsole: false,
  storedReferences: "none",
});

const workflowRun = defineKind({
  resource: resources.workflowRuns,
  shortNames: ["wfr"],
  description: "A WorkflowRun is one execution of a Workflow, or of jobs that are defined inline.",
  columns: [
    text("Workflow", ".spec.workflowRef.name", "Workflow that is executed. Empty if the jobs are defined inline."),
    phase,
    reason,
    text(
      "Gate",
      '.status.jobs.*.steps[?(@.phase=="Suspended")].name',
      "Gate (approval step) that is waiting to be resumed.",
    ),
    text("Waiting", ".status.waiting.reason", "Machine-readable reason why a job is waiting."),
    // A column shows the first value that its path finds.
    text(
      "Progress",
      ".status['jobCounts','jobResults','progress']",
      "Finished jobs out of all jobs. After a failure, successful jobs out of all jobs. Skipped jobs are counted separately.",
    ),
    age,
    text("Scheduled", ".spec.scheduledTime", "Time for which a schedule or a backfill started the run."),
    text("Title", ".status.displayName", "Value of the Workflow's `run-name`."),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
    wide(text("Waits", ".status.waiting.message", "Which job is waiting, and why.")),
  ],
  // An empty value selects the unfinished runs.
  selectable: [".status.completionTime"],
  conditions: {
    Succeeded: "True if the run succeeded, and False if it did not. Absent until the run finishes.",
    Finished: "The run has finished, with any outcome. The condition is absent before that.",
    Suspended: "The run is suspended, so nothing new starts.",
    WorkspaceReady: "The workspaces of all running jobs are available.",
  },
  admission: "revalidated",
  submitter: "creator",
  gatewayVerbs: ["get", "list", "create", "delete"],
  inConsole: true,
  storedReferences: ({ spec, status }) => ({
    // The run's artifact outputs are among the artifacts of its jobs.
    artifacts: [
      ...submittedSources(spec).map(({ ref }) => ref),
      ...(status?.sources ?? []).map(({ artifact }) => artifact),
      ...(status?.gitSources ?? []).map(({ artifact }) => artifact),
      ...[spec.inputs, status?.inputs].flatMap(inputArtifacts).map(([, ref]) => ref),
      ...Object.values(status?.jobs ?? {}).flatMap((job) => Object.values(job.artifacts ?? {})),
    ],
    // A Retry can continue an unsuccessful job from its saved files.
    saves: Object.values(status?.jobs ?? {}).map((job) => (job.phase === "Succeeded" ? undefined : job.savedFiles)),
  }),
});

const workflowAction = defineKind({
  resource: resources.workflowActions,
  // Argo Workflows also has `workflowactions` and `wfa`, and kubectl can resolve them to its objects.
  shortNames: ["kwfa", "wfa"],
  description:
    "A WorkflowAction asks the workflow controller to suspend, resume, stop, terminate or retry a WorkflowRun, or to skip a job.",
  columns: [
    text("Target", ".spec.workflowRef.name", "The WorkflowRun."),
    text("Action", ".spec.action", "Action that is requested."),
    text("Phase", ".status.phase", "Outcome."),
    age,
    wide(reason),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
  ],
  selectable: [],
  conditions: {
    Succeeded: "True if the request was applied, and False if it was rejected. Absent until it is processed.",
    Finished: "The request has been processed, with any outcome. The condition is absent before that.",
  },
  admission: "revalidated",
  gatewayVerbs: ["get", "list", "create"],
  inConsole: true,
  storedReferences: "none",
});

/** Every kind, by its plural name. */
export const kindRecords = {
  runs: run,
  runtimes: runtime,
  functions: functionKind,
  batches: batch,
  persistentworkspaces: persistentWorkspace,
  sessionsnapshots: sessionSnapshot,
  workflows: workflow,
  actions: action,
  workflowruns: workflowRun,
  workflowactions: workflowAction,
} as const;
