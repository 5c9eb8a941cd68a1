/** The results of a run's jobs, without their steps. The page imports only the types. */
import { Type } from "@sinclair/typebox";
import { Count, Flag, type Infer, Model, Resource, Text } from "#api/schema/contract.ts";
import { Enum } from "#api/schema/kind.ts";
import { jobPhases } from "#api/workflows/phases.ts";

const matrix = Type.Optional(Resource<unknown>("The values of the matrix instance."));

const JobFailure = Model("JobFailure", "Why a job failed.", {
  job: Text("The ID of the job or matrix instance."),
  matrix,
  step: Type.Optional(Text("The name of the step, after the name of the step that uses its Action and a slash.")),
  message: Text("The error. For a program that failed, this is its exit code and the last error that it printed."),
});
export type JobFailure = Infer<typeof JobFailure>;

const JobResult = Model("JobResult", "The state of a job or matrix instance in its latest attempt.", {
  id: Text("The ID of the job, or `JOB.INDEX` for a matrix instance."),
  phase: Enum(jobPhases, { description: "The phase of the job." }),
  matrix,
  continued: Type.Optional(Flag("Whether the job failed without failing its run.")),
  durationMs: Type.Optional(Count("How long the job ran, in milliseconds. Absent until the job has finished.")),
});
export type JobResult = Infer<typeof JobResult>;

export const RunResults = Model("RunResults", "The results of the jobs of one WorkflowRun.", {
  uid: Type.Optional(Text("The UID of the run. Absent if the run could not be read.")),
  jobs: Type.Array(JobResult),
  failures: Type.Array(JobFailure, { description: "The failures, earliest first." }),
  error: Type.Optional(
    Type.Object(
      { code: Count("The HTTP status code."), message: Text("What failed.") },
      { description: "Why some or all jobs are missing." },
    ),
  ),
});
export type RunResults = Infer<typeof RunResults>;
