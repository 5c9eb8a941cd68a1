/** The requests and responses of the console's routes. The page imports only their types, through protocol.ts. */
import { Type } from "@sinclair/typebox";
import type { Approvers, StepSpec } from "#api/kinds/job.ts";
import { type WorkflowActionParameters, workflowActionVerbs } from "#api/kinds/workflow-action.ts";
import { Closed, Count, Flag, type Infer, Model, Resource, Text } from "#api/schema/contract.ts";
import { Enum, MapOf, Time } from "#api/schema/kind.ts";

export const LoginRequest = Type.Object(
  {
    token: Type.String({
      description: "A Kubernetes bearer token.",
      pattern: "\\S",
      "x-expected": "a Kubernetes token to log in",
    }),
  },
  { "x-expected": "a Kubernetes token to log in" },
);

export const SessionInfo = Model("SessionInfo", "The login of the viewer.", {
  user: Type.Optional(Text("The viewer's user name in the cluster. Absent if the cluster does not report it.")),
  server: Text("The address of the API server."),
  namespace: Text("The namespace that the page shows first."),
  own: Flag("Whether the console runs on the viewer's machine, with the viewer's kubeconfig."),
  refreshInMs: Type.Optional(
    Type.Number({
      description: "When the page should refresh its token, in milliseconds from now. Absent without a refresh token.",
    }),
  ),
});
export type SessionInfo = Infer<typeof SessionInfo>;

export const OverflowCookie = Model(
  "OverflowCookie",
  "An encrypted part of a login that is too large for response headers, so the page has to store it.",
  {
    name: Text("The name of the cookie."),
    value: Text("Empty to delete a cookie that is left over from a longer token."),
    path: Text("The path of the cookie."),
    maxAgeMs: Type.Number({ description: "The lifetime of the cookie in milliseconds." }),
  },
);
export type OverflowCookie = Infer<typeof OverflowCookie>;

export const OverflowCookies = Type.Object({ cookies: Type.Array(OverflowCookie) });
export type OverflowCookies = Infer<typeof OverflowCookies>;

export const Logins = Model("Logins", "The login methods other than a token.", {
  singleSignOn: Flag("Whether users can log in through `GET /login?to=PATH`."),
  linkOnly: Type.Optional(
    Type.Literal(true, {
      description: "The console was started by `krt console`, so only the link that it printed logs a user in.",
    }),
  ),
});
export type Logins = Infer<typeof Logins>;

export const PlannedStep = Model("PlannedStep", "A step as it was defined.", {
  name: Text("The ID of the step."),
  title: Type.Optional(
    Text("The step's `name` as it was written, if that differs from its ID. It can contain expressions."),
  ),
  chart: Enum(["step", "step-gate", "step-action"], { description: "The statechart that drives the step." }),
  script: Type.Optional(Text("The step's `run` as it was written.")),
  answers: Type.Optional(
    Resource<NonNullable<NonNullable<StepSpec["suspend"]>["outputs"]>>("The values that a gate asks for, by name."),
  ),
});
export type PlannedStep = Infer<typeof PlannedStep>;

const job = {
  id: Text("The ID of the job."),
  needs: Type.Array(Type.String(), { description: "The IDs of the jobs that the job depends on." }),
};

export const PlannedJob = Model("PlannedJob", "A job of a WorkflowRun as it was defined.", {
  ...job,
  title: Type.Optional(Text("The job's `name`, which can contain expressions.")),
  timeout: Type.Optional(Text("The job's `timeout`.")),
  workflowTimeout: Type.Optional(Text("The `timeout` of the job's Workflow.")),
  outputs: Type.Optional(Type.Array(Type.String(), { description: "The names of the job's outputs." })),
  steps: Type.Array(PlannedStep),
});
export type PlannedJob = Infer<typeof PlannedJob>;

export const WorkflowOutline = Model("WorkflowOutline", "The graph and the schedule of a Workflow.", {
  jobs: Type.Array(Type.Object({ ...job, detail: Text("A few words about what the job does.") }), {
    description: "The jobs in dependency order.",
  }),
  upcoming: Type.Array(Time("A scheduled time."), { description: "The next scheduled times." }),
});
export type WorkflowOutline = Infer<typeof WorkflowOutline>;

