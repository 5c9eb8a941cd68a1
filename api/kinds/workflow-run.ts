import { CloneType, type Static, Type } from "@sinclair/typebox";
import { maxExpiryRecords } from "../artifacts/retention.ts";
import { maxIdentityLength } from "../kubernetes/identity.ts";
import type { Resource } from "../meta.ts";
import {
  AtomicList,
  Causes,
  Conditions,
  Duration,
  Enum,
  immutable,
  ListMap,
  MapOf,
  ObjectName,
  ObservedGeneration,
  Opaque,
  Time,
} from "../schema/kind.ts";
import { jobPhases, stepPhases, workflowRunPhases } from "../workflows/phases.ts";
import { ArtifactRef } from "./artifact-ref.ts";
import { gitStatusFields } from "./git-source.ts";
import { GithubCaller, WorkflowRunGithub } from "./github.ts";
import { HistoryFields } from "./history.ts";
import { Jobs } from "./job.ts";
import { SaveReason, WorkspaceArchive } from "./persistent-workspace.ts";
import { Reads } from "./reads.ts";
import { JobIds, JobOrigin, ReuseSpec, ReuseStatus } from "./workflow-reuse.ts";
import { RunSources } from "./workflow-source.ts";

export type { JobPhase, StepPhase, WorkflowRunPhase } from "../workflows/phases.ts";
export { jobPhases, stepPhases };

/**
 * The API server evaluates the rules of the spec at every status write, and rules that visit each step almost double
 * its cost. The webhook validates the steps and rejects changes to them instead.
 */
function withoutStepRules<T extends ReturnType<typeof Jobs>>(jobs: T): T {
  const copy = CloneType(jobs);
  delete copy.additionalProperties.properties.steps.items["x-kubernetes-validations"];
  return copy;
}

const Trial = Type.Object(
  {
    workflows: Type.Optional(Opaque({ description: "Specs of Workflows, by name.", maxProperties: 101 })),
    actions: Type.Optional(Opaque({ description: "Specs of Actions, by name.", maxProperties: 100 })),
  },
  {
    description:
      "Makes the run a trial, which uses these definitions instead of stored objects with the same names. A trial does not count as a result of its Workflow, and displaces only other trials from concurrency groups. The runs that a trial calls have an empty value. This field cannot be changed.",
  },
);

export const WorkflowRunSpec = Type.Object(
  {
    workflowRef: Type.Optional(
      Type.Object(
        { name: ObjectName("Name of a Workflow in the same namespace, or in `trial.workflows`.") },
        { description: "The Workflow to run." },
      ),
    ),
    inputs: Type.Optional(
      Opaque({
        description:
          "Values for the Workflow's inputs, by name. The value of an artifact input is an artifact reference.",
        maxProperties: 64,
      }),
    ),
    jobs: Type.Optional(withoutStepRules(Jobs("Jobs to run, by ID. This is an alternative to `workflowRef`."))),
    trial: Type.Optional(Trial),
    reuse: Type.Optional(ReuseSpec),
    onlyJobs: Type.Optional(
      JobIds(
        "Runs only these jobs and the jobs that they need. The other jobs are left out, unless `reuse` adopts their results. The run must be a trial. This field cannot be changed.",
      ),
    ),
    github: Type.Optional(WorkflowRunGithub),
    caller: Type.Optional(GithubCaller),
    parallelism: Type.Optional(
      Type.Integer({ description: "Maximum number of jobs that run at the same time.", minimum: 1, maximum: 256 }),
    ),
    scheduledTime: Type.Optional(
      Type.String({
        description:
          "Time for which the run was scheduled, with the UTC offset of its schedule's time zone. Expressions read it as `run.scheduled-time`. It does not delay the run, and cannot be changed.",
        format: "date-time",
        maxLength: 35,
      }),
    ),
    timeout: Type.Optional(Duration("Maximum duration of the whole run. Defaults to the Workflow's `timeout`.")),
    ttlSecondsAfterFinished: Type.Optional(
      Type.Integer({
        description:
          "Number of seconds after the WorkflowRun finishes before it is deleted. Defaults to the Workflow's value. Without either value, the installation's retention or a schedule's history limits delete the WorkflowRun.",
        minimum: 0,
        format: "int32",
      }),
    ),
    suspend: Type.Optional(
      Type.Boolean({
        description:
          "If true, the run starts suspended. To suspend or resume a run later, create a WorkflowAction. `status.suspended` has the current state.",
      }),
    ),
    shutdown: Type.Optional(
      Enum(["Stop", "Terminate"], {
        description:
          "Has no effect. To stop or terminate a run, create a WorkflowAction. `status.shutdown` has the current state.",
      }),
    ),
  },
  {
    description: "Specification of one execution of a workflow.",
    "x-kubernetes-validations": [
      { rule: "has(self.workflowRef) != has(self.jobs)", message: "exactly one of workflowRef and jobs must be set" },
      {
        rule: "!has(self.inputs) || has(self.workflowRef)",
        message: "inputs requires workflowRef",
        fieldPath: ".inputs",
      },
      ...immutable("workflowRef", "inputs", "github", "caller", "parallelism", "timeout", "reuse", "onlyJobs"),
    ],
  },
);
export type WorkflowRunSpec = Static<typeof WorkflowRunSpec>;

