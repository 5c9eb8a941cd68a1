import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import { AnyValue, AtomicList, Conditions, Duration, Enum, ObservedGeneration, Time } from "../schema/kind.ts";
import { WorkflowGithub } from "./github.ts";
import {
  Concurrency,
  Defaults,
  Env,
  Expression,
  foreign,
  Inputs,
  Jobs,
  Outputs,
  StepSpec,
  scalarInputTypes,
  workflowInputTypes,
} from "./job.ts";
import { WorkflowSource } from "./workflow-source.ts";

export const WorkflowSpec = Type.Object(
  {
    inputs: Inputs(workflowInputTypes),
    outputs: Outputs({
      value: Type.Optional(
        Expression("Expression that computes the output from the jobs. Set either `value` or `from`."),
      ),
      from: Type.Optional(Expression("Artifact to return, as `jobs.JOB.artifacts.NAME`.", 512)),
    }),
    env: Env(),
    source: Type.Optional(WorkflowSource),
    jobs: Jobs("Jobs of the Workflow, by ID."),
    on: Type.Optional(
      AnyValue({
        description:
          "Triggers of the Workflow. `schedule` is a list of entries with the keys `cron` (required), `timeZone` (or `timezone`), `inputs`, `concurrencyPolicy` (`Allow`, `Forbid` or `Replace`), `startingDeadlineSeconds`, `suspend`, `successfulJobsHistoryLimit` and `failedJobsHistoryLimit`. `webhook` starts a run for an HTTP request, and has the keys `if` (a condition), `inputs` (expressions over `body` and `headers`), `key` (identifies duplicates) and `duplicateWindow`. `workflow_dispatch` can declare `inputs`, and `workflow_call` can declare `inputs` and `outputs`.",
      }),
    ),
    true: Type.Optional(
      AnyValue({
        description: "Alias for `on`. YAML 1.1 parsers, including kubectl, read an unquoted `on` key as `true`.",
      }),
    ),
    name: Type.Optional(
      Type.String({
        description: "Display name for runs of this Workflow. Used if `run-name` is not set.",
        maxLength: 256,
      }),
    ),
    description: foreign(),
    "run-name": Type.Optional(
      Type.String({
        description: "Display name for each run of this Workflow. Can contain expressions.",
        maxLength: 1024,
      }),
    ),
    permissions: foreign(),
    concurrency: Concurrency(),
    timeout: Type.Optional(Duration("Maximum duration of each run, unless the WorkflowRun sets `spec.timeout`.")),
    ttlSecondsAfterFinished: Type.Optional(
      Type.Integer({
        description:
          "Number of seconds after a run finishes before it is deleted, unless the WorkflowRun sets `spec.ttlSecondsAfterFinished`. A run that another run has called is deleted with its caller instead.",
        minimum: 0,
        format: "int32",
      }),
    ),
    defaults: Defaults(),
    github: Type.Optional(WorkflowGithub),
  },
  { description: "A template for WorkflowRuns." },
);
export type WorkflowSpec = Static<typeof WorkflowSpec>;

export const ActionSpec = Type.Object(
  {
    inputs: Inputs(scalarInputTypes),
    outputs: Outputs({ value: Expression("Expression that computes the output from the steps.") }),
    env: Env(),
    steps: AtomicList(StepSpec, {
      description: "Steps of the Action. Each step must have `run`.",
      minItems: 1,
      maxItems: 128,
    }),
    runs: foreign(),
    name: foreign(),
    author: foreign(),
    description: foreign(),
    branding: foreign(),
  },
  { description: "Reusable steps that a job can run with `uses`." },
);
export type ActionSpec = Static<typeof ActionSpec>;