export const Permissions = Model("Permissions", "What the user may create in a namespace.", {
  act: Flag("Whether the user may create WorkflowActions."),
  start: Flag("Whether the user may create WorkflowRuns."),
});
export type Permissions = Infer<typeof Permissions>;

export const GateApproval = Model("GateApproval", "Who may approve a waiting gate that has `approvers`.", {
  job: Text("The ID of the job or matrix instance."),
  step: Text("The ID of the gate."),
  approvers: Resource<Approvers>("The gate's `approvers`."),
  denial: Type.Optional(Text("Why the user may not approve the gate. Absent if the user may, or is unknown.")),
});
export type GateApproval = Infer<typeof GateApproval>;

export const RunPermissions = Model("RunPermissions", "What the user may do with one Run.", {
  cancel: Flag("Whether the user may cancel the Run."),
  connect: Flag("Whether the user may connect to the session."),
  call: Flag("Whether the user may call the function."),
});
export type RunPermissions = Infer<typeof RunPermissions>;

export const FunctionPermissions = Model("FunctionPermissions", "What the user may do with one Function.", {
  call: Flag("Whether the user may call the Function."),
  rollback: Flag("Whether the user may roll the Function back."),
});
export type FunctionPermissions = Infer<typeof FunctionPermissions>;

export const BatchPermissions = Model("BatchPermissions", "What the user may do with one Batch.", {
  change: Flag("Whether the user may cancel and retry the Batch."),
});
export type BatchPermissions = Infer<typeof BatchPermissions>;

export const WorkflowPermissions = Model("WorkflowPermissions", "What the user may do with one Workflow.", {
  change: Flag("Whether the user may pause and resume the Workflow's schedule."),
});
export type WorkflowPermissions = Infer<typeof WorkflowPermissions>;

const ErrorExample = Type.Object({
  index: Count("The position of the item, starting at 0."),
  item: Text("The start of the item."),
  message: Text("The item's error."),
  stderr: Text("The end of the item's standard error."),
  stdout: Type.Optional(Text("The end of the item's standard output.")),
  files: Type.Optional(Count("The number of files that the item left, if there are any.")),
});

export const ItemErrors = Model("ItemErrors", "The errors of a Batch's failed items, grouped by cause.", {
  groups: Type.Array(
    Type.Object({
      reason: Text("A machine-readable reason."),
      message: Text("The error of the first example."),
      count: Count("The number of items."),
      examples: Type.Array(ErrorExample),
    }),
    { description: "The most frequent causes, largest first." },
  ),
  others: Count("The number of failed items that are in no group."),
});
export type ItemErrors = Infer<typeof ItemErrors>;

export const DirectoryListing = Model("DirectoryListing", "The files in a directory artifact.", {
  files: Type.Array(
    Type.Object({ path: Text("The path within the directory."), sizeBytes: Count("The size of the file.") }),
  ),
  hasMore: Flag("Whether the directory has more files than are listed."),
});
export type DirectoryListing = Infer<typeof DirectoryListing>;

const ConfirmedPlan = Type.Optional(
  Text(
    "Identifies the preview that the user has confirmed. If the plan has changed since, the request fails with 409.",
  ),
);

export const StartRequest = Type.Object({
  inputs: Type.Optional(MapOf(Type.Unknown(), { description: "The inputs as the user typed them." })),
  from: Type.Optional(
    Type.String({
      description: "The name or UID of an earlier run of the Workflow, whose other settings the new run copies.",
      minLength: 1,
      maxLength: 253,
    }),
  ),
  reuse: Type.Optional(
    Type.String({
      description:
        "The name or UID of a finished run of the Workflow, whose inputs, scheduled time and valid results the new run takes over. It cannot be combined with `from`.",
      minLength: 1,
      maxLength: 253,
    }),
  ),
  plan: ConfirmedPlan,
});
export type StartRequest = Infer<typeof StartRequest>;