const Values = (description: string) =>
  Type.Optional(MapOf(Type.String({ maxLength: 8192 }), { description, maxProperties: 64 }));

const reason = () =>
  Type.Optional(
    Type.String({
      description: "Machine-readable reason for the current state. Run `krt explain REASON` for details.",
      maxLength: 63,
    }),
  );
const message = () =>
  Type.Optional(Type.String({ description: "Human-readable details about the current state.", maxLength: 4096 }));

/**
 * Marks a failure that `continue-on-error` tolerates. The phase corresponds to GitHub's outcome, and the phase together
 * with this flag corresponds to GitHub's conclusion.
 */
const continued = Type.Optional(
  Type.Boolean({
    description: "True if the step failed, but continue-on-error prevents it from failing the job.",
  }),
);

const verifiedUser = (what: string) =>
  Type.Optional(
    Type.String({
      description: `Authenticated user who ${what}. Not set if the user is unknown.`,
      maxLength: maxIdentityLength,
    }),
  );

const cleanupTimes = (event: string) => ({
  stopTime: Type.Optional(
    Time(
      `Time at which ${event}, plus the duration of later pauses. Cleanup steps have five minutes from this time, plus their timeouts.`,
    ),
  ),
  pauseTime: Type.Optional(
    Time("Time since which a suspension or a move to another Pod has paused the time for cleanup."),
  ),
});

const nestedStep = {
  name: Type.String({ description: "Name of the step.", maxLength: 63 }),
  title: Type.Optional(
    Type.String({
      description:
        "Text to display instead of the name: the first line of a script that has no name or ID, or the evaluated title of a GitHub step that has expressions.",
      maxLength: 256,
    }),
  ),
  phase: Enum(stepPhases, {
    description:
      "Current phase of the step. `Waiting` means that its job has not started, or that an earlier step has not finished.",
  }),
  attempt: Type.Optional(Type.Integer({ description: "Attempt number of the step's Run, starting at 1.", minimum: 1 })),
  collision: Type.Optional(
    Type.Integer({
      description: "Number of name collisions that occurred when creating the step's Run.",
      minimum: 0,
      maximum: 100,
    }),
  ),
  runName: Type.Optional(Type.String({ description: "Name of the step's Run.", maxLength: 253 })),
  exitCode: Type.Optional(Type.Integer({ description: "Exit code of the program." })),
  continued,
  outputs: Values("Values that the step wrote to `$KRUNTIME_OUTPUTS`, whether or not it succeeded."),
  reason: reason(),
  message: message(),
  startTime: Type.Optional(Time("Time at which the step started.")),
  completionTime: Type.Optional(Time("Time at which the step finished.")),
  delayMs: Type.Optional(
    Type.Integer({
      description:
        "Milliseconds for which an outage delayed the step's result. This time does not count toward timeouts.",
      minimum: 0,
    }),
  ),
};