const ObservedSchedule = Type.Object({
  id: Type.Optional(
    Type.String({
      description:
        "Identity of the entry, which stays the same when the entry is moved or edited. Its runs have this value in the label `workflows.kruntimes.io/schedule-id`.",
      maxLength: 63,
    }),
  ),
  initialIndex: Type.Optional(
    Type.Integer({
      description:
        "Index of the entry when the schedules of the Workflow first got IDs. It identifies the runs that have no ID label. Absent for entries that were added later.",
      minimum: 0,
    }),
  ),
  cron: Type.String({ description: "Cron expression of the schedule entry.", maxLength: 256 }),
  hash: Type.String({ description: "Hash of the schedule entry, which is used to detect edits.", maxLength: 64 }),
  inputsHash: Type.Optional(
    Type.String({
      description: "Hash of the entry's inputs, which is used to recognize an edited entry.",
      maxLength: 64,
    }),
  ),
  concurrencyPolicy: Type.Optional(
    Type.String({
      description: "Concurrency policy of the entry, which is used to recognize an edited entry.",
      maxLength: 16,
    }),
  ),
  lastScheduleTime: Type.Optional(Time("Most recent scheduled time for which the entry started a run.")),
  lastSuccessTime: Type.Optional(Time("Most recent time at which a run of the entry succeeded.")),
  lastFailureTime: Type.Optional(
    Time("Most recent time at which a run of the entry ended without success, unless a user stopped the run."),
  ),
  since: Time("Only scheduled times after this time start a run. It is set when the entry is added or edited."),
});
export type ObservedSchedule = Static<typeof ObservedSchedule>;

/**
 * The number of assignments that a Workflow remembers. It exceeds the number of runs that the controller starts at
 * once.
 */
export const maxNumberedRuns = 16;

const NumberedRun = Type.Object({
  uid: Type.String({ description: "UID of the WorkflowRun.", maxLength: 64 }),
  number: Type.Integer({ description: "Value of `github.run_number` in the run.", minimum: 1 }),
});

const LastRun = Type.Object(
  {
    name: Type.String({ description: "Name of the WorkflowRun, which may have been deleted.", maxLength: 253 }),
    result: Enum(["Succeeded", "Failed", "TimedOut", "Stopped"], { description: "How the run ended." }),
    completionTime: Time("Time at which the run finished."),
  },
  { description: "The top-level run that finished most recently. It is updated at most every 10 seconds." },
);
export type LastRun = Static<typeof LastRun>;

export const WorkflowStatus = Type.Object(
  {
    observedGeneration: ObservedGeneration(),
    jobs: Type.Optional(Type.Integer({ description: "Number of jobs.", minimum: 0 })),
    lastRun: Type.Optional(LastRun),
    lastSuccessTime: Type.Optional(Time("Most recent time at which a top-level run succeeded.")),
    lastFailureTime: Type.Optional(
      Time("Most recent time at which a top-level run failed or timed out, or a scheduled run was replaced."),
    ),
    lastScheduleTime: Type.Optional(Time("Most recent time in `on.schedule` for which a run was started.")),
    nextScheduleTime: Type.Optional(
      Time("Next time in `on.schedule`. Absent if the Workflow is invalid or all of its entries are suspended."),
    ),
    schedule: Type.Optional(
      Type.String({
        description: "Summary of `on.schedule` for display: the cron line, time zone and suspension of each entry.",
        maxLength: 1024,
      }),
    ),
    schedules: Type.Optional(
      AtomicList(ObservedSchedule, {
        description: "The entries of `on.schedule` that the controller has observed.",
        maxItems: 16,
      }),
    ),
    numberedRuns: Type.Optional(
      AtomicList(NumberedRun, {
        description: "The most recent runs of a GitHub workflow, oldest first. The next run gets the next number.",
        maxItems: maxNumberedRuns,
      }),
    ),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Observed state of the Workflow, including whether it is valid." },
);
export type WorkflowStatus = Static<typeof WorkflowStatus>;

export const ActionStatus = Type.Object(
  {
    observedGeneration: ObservedGeneration(),
    steps: Type.Optional(Type.Integer({ description: "Number of steps.", minimum: 0 })),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Observed state of the Action, including whether it is valid." },
);
export type ActionStatus = Static<typeof ActionStatus>;

export interface Workflow extends Resource<WorkflowSpec, WorkflowStatus> {}
export interface Action extends Resource<ActionSpec, ActionStatus> {}
