import { type Static, Type } from "@sinclair/typebox";
import { maxIdentityLength, maxRequesterGroups } from "../kubernetes/identity.ts";
import type { Resource } from "../meta.ts";
import {
  AtomicList,
  Causes,
  Conditions,
  Enum,
  immutable,
  MapOf,
  ObjectName,
  ObservedGeneration,
  Opaque,
  reasonAndMessage,
  Time,
} from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";

export const workflowActionPhases = ["Pending", "Succeeded", "Failed"] as const;

/** The actions that the workflow controller supports. The schema of `spec.action` allows future additions. */
export const workflowActionVerbs = ["Suspend", "Resume", "Stop", "Terminate", "Retry", "Skip"] as const;
export type WorkflowActionVerb = (typeof workflowActionVerbs)[number];

export const isWorkflowActionVerb = (action: string): action is WorkflowActionVerb =>
  workflowActionVerbs.some((verb) => verb === action);

interface VerbTraits {
  /** The field of the spec that holds the verb's parameters, if it has any. */
  readonly field: string | undefined;
  /** Whether the verb begins another attempt of a finished run, which may exist only in the archive. */
  readonly reopensRun: boolean;
}

const traits = {
  Suspend: { field: undefined, reopensRun: false },
  Resume: { field: "resume", reopensRun: false },
  Stop: { field: "stop", reopensRun: false },
  Terminate: { field: undefined, reopensRun: false },
  Retry: { field: "retry", reopensRun: true },
  Skip: { field: "skip", reopensRun: true },
} as const satisfies Record<WorkflowActionVerb, VerbTraits>;

export const reopensRun = (action: string): boolean => isWorkflowActionVerb(action) && traits[action].reopensRun;

const parameterFields = workflowActionVerbs.flatMap((verb) => {
  const { field } = traits[verb];
  return field === undefined ? [] : [{ verb, field }];
});

/** The fields of the spec that hold parameters. An action has at most one of them. */
export type WorkflowActionParameters = Pick<WorkflowActionSpec, (typeof parameterFields)[number]["field"]>;

interface CommonParameters {
  readonly nodeFieldSelector?: string;
  readonly message?: string;
}

/** Returns the parameters that several verbs have, from whichever field holds them. */
export function commonParameters(spec: WorkflowActionParameters): CommonParameters {
  return parameterFields.map(({ field }): object | undefined => spec[field]).find(Boolean) ?? {};
}

/** Joins words as in "A, B or C". */
const oneOf = (words: readonly string[]) => `${words.slice(0, -1).join(", ")} or ${words.at(-1)}`;

const Selector = () =>
  Type.Optional(
    Type.String({
      description: "Field selector that matches jobs and steps, for example `name=deploy/approve`.",
      maxLength: 1024,
    }),
  );

const OutputParameters = (description: string) =>
  Type.Optional(MapOf(Type.String({ maxLength: 8192 }), { description, maxProperties: 64 }));

const IgnoreContinuation = () =>
  Type.Optional(
    Type.Boolean({
      description:
        "If true, the action applies even if a later run has continued this run with `spec.reuse`. Jobs can then run a second time, with the old code.",
    }),
  );