export const StepStatus = Type.Object({
  ...nestedStep,
  ...cleanupTimes("a step that uses an Action timed out"),
  warnings: Type.Optional(
    AtomicList(Type.String({ maxLength: 512 }), {
      description: "How the step behaved differently than it would on GitHub, for example by using another toolchain.",
      maxItems: 8,
    }),
  ),
  gate: Type.Optional(
    Type.Object(
      {
        deadline: Type.Optional(Time("Time at which the gate opens, or fails if it is restricted or needs an answer.")),
        restricted: Type.Optional(Type.Boolean({ description: "True if the gate has `approvers`." })),
        needsAnswer: Type.Optional(
          Type.Boolean({
            description: "True if the gate has a deadline, and asks a question that has no default answer.",
          }),
        ),
        approvedBy: verifiedUser("approved the gate"),
        rejectedBy: Type.Optional(
          Type.String({
            description: "User who rejected the gate. A name that only the client reported ends with `(unverified)`.",
            maxLength: maxIdentityLength,
          }),
        ),
      },
      { description: "State of the gate, if the step is a gate." },
    ),
  ),
  jobStatus: Type.Optional(
    Enum(["success", "failure", "cancelled"], {
      description: "Value of `job.status` when the step started, if the step passes that value to an Action.",
    }),
  ),
  steps: Type.Optional(
    ListMap(Type.Object(nestedStep), ["name"], {
      description: "If this step uses an Action, the status of each step in that Action.",
      maxItems: 128,
    }),
  ),
});
export type StepStatus = Static<typeof StepStatus>;

/** The maximum number of attempts that are recorded for a job. */
export const maxJobAttempts = 10;

const formerId = Type.Optional(
  Type.String({
    description:
      "ID that a matrix instance had in this attempt, if a Retry has changed its index since. Its Runs have this ID as a label.",
    maxLength: 63,
  }),
);

const JobAttempt = Type.Object({
  number: Type.Integer({ description: "Number of the attempt, starting at 1." }),
  phase: Enum(jobPhases, { description: "Phase in which the attempt ended." }),
  reason: reason(),
  startTime: Type.Optional(Time("Time at which the attempt started.")),
  completionTime: Type.Optional(Time("Time at which the attempt ended.")),
  formerId,
});

/**
 * The maximum number of instances that stay recorded after they leave a matrix. It equals the maximum size of a matrix.
 */
export const maxFormerInstances = 256;

const FormerInstance = Type.Object({
  id: Type.String({
    description: "ID that the instance last had in `status.jobs`.",
    maxLength: 63,
  }),
  matrix: Opaque({ description: "Matrix values of the instance." }),
  attempts: AtomicList(JobAttempt, { description: "Most recent attempts of the instance.", maxItems: maxJobAttempts }),
});
export type FormerInstance = Static<typeof FormerInstance>;
export type JobAttempt = Static<typeof JobAttempt>;

/** The maximum number of distinct artifact names that the steps of one job may produce. */
export const maxJobArtifacts = 64;

export const maxJobMoves = 4;

const JobMove = Type.Object({
  reason: SaveReason(),
  saveTime: Time("Time at which the job's files were saved, and the job released its Pod."),
  restoreTime: Type.Optional(Time("Time at which the job requested a new Pod to restore its files.")),
  previousImage: Type.Optional(
    Type.String({
      description: "Image of the Pod that the job left. It is removed if the job continues with the same image.",
      maxLength: 2048,
    }),
  ),
});