export const ActionRequest = Type.Object({
  action: Enum(workflowActionVerbs, { description: "What to do with the WorkflowRun." }),
  parameters: Type.Optional(
    Resource<WorkflowActionParameters>(
      "The field `resume`, `stop`, `retry` or `skip` of the WorkflowAction. The API server validates it.",
    ),
  ),
  plan: ConfirmedPlan,
});

const overrides = {
  ignoreCleanup: Type.Optional(Flag("Whether finished work is kept even after a cleanup step or job has run.")),
  ignoreContinuation: Type.Optional(Flag("Whether the action applies even if a later run has continued the run.")),
};

export const PreviewRequest = Closed({
  retry: Type.Optional(
    Closed({
      nodeFieldSelector: Type.Optional(Type.String({ description: "Selects the jobs.", maxLength: 1024 })),
      restartSuccessful: Type.Optional(Flag("Whether the selected jobs run again even if they succeeded.")),
      failedItems: Type.Optional(Flag("Whether batch jobs keep their successful items.")),
      fromFailedStep: Type.Optional(Flag("Whether jobs keep their finished steps.")),
      ...overrides,
    }),
  ),
  skip: Type.Optional(
    Closed({
      nodeFieldSelector: Type.String({ description: "Selects the jobs.", maxLength: 1024 }),
      outputParameters: Type.Optional(MapOf(Type.String(), { description: "The outputs of the skipped jobs." })),
      message: Type.Optional(Type.String({ description: "Why the jobs are skipped.", maxLength: 1024 })),
      ...overrides,
    }),
  ),
});

export const ScheduleRequest = Closed({
  index: Count("The position of the entry in `on.schedule`, starting at 0."),
  generation: Count("The generation of the Workflow to which the position refers."),
  suspend: Flag("Whether to pause the entry."),
});

export const ActionResult = Type.Object({
  action: Text("The name of the WorkflowAction."),
  message: Type.Optional(Text("What the action did.")),
});

export const CancelRequest = Type.Object({
  message: Type.Optional(Type.String({ description: "Why the Run is cancelled.", maxLength: 1024 })),
});

export const RollbackRequest = Type.Object({ revision: Count("The revision to restore.") });

export const FilesRequest = Type.Object({
  path: Type.Optional(
    Type.String({ description: "The directory. Defaults to the working directory.", maxLength: 4096 }),
  ),
  after: Type.Optional(Type.String({ description: "The value of `next` in the previous page.", maxLength: 4096 })),
});

export const TestCall = Type.Object({
  body: Type.Optional(Text("The input for the function.")),
  contentType: Type.Optional(
    Type.String({
      description: "The media type of the input. Defaults to `application/json`.",
      pattern: "^[ -~]{0,256}$",
      "x-expected": "at most 256 printable ASCII characters",
    }),
  ),
});
export type TestCall = Required<Infer<typeof TestCall>>;

export const TestCallResult = Model(
  "TestCallResult",
  "The outcome of a call. A stream that fails partway has both a response and a failure.",
  {
    durationMs: Type.Number({ description: "The duration of the call in milliseconds." }),
    response: Type.Optional(
      Type.Object({
        code: Count("The HTTP status code."),
        contentType: Text("The media type of the body."),
        sizeBytes: Count("The number of bytes that were read."),
        text: Type.Optional(Text("The body. Absent if it is not UTF-8.")),
      }),
    ),
    failure: Type.Optional(
      Type.Object({
        message: Text("What failed."),
        advice: Type.Optional(Text("What to do.")),
        trace: Type.Optional(Text("The stack trace of the handler.")),
      }),
    ),
  },
);
export type TestCallResult = Infer<typeof TestCallResult>;

export const ContinuationResponse = Type.Object({
  run: Type.Optional(
    Type.Object({
      name: Text("The name of the later run."),
      uid: Text("Its UID."),
      outcome: Text("Its phase in parentheses, and whether it is a trial."),
    }),
  ),
});
export type ContinuationResponse = Infer<typeof ContinuationResponse>;