export const WorkflowActionSpec = Type.Object(
  {
    workflowRef: Type.Object(
      {
        name: ObjectName("Name of a WorkflowRun in the same namespace."),
        uid: Type.Optional(
          Type.String({
            description:
              "UID of the WorkflowRun. If set, the request applies only to the WorkflowRun that has this UID. Required to retry a run that exists only in the archive.",
            maxLength: 64,
          }),
        ),
      },
      { description: "The WorkflowRun to act on." },
    ),
    action: Type.String({
      description: `What to do: ${oneOf(workflowActionVerbs.map((verb) => `\`${verb}\``))}. The controller rejects other values.`,
      maxLength: 63,
      pattern: patterns.action,
      "x-kubernetes-validations": [
        {
          rule: `!(self in [${workflowActionVerbs.map((verb) => `'${verb.toLowerCase()}'`).join(", ")}])`,
          message: `action must begin with a capital letter: ${oneOf(workflowActionVerbs)}`,
        },
      ],
    }),
    resume: Type.Optional(
      Type.Object(
        {
          nodeFieldSelector: Selector(),
          outputParameters: OutputParameters("Values for the outputs of the gate, by name."),
          requests: Type.Optional(
            AtomicList(Type.String({ maxLength: 256, pattern: patterns.gateAttempt }), {
              description:
                "The requests for approval that you have reviewed, each as `name=JOB/STEP,startTime=TIME`. If set, any other gate keeps waiting, so an empty list ends a suspension without approving anything.",
              maxItems: 1024,
            }),
          ),
          message: Type.Optional(
            Type.String({
              description: "Comment on the approval. The WorkflowRun keeps it in `status.actionHistory`.",
              maxLength: 1024,
            }),
          ),
        },
        {
          description: "Parameters for the `Resume` action.",
          "x-kubernetes-validations": [
            {
              rule: "!has(self.outputParameters) || has(self.nodeFieldSelector)",
              message: "outputParameters requires nodeFieldSelector",
            },
          ],
        },
      ),
    ),
    stop: Type.Optional(
      Type.Object(
        {
          message: Type.Optional(
            Type.String({
              description: "Human-readable explanation of why the run or gate is stopped.",
              maxLength: 1024,
            }),
          ),
          nodeFieldSelector: Selector(),
        },
        { description: "Parameters for the `Stop` action." },
      ),
    ),
    retry: Type.Optional(
      Type.Object(
        {
          nodeFieldSelector: Selector(),
          restartSuccessful: Type.Optional(
            Type.Boolean({
              description:
                "If true, also restarts the selected jobs that succeeded. Select one job with `job=build`, one matrix instance with `name=test.2`, or all jobs with `type=Job`.",
            }),
          ),
          failedItems: Type.Optional(
            Type.Boolean({
              description:
                "If true, a job with `batch` runs only its failed and unfinished items, and keeps the other results. A job still runs all items if a job that it needs runs again, if it uses a changed input, or if its Batch was deleted or cancelled directly.",
            }),
          ),
          fromFailedStep: Type.Optional(
            Type.Boolean({
              description:
                "If true, a failed or stopped job keeps its workspace and its finished steps, and continues with the first step that did not succeed. The Retry fails if such a job would have to repeat a finished step. If no step ran before the failed step, the job can start in a new workspace instead.",
            }),
          ),
          ignoreCleanup: Type.Optional(
            Type.Boolean({
              description:
                "If true, the Retry keeps finished work even if a cleanup job without `undoes` has run after it, or with `fromFailedStep`, a cleanup step. Set it only if the cleanup left that work in place. The files and variables of the cleanup steps remain. It does not apply to the steps of a GitHub job, including its post steps.",
            }),
          ),
          ignoreContinuation: IgnoreContinuation(),
          inputs: Type.Optional(
            Opaque({
              description: "New values for inputs, by name. They apply to this attempt and to later attempts.",
              maxProperties: 64,
            }),
          ),
        },
        {
          description: "Parameters for the `Retry` action.",
          "x-kubernetes-validations": [
            {
              rule: "!has(self.restartSuccessful) || !self.restartSuccessful || has(self.nodeFieldSelector)",
              message: "restartSuccessful requires nodeFieldSelector",
            },
          ],
        },
      ),
    ),
    skip: Type.Optional(
      Type.Object(
        {
          nodeFieldSelector: Type.String({
            description: "Field selector that matches failed or cancelled jobs, for example `name=test.2`.",
            minLength: 1,
            maxLength: 1024,
          }),
          outputParameters: OutputParameters(
            "Values for the outputs of each skipped job, by name. Every declared output needs a value, which can be empty. For a batch job or a matrix instance, the outputs are optional.",
          ),
          message: Type.Optional(
            Type.String({ description: "Human-readable explanation of why the jobs are skipped.", maxLength: 1024 }),
          ),
          ignoreCleanup: Type.Optional(
            Type.Boolean({
              description:
                "If true, the Skip keeps finished work even if a cleanup job without `undoes` has run after it. Set it only if the cleanup left that work in place.",
            }),
          ),
          ignoreContinuation: IgnoreContinuation(),
        },
        { description: "Parameters for the `Skip` action, which requires permission to create WorkflowRuns." },
      ),
    ),
    requester: Type.Optional(
      Type.Object(
        {
          username: Type.String({ description: "Name of the user.", minLength: 1, maxLength: maxIdentityLength }),
          groups: Type.Optional(
            AtomicList(Type.String({ maxLength: maxIdentityLength }), {
              description: "Groups of the user.",
              maxItems: maxRequesterGroups,
            }),
          ),
        },
        {
          description:
            "The authenticated user who created the WorkflowAction. The webhook sets this field, and it cannot be forged or changed. It is absent if the webhook was unavailable.",
        },
      ),
    ),
  },
  {
    description: "A request to the workflow controller.",
    "x-kubernetes-validations": [
      ...parameterFields.map(({ verb, field }) => ({
        rule: `!has(self.${field}) || self.action == '${verb}'`,
        message: `${field} is only valid when action is ${verb}`,
        fieldPath: `.${field}`,
      })),
      ...immutable("workflowRef", "action", ...parameterFields.map(({ field }) => field), "requester"),
    ],
  },
);
export type WorkflowActionSpec = Static<typeof WorkflowActionSpec>;

export const WorkflowActionStatus = Type.Object(
  {
    phase: Enum(workflowActionPhases, { description: "Current phase of the WorkflowAction." }),
    observedGeneration: ObservedGeneration(),
    ...reasonAndMessage,
    causes: Causes(),
    completionTime: Type.Optional(Time("Time at which the request was applied or rejected.")),
    targetUID: Type.Optional(
      Type.String({
        description:
          "UID of the WorkflowRun that the controller has found, if `spec.workflowRef` has only a name. The action never applies to another run with that name.",
        maxLength: 64,
      }),
    ),
    resultingWorkflow: Type.Optional(
      Type.Object(
        {
          name: ObjectName("Name of the WorkflowRun."),
          uid: Type.Optional(Type.String({ description: "UID of the WorkflowRun.", maxLength: 64 })),
        },
        {
          description:
            "The WorkflowRun that a Retry or Skip action has recreated from the archive. It has the same name and a new UID.",
        },
      ),
    ),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Observed state of the WorkflowAction.", default: { phase: "Pending" } },
);
export type WorkflowActionStatus = Static<typeof WorkflowActionStatus>;

export interface WorkflowAction extends Resource<WorkflowActionSpec, WorkflowActionStatus> {}