export const JobStatus = Type.Object({
  phase: Enum(jobPhases, {
    description:
      "Current phase of the job. `Waiting` means that the job is not ready to run, because of its `needs`, its Git source or its concurrency group. `Queued` means that the job is ready, and starts when a slot is free or its retry delay has passed.",
  }),
  reason: reason(),
  message: message(),
  attempt: Type.Optional(
    Type.Integer({ description: "Number of the job's current attempt, starting at 1.", minimum: 1 }),
  ),
  attempts: Type.Optional(
    AtomicList(JobAttempt, {
      description: "History of the job's most recent attempts, excluding the current attempt.",
      maxItems: maxJobAttempts,
    }),
  ),
  opened: Type.Optional(
    Type.Object(
      {
        runAttempt: Type.Integer({
          description: "Attempt number of the WorkflowRun after the Retry action.",
          minimum: 1,
        }),
        attempt: Type.Integer({ description: "Number of the job's first attempt after the Retry.", minimum: 1 }),
        filesOf: Type.Optional(
          Type.Object(
            {
              attempt: Type.Integer({ description: "Number of the earlier attempt.", minimum: 1 }),
              collision: Type.Integer({ description: "The `collision` of the earlier attempt.", minimum: 0 }),
            },
            { description: "The earlier attempt whose files this attempt uses, if the Retry set `fromFailedStep`." },
          ),
        ),
        call: Type.Optional(
          Type.Object(
            {
              name: Type.String({ description: "Name of the child WorkflowRun.", maxLength: 63 }),
              rootAttempt: Type.Integer({ description: "Attempt of the top-level run after the Retry.", minimum: 1 }),
              failedItems: Type.Optional(Type.Boolean({ description: "True if the Retry set `failedItems`." })),
              fromFailedStep: Type.Optional(Type.Boolean({ description: "True if the Retry set `fromFailedStep`." })),
            },
            { description: "The earlier child WorkflowRun that this attempt continues, with its successful jobs." },
          ),
        ),
        batch: Type.Optional(
          Type.Object(
            {
              name: Type.String({ description: "Name of the Batch.", maxLength: 63 }),
              attempt: Type.Integer({ description: "Attempt of the Batch that the Retry requested.", minimum: 1 }),
            },
            { description: "The earlier Batch that this attempt continues, if the Retry set `failedItems`." },
          ),
        ),
      },
      {
        description:
          "The most recent Retry action that restarted this job. Earlier attempts do not count toward the job's `retry` limit.",
      },
    ),
  ),
  nextAttemptTime: Type.Optional(Time("Earliest time at which the next attempt can start.")),
  collision: Type.Optional(
    Type.Integer({
      description: "Number of name collisions that occurred when creating the job's workspace.",
      minimum: 0,
      maximum: 100,
    }),
  ),
  savedFiles: Type.Optional(
    WorkspaceArchive("Identifies the job's files in the artifact store while the job has no Pod."),
  ),
  moves: Type.Optional(
    AtomicList(JobMove, {
      description: "The most recent moves of the job's files to another Pod.",
      maxItems: maxJobMoves,
    }),
  ),
  cannotMove: Type.Optional(
    Type.String({ description: "Why the job stays on a Pod that it should leave.", maxLength: 1024 }),
  ),
  startTime: Type.Optional(Time("Time at which the job started.")),
  queuedSince: Type.Optional(
    Time("Time since which the job has been waiting behind other work. The job's timeout is paused."),
  ),
  queuedMs: Type.Optional(
    Type.Integer({
      description:
        "Milliseconds for which the job waited behind other work, excluding the current wait. They do not count toward the job's timeout.",
      minimum: 0,
      format: "int64",
    }),
  ),
  ...cleanupTimes("the job was asked to stop"),
  completionTime: Type.Optional(Time("Time at which the job finished.")),
  continued: Type.Optional(
    Type.Boolean({
      description: "True if the job failed, but continue-on-error or a Skip action prevents it from failing the run.",
    }),
  ),
  origin: Type.Optional(JobOrigin),
  reads: Type.Optional(Reads),
  skippedBy: verifiedUser("skipped the job with a Skip action"),
  noRetry: Type.Optional(
    Type.Boolean({
      description:
        "True if work in the job's child WorkflowRun or Batch was rejected, stopped or replaced, or if the job was replaced while it was already stopping. No `retry` setting repeats such a job or its callers.",
    }),
  ),
  outputs: Values("Outputs of the job, which other jobs can read."),
  instances: Type.Optional(
    Type.Integer({
      description: "Number of instances of a matrix job. They appear in `status.jobs` as JOB.0, JOB.1 and so on.",
      minimum: 1,
      maximum: 256,
    }),
  ),
  former: Type.Optional(
    AtomicList(FormerInstance, {
      description:
        "Instances of a matrix job that ran in earlier attempts of the WorkflowRun and are no longer in the matrix.",
      maxItems: maxFormerInstances,
    }),
  ),
  matrix: Type.Optional(Opaque({ description: "Matrix values, if the job is an instance of a matrix job." })),
  formerId,
  workflowRunName: Type.Optional(
    Type.String({ description: "Name of the child WorkflowRun, if the job has `uses`.", maxLength: 63 }),
  ),
  batchName: Type.Optional(
    Type.String({ description: "Name of the child Batch, if the job has `batch`.", maxLength: 63 }),
  ),
  artifacts: Type.Optional(
    MapOf(ArtifactRef, {
      description: "Artifacts that the job produced or its called Workflow returned, by name.",
      maxProperties: maxJobArtifacts,
    }),
  ),
  steps: Type.Optional(
    ListMap(StepStatus, ["name"], { description: "Status of each step of the job.", maxItems: 128 }),
  ),
});
export type JobStatus = Static<typeof JobStatus>;

