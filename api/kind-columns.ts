/** The columns that `kubectl get` and `krt get` print for each kind. */

/** A column of `kubectl get`. Columns with priority 1 appear only with `-o wide`. */
export interface Column {
  readonly name: string;
  readonly type: "string" | "integer" | "date";
  readonly jsonPath: string;
  readonly description: string;
  readonly priority?: 1;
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
const reason = text("Reason", ".status.reason", "Machine-readable reason for the current state.");

export const printerColumns = {
  runs: [
    text("Runtime", ".spec.runtime", "Runtime that executes the Run."),
    phase,
    reason,
    text("Pod", ".status.assignedPod", "Pod to which the Run is assigned."),
    age,
    wide(count("Attempt", ".status.attempt", "Number of the current attempt.")),
    wide(text("Duration", ".status.duration", "Duration of the last attempt.")),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
  ],
  runtimes: [
    text("Image", ".spec.template.spec.containers[0].image", "Image of the `runtime` container."),
    count("Ready", ".status.readyReplicas", "Number of Pods that are ready to accept Runs."),
    count("Replicas", ".status.desiredReplicas", "Desired number of Pods."),
    count("Active", ".status.activeRuns", "Number of Runs that are currently on the Pods."),
    count("Used", ".status.usedSlots", "Number of Run slots in use on the shared Pods."),
    count("Waiting", ".status.waitingRuns", "Number of Pending Runs, including the steps of workflows."),
    age,
  ],
  functions: [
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
  batches: [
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
  persistentworkspaces: [
    phase,
    text("Runtime", ".spec.runtime", "Runtime whose Pod holds the workspace."),
    text("Pod", ".status.boundPod", "Pod that holds the directory."),
    text("In use", condition("InUse"), "Whether unfinished Runs refer to the workspace."),
    text("Saved", condition("Saved"), "Whether the files are in the artifact store, so that you can restore them."),
    age,
  ],
  sessionsnapshots: [
    text("Runtime", ".spec.runtime", "Runtime whose artifact store holds the files."),
    text("Session", ".spec.session", "Session whose files were saved."),
    count("Bytes", ".spec.ref.sizeBytes", "Size of the snapshot in bytes."),
    count("TTL", ".spec.ttlSeconds", "Number of seconds after its creation before the snapshot is deleted."),
    age,
  ],
  workflows: [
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
  actions: [
    text("Valid", condition("Valid"), "Whether the Action is valid."),
    count("Steps", ".status.steps", "Number of steps."),
    age,
  ],
  workflowruns: [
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
  workflowactions: [
    text("Target", ".spec.workflowRef.name", "The WorkflowRun."),
    text("Action", ".spec.action", "Action that is requested."),
    text("Phase", ".status.phase", "Outcome."),
    age,
    wide(reason),
    wide(text("Message", ".status.message", "Human-readable details about the current state.")),
  ],
} satisfies Record<string, readonly Column[]>;
