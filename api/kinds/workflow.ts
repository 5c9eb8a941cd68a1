import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import { AnyValue, AtomicList, Conditions, ObservedGeneration, Time } from "../schema.ts";
import { Concurrency, Defaults, Env, foreign, Inputs, Jobs, Outputs, StepSpec } from "./job.ts";

export const WorkflowSpec = Type.Object(
  {
    inputs: Inputs(),
    outputs: Outputs(),
    env: Env(),
    jobs: Jobs("Jobs by id."),
    on: Type.Optional(
      AnyValue({ description: "`schedule`, and the inputs of `workflow_dispatch` and `workflow_call`." }),
    ),
    true: Type.Optional(AnyValue({ description: "The key `on` as YAML 1.1 reads it, and with it kubectl." })),
    name: Type.Optional(
      Type.String({ description: "What its runs are shown as, without `run-name`.", maxLength: 256 }),
    ),
    description: foreign(),
    "run-name": Type.Optional(
      Type.String({ description: "What a run is shown as; may have expressions.", maxLength: 1024 }),
    ),
    permissions: foreign(),
    concurrency: Concurrency(),
    defaults: Defaults(),
  },
  { description: "A template for WorkflowRuns." },
);
export type WorkflowSpec = Static<typeof WorkflowSpec>;

export const ActionSpec = Type.Object(
  {
    inputs: Inputs(),
    outputs: Outputs(),
    env: Env(),
    steps: AtomicList(StepSpec, { description: "Steps; each has `run`.", minItems: 1, maxItems: 128 }),
    runs: foreign(),
    name: foreign(),
    author: foreign(),
    description: foreign(),
    branding: foreign(),
  },
  { description: "Steps that jobs use by name." },
);
export type ActionSpec = Static<typeof ActionSpec>;

const ObservedSchedule = Type.Object({
  cron: Type.String({ description: "The cron line of the entry.", maxLength: 256 }),
  hash: Type.String({ description: "Hash of the whole entry, which changes when you edit the entry.", maxLength: 64 }),
  since: Time("When the entry was added or last edited. Only later times start a run."),
});
export type ObservedSchedule = Static<typeof ObservedSchedule>;

export const WorkflowStatus = Type.Object(
  {
    observedGeneration: ObservedGeneration(),
    jobs: Type.Optional(Type.Integer({ description: "Number of jobs.", minimum: 0 })),
    lastScheduleTime: Type.Optional(Time("The last time of `on.schedule` for which a run was started.")),
    schedules: Type.Optional(
      AtomicList(ObservedSchedule, {
        description: "The entries of `on.schedule` that the controller has observed.",
        maxItems: 16,
      }),
    ),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Whether it compiles." },
);
export type WorkflowStatus = Static<typeof WorkflowStatus>;

export const ActionStatus = Type.Object(
  {
    observedGeneration: ObservedGeneration(),
    steps: Type.Optional(Type.Integer({ description: "Number of steps.", minimum: 0 })),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Whether it compiles." },
);
export type ActionStatus = Static<typeof ActionStatus>;

export interface Workflow extends Resource<WorkflowSpec, WorkflowStatus> {}
export interface Action extends Resource<ActionSpec, ActionStatus> {}