export const ConcurrencyStatus = Type.Object({
  phase: Enum(["Pending", "InProgress", "Cancelling", "Cancelled"], {
    description: "Phase of the run or job in its concurrency group.",
  }),
  job: Type.Optional(
    Type.String({ description: "ID of the job. Not set if the entry is for the whole run.", maxLength: 72 }),
  ),
  group: Type.String({
    description: "Name of the concurrency group, in lowercase. Groups are scoped to the namespace.",
    maxLength: 256,
  }),
  cancelInProgress: Type.Optional(
    Type.Boolean({ description: "If true, the run or job that is already in progress in the group is cancelled." }),
  ),
  queue: Type.Optional(
    Enum(["max"], {
      description: "If set, the run or job waits behind other pending members instead of replacing them.",
    }),
  ),
  limit: Type.Optional(
    Type.Integer({
      description: "Maximum number of members in progress, including this run or job. Defaults to 1.",
      minimum: 1,
    }),
  ),
  joinTime: Time("Time at which the run or job joined the group."),
  reason: Type.Optional(
    Enum(["ConcurrencyDeadlock"], {
      description: "Set if the run or job was cancelled because it would wait forever.",
    }),
  ),
  message: message(),
});
export type ConcurrencyStatus = Static<typeof ConcurrencyStatus>;

/**
 * The maximum number of recorded WorkflowActions whose own status may not have been written yet. At this limit, further
 * WorkflowActions wait.
 */
export const maxAppliedActions = 32;

/** The maximum number of entries in `status.actionHistory`. */
export const maxActionHistory = 64;

/** The maximum number of names in `status.inputsChangedBy`. Further users are recorded as unknown. */
export const maxInputAuthors = 32;

const ActionHistoryEntry = Type.Object({
  name: Type.String({ description: "Name of the WorkflowAction.", maxLength: 253 }),
  action: Type.String({ description: "Action that was applied.", maxLength: 63 }),
  user: verifiedUser("created the WorkflowAction"),
  at: Time("Time at which the WorkflowAction was applied."),
  attempt: Type.Integer({
    description: "Attempt of the run. For a Retry or a Skip, this is the new attempt.",
    minimum: 1,
  }),
  gates: Type.Optional(Type.String({ description: "Gates that were approved or rejected.", maxLength: 512 })),
  jobs: Type.Optional(Type.String({ description: "Jobs that a Skip action skipped.", maxLength: 512 })),
  message: Type.Optional(
    Type.String({ description: "Comment of a Resume action, or reason of a Stop or Skip action.", maxLength: 1024 }),
  ),
  suppliedOutputs: Type.Optional(Type.Boolean({ description: "True if a Skip action supplied outputs." })),
  fromFailedStep: Type.Optional(Type.Boolean({ description: "True if a Retry continued a job from its failed step." })),
  changedInputs: Type.Optional(Type.Boolean({ description: "True if a Retry changed the value of an input." })),
});
export type ActionHistoryEntry = Static<typeof ActionHistoryEntry>;

/**
 * The maximum number of entries in the stored `status.jobs`. A run with more jobs and instances has
 * `status.jobDetails`.
 */
export const maxListedJobs = 320;

/** The maximum number of pages. It is enough for a status of the maximum size in pages that are half full. */
export const maxJobPages = 256;

const JobDetails = Type.Object(
  {
    pages: AtomicList(Type.String({ maxLength: 63 }), {
      description: "Names of the ControllerRevisions that contain the earlier changes to the jobs, in order.",
      maxItems: maxJobPages,
    }),
    recent: Type.String({ description: "Changes since the last page, in an internal format.", maxLength: 65536 }),
  },
  {
    description:
      "Set if the jobs are too large for the status, in which case `jobs` is only a summary. `krt`, the console and the SDKs load the complete jobs automatically.",
  },
);

const triggerFact = (description: string) => Type.Optional(Type.String({ description, maxLength: 256 }));

