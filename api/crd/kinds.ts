import type { TSchema } from "@sinclair/typebox";
import { BatchSpec, BatchStatus } from "../kinds/batch.ts";
import { FunctionSpec, FunctionStatus } from "../kinds/function.ts";
import { PersistentWorkspaceSpec, PersistentWorkspaceStatus } from "../kinds/persistent-workspace.ts";
import { RunSpec, RunStatus } from "../kinds/run.ts";
import { RuntimeSpec, RuntimeStatus } from "../kinds/runtime.ts";
import { SessionSnapshotSpec } from "../kinds/session-snapshot.ts";
import { ActionSpec, ActionStatus, WorkflowSpec, WorkflowStatus } from "../kinds/workflow.ts";
import { WorkflowActionSpec, WorkflowActionStatus } from "../kinds/workflow-action.ts";
import { WorkflowRunSpec, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import type { KubeObject } from "../meta.ts";
import { maxLabelLength, maxRuntimeName } from "../names.ts";
import {
  actions,
  batches,
  functions,
  type OwnResource,
  persistentWorkspaces,
  runs,
  runtimes,
  sessionSnapshots,
  workflowActions,
  workflowRuns,
  workflows,
} from "../resources.ts";
import { patterns } from "../schema.ts";

/** A column of `kubectl get`. Columns with priority 1 appear only with `-o wide`. */
export interface Column {
  readonly name: string;
  readonly type: "string" | "integer" | "date";
  readonly jsonPath: string;
  readonly description: string;
  readonly priority?: 1;
}

/** Limits on metadata.name that are stricter than the Kubernetes limits, with the reason. */
export interface NameBounds {
  readonly maxLength: number;
  readonly pattern?: string;
  readonly why: string;
}

/** Everything other than the fields that is needed to generate the CRD and the reference of a kind. */
export interface KindEntry {
  readonly resource: OwnResource<KubeObject>;
  readonly shortNames: readonly string[];
  readonly description: string;
  readonly spec: TSchema;
  /** Absent if the kind has no status. */
  readonly status?: TSchema;
  readonly columns: readonly Column[];
  /** Paths that field selectors may use, in addition to metadata.name and metadata.namespace. */
  readonly selectable: readonly string[];
  /** The condition types in the kind's status, each with the meaning of True. */
  readonly conditions: Readonly<Record<string, string>>;
  readonly name?: NameBounds;
  readonly scale?: true;
}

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
/** Matches only while the condition is false. Afterwards, the condition has another reason or is removed. */
const lacking = '.status.conditions[?(@.reason=="WorkspaceCapacity")]';
const reason = text("Reason", ".status.reason", "Machine-readable reason for the current state.");

const run: KindEntry = {
  resource: runs,
  shortNames: ["rn"],
  description: "A Run is one short execution on a warm Pod of a Runtime.",
  spec: RunSpec,
  status: RunStatus,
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
};

const runtime: KindEntry = {
  resource: runtimes,
  shortNames: ["rt"],
  description:
    "A Runtime is a pool of warm Pods that execute Runs. Runs that share a Pod are not isolated from each other, so they must trust each other.",
  spec: RuntimeSpec,
  status: RuntimeStatus,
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
  name: {
    maxLength: maxRuntimeName,
    pattern: patterns.label,
    why: "this name becomes part of Pod names, which are limited to 63 characters and cannot contain dots",
  },
  scale: true,
};

const functionKind: KindEntry = {
  resource: functions,
  shortNames: ["fn"],
  description: "A Function keeps replicas of a function Run ready, and rolls out new code without failing calls.",
  spec: FunctionSpec,
  status: FunctionStatus,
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
  name: {
    maxLength: maxLabelLength,
    pattern: patterns.label,
    why: "the name is used as a label value on the replicas",
  },
  scale: true,
};

const persistentWorkspace: KindEntry = {
  resource: persistentWorkspaces,
  shortNames: ["pw"],
  description: "A PersistentWorkspace is a directory on one Runtime Pod that several Runs share.",
  spec: PersistentWorkspaceSpec,
  status: PersistentWorkspaceStatus,
  columns: [
    phase,
    text("Runtime", ".spec.runtime", "Runtime whose Pod holds the workspace."),
    text("Pod", ".status.boundPod", "Pod that holds the directory."),
    text("In use", condition("InUse"), "Whether unfinished Runs refer to the workspace."),
    age,
  ],
  selectable: [".spec.runtime", ".status.phase", ".status.boundPod"],
  conditions: {
    Bound: "The workspace is bound to a Pod.",
    PodReady: "The bound Pod is ready.",
    InUse: "Unfinished Runs refer to the workspace.",
  },
};

const workflow: KindEntry = {
  resource: workflows,
  shortNames: ["wf"],
  description: "A Workflow is a template of jobs that WorkflowRuns execute.",
  spec: WorkflowSpec,
  status: WorkflowStatus,
  columns: [
    text("Valid", condition("Valid"), "Whether the Workflow is valid."),
    count("Jobs", ".status.jobs", "Number of jobs."),
    text("Schedule", ".status.schedule", "Entries of `on.schedule`."),
    // kubectl prints a date column as an age, which is invalid for a time in the future.
    text("Next", ".status.nextScheduleTime", "Next scheduled time."),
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
};

const action: KindEntry = {
  resource: actions,
  shortNames: [],
  description: "An Action is a reusable sequence of steps that jobs run with `uses`.",
  spec: ActionSpec,
  status: ActionStatus,
  columns: [
    text("Valid", condition("Valid"), "Whether the Action is valid."),
    count("Steps", ".status.steps", "Number of steps."),
    age,
  ],
  selectable: [],
  conditions: { Valid: "The steps and expressions are valid." },
};

const workflowRun: KindEntry = {
  resource: workflowRuns,
  shortNames: ["wfr"],
  description: "A WorkflowRun is one execution of a Workflow, or of jobs that are defined inline.",
  spec: WorkflowRunSpec,
  status: WorkflowRunStatus,
  columns: [
    text("Workflow", ".spec.workflowRef.name", "Workflow that is executed. Empty if the jobs are defined inline."),
    phase,
    reason,
    text(
      "Gate",
      '.status.jobs.*.steps[?(@.phase=="Suspended")].name',
      "Gate (approval step) that is waiting to be resumed.",
    ),
    text("Lacks", `${lacking}.reason`, "Machine-readable reason why a job is waiting."),
    text("Progress", ".status.progress", "Number of finished jobs and total number of jobs."),
    age,
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
    wide(text("Waits", `${lacking}.message`, "Which job is waiting, and why.")),
  ],
  selectable: [],
  conditions: {
    Succeeded: "True if the run succeeded, and False if it did not. Absent until the run finishes.",
    Finished: "The run has finished, with any outcome. The condition is absent before that.",
    Suspended: "The run is suspended, so nothing new starts.",
    WorkspaceReady: "The workspaces of all running jobs are available.",
  },
  name: { maxLength: maxLabelLength, why: "the name is used as a label value on child objects" },
};

const workflowAction: KindEntry = {
  resource: workflowActions,
  shortNames: ["wfa"],
  description:
    "A WorkflowAction asks the workflow controller to suspend, resume, stop, terminate or retry a WorkflowRun.",
  spec: WorkflowActionSpec,
  status: WorkflowActionStatus,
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
};

const batch: KindEntry = {
  resource: batches,
  shortNames: [],
  description: "A Batch runs one command, script or handler for each of up to a million items.",
  spec: BatchSpec,
  status: BatchStatus,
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
  name: { maxLength: maxLabelLength, pattern: patterns.label, why: "the name is used as a label value on its Runs" },
};

const sessionSnapshot: KindEntry = {
  resource: sessionSnapshots,
  shortNames: [],
  description:
    "A SessionSnapshot keeps a copy of a session's files in an artifact store, so that new sessions can start from them. Create it with krt or an SDK.",
  spec: SessionSnapshotSpec,
  columns: [
    text("Runtime", ".spec.runtime", "Runtime whose artifact store holds the files."),
    text("Session", ".spec.session", "Session whose files were saved."),
    count("Bytes", ".spec.ref.sizeBytes", "Size of the snapshot in bytes."),
    count("TTL", ".spec.ttlSeconds", "Number of seconds after its creation before the snapshot is deleted."),
    age,
  ],
  selectable: [],
  conditions: {},
};

/** Every kind of the group, in the order of the reference. */
export const kinds = {
  Run: run,
  Runtime: runtime,
  Function: functionKind,
  Batch: batch,
  PersistentWorkspace: persistentWorkspace,
  SessionSnapshot: sessionSnapshot,
  Workflow: workflow,
  Action: action,
  WorkflowRun: workflowRun,
  WorkflowAction: workflowAction,
} as const;

export type Kind = keyof typeof kinds;

/** Whether a name is a kruntimes kind. */
export function isKind(kind: string): kind is Kind {
  return Object.hasOwn(kinds, kind);
}
