/** The views of a WorkflowRun that the SDKs return to programs that know nothing about Kubernetes. */
import { Type } from "@sinclair/typebox";
import { Count, Flag, type Infer, Model, Text } from "../schema/contract.ts";
import { Enum, MapOf, Time } from "../schema/kind.ts";
import { jobPhases, stepPhases, workflowRunPhases } from "../workflows/phases.ts";

const Values = (description: string) => MapOf(Type.String(), { description });

const explanation = {
  reason: Type.Optional(Text("A machine-readable reason for the phase.")),
  message: Type.Optional(Text("A human-readable explanation of the phase.")),
};

export const StepInfo = Model("StepInfo", "The state of a step.", {
  name: Text("The ID of the step."),
  phase: Enum(stepPhases, { description: "The current phase. A gate that waits for approval is `Suspended`." }),
  ...explanation,
  exitCode: Type.Optional(Type.Integer({ description: "The exit code of the program, if it has exited." })),
  outputs: Values("The outputs of the step."),
});
export type StepInfo = Infer<typeof StepInfo>;

export const JobInfo = Model("JobInfo", "The state of a job.", {
  phase: Enum(jobPhases, { description: "The current phase." }),
  ...explanation,
  attempt: Count("The number of the current attempt, starting at 1."),
  outputs: Values("The outputs of the job."),
  steps: Type.Array(StepInfo, { description: "The steps of the current attempt." }),
  workflowRun: Type.Optional(Text("If the job calls a Workflow, the name of the WorkflowRun that it created.")),
  keptFrom: Type.Optional(Text("If the job's result was reused, the name of the WorkflowRun in which the job ran.")),
});
export type JobInfo = Infer<typeof JobInfo>;

export const Gate = Model("Gate", "A step that is waiting for approval.", {
  workflowRun: Text("The WorkflowRun to resume or stop. For a gate in a called Workflow, this is the child run."),
  name: Text("`JOB/STEP`, which you pass as the option `gate`."),
  job: Text("The ID of the job."),
  step: Text("The ID of the step."),
  message: Type.Optional(Text("The message for the approver.")),
  selector: Type.Optional(
    Text("A node field selector for this request only. It no longer matches if the gate asks again."),
  ),
});
export type Gate = Infer<typeof Gate>;

export const JobArtifact = Model("JobArtifact", "A file or directory that a job has stored.", {
  job: Text("The ID of the job."),
  name: Text("The name of the artifact."),
  type: Enum(["File", "Directory"], { description: "A directory is stored as a gzip-compressed tar archive." }),
  sizeBytes: Count("The size of the stored file or archive, in bytes."),
  digest: Text("The digest of the contents: `sha256:` followed by 64 hexadecimal digits."),
});
export type JobArtifact = Infer<typeof JobArtifact>;

export const PlannedJobInfo = Model("PlannedJobInfo", "What a run that reuses results does with one job.", {
  id: Text("The ID of the job."),
  decision: Enum(["Run", "Keep", "LeaveOut"], { description: "Whether the job runs, is kept, or is not selected." }),
  message: Text("The reason for the decision."),
  changes: Type.Array(Type.String(), {
    description:
      "What has changed since a kept result was computed. If not empty, a fresh run could have another result.",
  }),
});
export type PlannedJobInfo = Infer<typeof PlannedJobInfo>;

export const ReuseInfo = Model(
  "ReuseInfo",
  "The plan of a run that reuses results. Secrets and images are not compared.",
  {
    name: Text("The name of the reused WorkflowRun."),
    changedFiles: Type.Array(Type.String(), { description: "The source files that were added, edited or removed." }),
    jobs: Type.Array(PlannedJobInfo, { description: "Why each job runs or is kept." }),
  },
);
export type ReuseInfo = Infer<typeof ReuseInfo>;

export const WorkflowRunInfo = Model(
  "WorkflowRunInfo",
  "A snapshot of a WorkflowRun. It does not update when the run changes.",
  {
    name: Text("The name of the WorkflowRun."),
    namespace: Text("The namespace of the WorkflowRun."),
    uid: Type.Optional(Text("The UID of the WorkflowRun. It identifies an archived run even if its name was reused.")),
    fromArchive: Type.Optional(Flag("Whether the run was read from the archive.")),
    labels: Values("The labels of the WorkflowRun."),
    phase: Enum(workflowRunPhases, { description: "The current phase. A run that was stopped ends as `Failed`." }),
    done: Flag("Whether the run has finished, successfully or not."),
    succeeded: Flag("Whether the phase is `Succeeded`."),
    ...explanation,
    outputs: Values("The outputs of the Workflow."),
    jobs: MapOf(JobInfo, { description: "The jobs, by ID." }),
    gates: Type.Array(Gate, { description: "The waiting gates of this run, without the gates of called Workflows." }),
    artifacts: Type.Array(JobArtifact, { description: "The artifacts that the jobs have stored." }),
    startTime: Type.Optional(Time("The time at which the run left the `Pending` phase.")),
    completionTime: Type.Optional(Time("The time at which the run finished.")),
    jobsIncomplete: Type.Optional(
      Flag(
        "True if the jobs, gates and artifacts are only a summary, because a large run could not be read completely.",
      ),
    ),
    reuse: Type.Optional(ReuseInfo),
  },
);
export type WorkflowRunInfo = Infer<typeof WorkflowRunInfo>;

export const ActionResult = Model(
  "ActionResult",
  "The result of an action on a WorkflowRun. `run` is set if you waited and have permission to read the run.",
  {
    action: Text("The name of the WorkflowAction, which records who requested the action."),
    message: Type.Optional(Text("What the action changed. Not set if you did not wait.")),
    run: Type.Optional(WorkflowRunInfo),
  },
);
export type ActionResult = Infer<typeof ActionResult>;