export const Trigger = Type.Object(
  {
    runNumber: triggerFact("Value of `github.run_number`."),
    event: triggerFact("Name of the event, such as `push`."),
    ref: triggerFact("Full name of the branch or tag."),
    commit: triggerFact(
      "ID of the commit. If the run uses the latest commit of `ref`, it is set when the first job has started.",
    ),
    actor: triggerFact("Value of `github.actor`."),
  },
  { description: "The event and the commit of the current attempt. Only set for a GitHub workflow." },
);
export type Trigger = Static<typeof Trigger>;

export const WorkflowRunStatus = Type.Object(
  {
    phase: Enum(workflowRunPhases, { description: "Current phase of the WorkflowRun." }),
    observedGeneration: ObservedGeneration(),
    reason: reason(),
    message: message(),
    displayName: Type.Optional(
      Type.String({
        description: "Display name of the run, taken from the Workflow's `run-name` or `name`.",
        maxLength: 256,
      }),
    ),
    trigger: Type.Optional(Trigger),
    ...gitStatusFields,
    concurrency: Type.Optional(
      AtomicList(ConcurrencyStatus, {
        description: "Concurrency groups that the run and its jobs currently belong to.",
        maxItems: maxListedJobs + 1,
      }),
    ),
    suspended: Type.Optional(
      Type.Boolean({ description: "True if the run is suspended, so that nothing new starts." }),
    ),
    attempt: Type.Optional(
      Type.Integer({
        description: "Number of the current attempt. Each Retry or Skip increments it.",
        minimum: 1,
      }),
    ),
    rootAttempt: Type.Optional(
      Type.Integer({ description: "Attempt of the top-level run that last continued this child run.", minimum: 1 }),
    ),
    inputs: Type.Optional(
      Opaque({
        description: "Effective inputs after a Retry action has changed them. They take precedence over `spec.inputs`.",
        maxProperties: 64,
      }),
    ),
    shutdown: Type.Optional(Enum(["Stop", "Terminate"], { description: "The requested shutdown mode." })),
    shutdownInherited: Type.Optional(
      Type.Boolean({
        description:
          "True if only the calling run has requested the shutdown, for example because of `fail-fast`. A Stop, a Terminate or a replacement of this run removes the field, and no caller's `retry` then repeats the run.",
      }),
    ),
    replaced: Type.Optional(
      Type.Boolean({ description: "True if the run was stopped because it lost its place in its concurrency group." }),
    ),
    observedSpecSuspend: Type.Optional(
      Type.Boolean({ description: "True once the controller has applied `spec.suspend`." }),
    ),
    observedSpecShutdown: Type.Optional(
      Enum(["Stop", "Terminate"], {
        description: "The value of `spec.shutdown` that stopped the run. It is not set on new runs.",
      }),
    ),
    appliedActions: Type.Optional(
      ListMap(
        Type.Object({
          uid: Type.String({ description: "UID of the WorkflowAction.", maxLength: 64 }),
          name: ObjectName("Name of the WorkflowAction."),
          action: Type.String({ description: "Action that was requested.", maxLength: 63 }),
          at: Time("Time at which the WorkflowAction was processed."),
          outcome: Enum(["Succeeded", "Failed"], { description: "Outcome of the WorkflowAction." }),
          reason: reason(),
          message: message(),
          causes: Causes(),
        }),
        ["uid"],
        {
          description:
            "WorkflowActions that the controller has processed but may not have marked as finished yet. This list prevents a request from being applied twice.",
          maxItems: maxAppliedActions,
        },
      ),
    ),
    actionHistory: Type.Optional(
      AtomicList(ActionHistoryEntry, {
        description:
          "The most recent WorkflowActions that changed the run, oldest first. If the list is full, entries that only suspended or resumed the run are removed first.",
        maxItems: maxActionHistory,
      }),
    ),
    inputsChangedBy: Type.Optional(
      AtomicList(Type.String({ maxLength: maxIdentityLength }), {
        description:
          "Users who have changed an input with a Retry or supplied outputs with a Skip, and the authors of a reused run. `<unknown>` represents users who were not recorded.",
        maxItems: maxInputAuthors + 1,
      }),
    ),
    reuse: Type.Optional(ReuseStatus),
    restoredFrom: Type.Optional(
      Type.Object(
        {
          uid: Type.String({ description: "UID of the archived WorkflowRun.", maxLength: 64 }),
          originalUid: Type.String({ description: "UID that the run had in its first attempt.", maxLength: 64 }),
        },
        { description: "The archived run from which a Retry action recreated this WorkflowRun." },
      ),
    ),
    expiredArtifacts: Type.Optional(
      AtomicList(
        Type.Object({
          attempt: Type.Optional(
            Type.Integer({ description: "The entry covers the artifacts of this and earlier attempts.", minimum: 1 }),
          ),
          storedBefore: Time(
            "A time between two attempts. The entry covers the artifacts without `runAttempt` that were stored earlier.",
          ),
          retentionSeconds: Type.Integer({
            description: "The entry covers the artifacts whose retention is at most this long.",
            minimum: 1,
            format: "int64",
          }),
        }),
        {
          description:
            "Retentions that had elapsed when a Retry or a Skip reopened the run. Any artifacts that they cover stay expired.",
          maxItems: maxExpiryRecords,
        },
      ),
    ),
    deletedArtifacts: Type.Optional(
      Type.Object(
        {
          attempt: Type.Integer({ description: "The artifacts of this and earlier attempts are deleted.", minimum: 1 }),
          mark: Type.String({
            description: "Value of the annotation `kruntimes.io/artifacts-deleted`.",
            maxLength: 64,
          }),
        },
        { description: "The latest deletion of artifacts before a Retry or a Skip reopened the run." },
      ),
    ),
    sources: Type.Optional(RunSources),
    snapshotRef: Type.Optional(
      Type.Object(
        { name: ObjectName("Name of the ControllerRevision.") },
        { description: "Snapshot of the Workflows and Actions that the run uses." },
      ),
    ),
    rulesVersion: Type.Optional(
      Type.Integer({
        description:
          "Version of the workflow rules with which the run started. The run keeps those rules after an upgrade. Defaults to 1.",
        minimum: 1,
        format: "int32",
      }),
    ),
    ttlSecondsAfterFinished: Type.Optional(
      Type.Integer({
        description: "The Workflow's TTL when the run started. `spec.ttlSecondsAfterFinished` takes precedence.",
        minimum: 0,
        format: "int32",
      }),
    ),
    startTime: Type.Optional(Time("Time at which the run left the `Pending` phase.")),
    stopTime: Type.Optional(Time("Time at which the run timed out. Only set while the run is stopping.")),
    completionTime: Type.Optional(Time("Time at which the run finished.")),
    progress: Type.Optional(
      Type.String({
        description: "Number of finished jobs and total number of jobs, for example `3/5`.",
        maxLength: 16,
      }),
    ),
    jobResults: Type.Optional(
      Type.String({
        description:
          "Number of successful jobs, total number of jobs, and the jobs that failed, were rejected at a gate or were cancelled, for example `1/4, 3 failed`. Only set if there is such a job.",
        maxLength: 64,
      }),
    ),
    jobCounts: Type.Optional(
      Type.String({
        description:
          "Like `jobResults` or `progress`, but counts the skipped jobs separately, for example `5/7, 2 skipped`. Only set if a job was skipped.",
        maxLength: 64,
      }),
    ),
    waiting: Type.Optional(
      Type.Object(
        {
          reason: Type.String({ description: "Machine-readable reason for the wait.", maxLength: 63 }),
          message: Type.String({ description: "Which job is waiting, and why.", maxLength: 4096 }),
        },
        {
          description:
            "Set while the run or a job is waiting for a Runtime, a Pod, a workspace or a concurrency group.",
        },
      ),
    ),
    outputs: Values("Outputs of the Workflow."),
    artifacts: Type.Optional(
      MapOf(ArtifactRef, { description: "Artifact outputs of the Workflow, by name.", maxProperties: maxJobArtifacts }),
    ),
    jobs: Type.Optional(MapOf(JobStatus, { description: "Status of each job, by ID.", maxProperties: maxListedJobs })),
    jobDetails: Type.Optional(JobDetails),
    ...HistoryFields(),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Observed state of the WorkflowRun.", default: { phase: "Pending" } },
);
export type WorkflowRunStatus = Static<typeof WorkflowRunStatus>;
export type AppliedAction = NonNullable<WorkflowRunStatus["appliedActions"]>[number];

export interface WorkflowRun extends Resource<WorkflowRunSpec, WorkflowRunStatus> {}
