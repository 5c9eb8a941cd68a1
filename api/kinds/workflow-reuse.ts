/** The schemas with which a WorkflowRun adopts the results of an earlier run. */

import { type Static, Type } from "@sinclair/typebox";
import { maxListedChanges } from "../artifacts/comparison.ts";
import { AtomicList, Enum, ObjectName } from "../schema/kind.ts";

const maxJobs = 64;

export const JobIds = (description: string) =>
  AtomicList(Type.String({ minLength: 1, maxLength: 63 }), { description, minItems: 1, maxItems: maxJobs });

const Uid = (description: string) => Type.String({ description, minLength: 1, maxLength: 64 });

export const ReuseSpec = Type.Object(
  {
    name: ObjectName("Name of a finished run of the same Workflow, in the cluster or in the archive."),
    uid: Type.Optional(Uid("UID of that run. Defaults to the newest run with the name.")),
    rerun: Type.Optional(JobIds("Jobs that run even if their results are still valid.")),
    keep: Type.Optional(JobIds("Jobs whose results are kept even if their definition, inputs or files have changed.")),
  },
  {
    description:
      "Adopts the results of an earlier run that are still valid, and runs only the other jobs. This field cannot be changed.",
  },
);
export type ReuseSpec = Static<typeof ReuseSpec>;

export const JobOrigin = Type.Object(
  { name: ObjectName("Name of the WorkflowRun."), uid: Uid("UID of the WorkflowRun.") },
  { description: "The earlier run in which the job ran, if this run has adopted its result." },
);
export type JobOrigin = Static<typeof JobOrigin>;

export const PlannedJob = Type.Object({
  id: Type.String({ description: "ID of the job.", maxLength: 63 }),
  decision: Enum(["Run", "Keep", "LeaveOut"], {
    description: "What the run does with the job. A matrix that keeps only some of its instances has `Run`.",
  }),
  message: Type.String({ description: "Explains the decision.", maxLength: 512 }),
  changes: Type.Optional(
    AtomicList(Type.String({ maxLength: 128 }), {
      description:
        "The files, inputs and definitions that have changed since a kept result was computed, and may affect it. If set, a fresh run could have a different result.",
      maxItems: 8,
    }),
  ),
  keptItems: Type.Optional(
    Type.Object(
      {
        batchName: Type.String({ description: "Name of the job's Batch in the reused run.", maxLength: 63 }),
        runAttempt: Type.Integer({ description: "Attempt of this run that made the plan.", minimum: 1 }),
      },
      { description: "Set if a job with `batch` keeps its successful items, and runs only the other items." },
    ),
  ),
});
export type PlannedJob = Static<typeof PlannedJob>;

export const ReuseStatus = Type.Object(
  {
    name: ObjectName("Name of the reused run."),
    uid: Uid("UID of the reused run."),
    attempt: Type.Integer({ description: "Attempt of the reused run.", minimum: 1 }),
    comparedOn: Type.Optional(
      ObjectName("Runtime that compares the sources and ConfigMap values, if they can differ."),
    ),
    changedFiles: Type.Optional(
      AtomicList(Type.String({ maxLength: 4096 }), {
        description: "Files of the source that were added, edited or removed since the reused run.",
        maxItems: maxListedChanges,
      }),
    ),
    sameSource: Type.Optional(Type.Boolean({ description: "True if both runs have the same source." })),
    jobs: Type.Optional(
      AtomicList(PlannedJob, {
        description: "Why each job runs or is kept. It is set when the sources have been compared.",
        maxItems: maxJobs,
      }),
    ),
    inheritedInputs: Type.Optional(
      AtomicList(Type.String({ maxLength: 253 }), {
        description: "Names of the inputs that have the value or the upload that was given to the reused run.",
        maxItems: 256,
      }),
    ),
    packages: Type.Optional(Type.String({ description: "Not set on new runs.", maxLength: 512 })),
    confirmed: Type.Optional(
      Type.Boolean({
        description: "True if the reused run still had its artifacts after they were adopted. Jobs start after that.",
      }),
    ),
  },
  { description: "The plan of a run that has `spec.reuse`." },
);
export type ReuseStatus = Static<typeof ReuseStatus>;
