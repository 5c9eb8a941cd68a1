import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import {
  AtomicList,
  type CelRule,
  Conditions,
  Duration,
  Enum,
  MapOf,
  ObjectName,
  ObservedGeneration,
  reasonAndMessage,
  Time,
} from "../schema/kind.ts";
import { HistoryFields } from "./history.ts";
import { RunSpec } from "./run.ts";
import { programRules } from "./run-program.ts";

export const functionPhases = ["Pending", "Progressing", "Deployed", "Failed", "Terminating"] as const;

const maxReplicas = 100;
const maxOldRevisions = 20;
/** The number of pages in `status.pastReplicas`. */
export const maxReplicaPages = 32;

/** Fields of a Run that a replica cannot have. The schema keeps them so that they are rejected instead of dropped. */
const rejectedFields = {
  workspace: "a Function cannot use a workspace; remove the field, or create a Run",
  install: "a Function installs the dependencies in its source; see mode.function.installDependencies",
  timeout: "replicas run until they are replaced; to limit each call, set mode.function.callTimeout",
  termination: "the controller terminates replicas; set spec.replicas to 0 to stop all of them",
  paused: "only a session can be paused; set spec.replicas to 0 to stop all replicas",
  retryPolicy: "the controller replaces replicas that fail; remove the field",
  ttlSecondsAfterFinished: "the controller deletes replicas that have finished; remove the field",
} as const;

const runRules: readonly CelRule[] = [...RunSpec["x-kubernetes-validations"], ...programRules];
const targetsRejectedField = ({ fieldPath = "" }: CelRule): boolean => fieldPath.slice(1) in rejectedFields;
/** A template always requires `mode.function`, so this rule would only add a misleading second error. */
const requiresFunctionMode = ({ fieldPath }: CelRule): boolean => fieldPath === ".source.inlinePath";

const ReplicaSpec = Type.Unsafe<RunSpec>({
  ...RunSpec,
  description: "Specification of each replica. It is the spec of a Run that sets `mode.function`.",
  properties: {
    ...RunSpec.properties,
    ...Object.fromEntries(
      Object.entries(rejectedFields).map(([field, why]) => [
        field,
        { ...RunSpec.properties[field as keyof typeof rejectedFields], description: `Not allowed: ${why}.` },
      ]),
    ),
  },
  "x-kubernetes-validations": [
    {
      rule: "has(self.mode) && has(self.mode.__function__)",
      message: "a Function requires mode.function",
      fieldPath: ".mode",
    },
    ...Object.entries(rejectedFields).map(([field, message]) => ({
      rule: `!has(self.${field})`,
      message,
      fieldPath: `.${field}`,
      reason: "FieldValueForbidden",
    })),
    // A Run is immutable, but a template is not.
    ...runRules.filter(
      (rule) => !rule.rule.includes("oldSelf") && !targetsRejectedField(rule) && !requiresFunctionMode(rule),
    ),
  ],
});

export const FunctionTemplate = Type.Object(
  {
    metadata: Type.Optional(
      Type.Object(
        {
          labels: Type.Optional(
            MapOf(Type.String({ maxLength: 63 }), { description: "Labels of each replica.", maxProperties: 32 }),
          ),
          annotations: Type.Optional(
            MapOf(Type.String({ maxLength: 4096 }), { description: "Annotations of each replica.", maxProperties: 32 }),
          ),
        },
        { description: "Labels and annotations of each replica." },
      ),
    ),
    spec: ReplicaSpec,
  },
  { description: "Template of the Runs that serve the calls. Every change to it rolls out a new revision." },
);
export type FunctionTemplate = Static<typeof FunctionTemplate>;

const Autoscaling = Type.Object(
  {
    minReplicas: Type.Optional(
      Type.Integer({
        description:
          "Minimum number of replicas. If it is 0, an idle Function has no replicas, and the next call waits for one. Defaults to `replicas`.",
        minimum: 0,
        maximum: maxReplicas,
      }),
    ),
    maxReplicas: Type.Integer({ description: "Maximum number of replicas.", minimum: 1, maximum: maxReplicas }),
    targetCalls: Type.Optional(
      Type.Integer({
        description:
          "Number of calls in flight for each replica. More calls add a replica. Defaults to the template's `mode.function.parallelism` if that is set, and otherwise to 4.",
        minimum: 1,
        maximum: 1024,
      }),
    ),
    idleTimeout: Type.Optional(
      Duration("How long the Function must need fewer replicas before replicas are removed. Defaults to 1m."),
    ),
  },
  {
    description: "Adjusts the number of replicas to the number of calls in flight.",
    "x-kubernetes-validations": [
      {
        rule: "!has(self.minReplicas) || self.minReplicas <= self.maxReplicas",
        message: "minReplicas must not be greater than maxReplicas",
      },
    ],
  },
);

export const FunctionSpec = Type.Object(
  {
    replicas: Type.Optional(
      Type.Integer({
        description: "Number of replicas. With `autoscaling`, this is the default for the minimum.",
        minimum: 0,
        maximum: maxReplicas,
        default: 1,
        format: "int32",
      }),
    ),
    autoscaling: Type.Optional(Autoscaling),
    template: FunctionTemplate,
    revisionHistoryLimit: Type.Optional(
      Type.Integer({
        description: "Number of old revisions to keep for rollbacks. Defaults to 5.",
        minimum: 0,
        maximum: maxOldRevisions,
      }),
    ),
  },
  {
    description: "Specification of the code to serve and the number of replicas.",
    "x-kubernetes-validations": [
      {
        rule: "!has(self.autoscaling) || !has(self.autoscaling.minReplicas) || !has(self.replicas) || self.replicas == 1",
        message:
          "replicas has no effect when autoscaling.minReplicas is set; change autoscaling.minReplicas instead, and remove replicas or set it to 1, its default",
        fieldPath: ".replicas",
      },
      {
        rule: "!has(self.autoscaling) || !has(self.replicas) || self.replicas <= self.autoscaling.maxReplicas",
        message: "replicas must not be greater than autoscaling.maxReplicas",
        fieldPath: ".replicas",
      },
    ],
  },
);
export type FunctionSpec = Static<typeof FunctionSpec>;

const Count = (description: string) => Type.Optional(Type.Integer({ description, minimum: 0, format: "int32" }));

const Revision = Type.Object({
  number: Type.Integer({
    description: "Number of the revision. A template that is used again, as in a rollback, gets a new number.",
    minimum: 1,
  }),
  previousNumber: Type.Optional(
    Type.Integer({ description: "Number that the revision had before its template was used again.", minimum: 1 }),
  ),
  hash: Type.String({
    description: "Hash of the template. Replicas have it in the label `kruntimes.io/function-revision`.",
    maxLength: 63,
  }),
  name: ObjectName("Name of the ControllerRevision whose `data` is the template."),
  creationTime: Time("Time at which the rollout of the revision began."),
  deployed: Type.Optional(Type.Boolean({ description: "Whether a rollout of the revision has completed." })),
  upload: Type.Optional(
    Type.String({
      description: "Digest of the revision's upload. The upload is kept for as long as the revision is.",
      maxLength: 71,
    }),
  ),
  commit: Type.Optional(
    Type.String({
      description:
        "ID of the commit that all replicas of the revision run, if its source names a branch or a tag of a Git repository.",
      maxLength: 64,
    }),
  ),
  failure: Type.Optional(
    Type.Object(
      {
        count: Type.Integer({ description: "Number of consecutive failures.", minimum: 1 }),
        run: ObjectName("Name of the replica that failed last. It is kept, so that you can read its log."),
        reason: Type.String({ description: "Reason why that replica failed.", maxLength: 63 }),
        message: Type.String({ description: "Human-readable details about the failure.", maxLength: 4096 }),
        time: Time("Time at which the controller noticed the failure."),
      },
      { description: "Recent failures of the revision's replicas, which delay the next replica." },
    ),
  ),
});
export type FunctionRevision = Static<typeof Revision>;

const ReplicaPage = Type.Object({
  name: ObjectName("Name of the ControllerRevision that has the records."),
  minIndex: Type.Integer({ description: "Lowest number at the end of a replica's name.", minimum: 0 }),
  maxIndex: Type.Integer({ description: "Highest number at the end of a replica's name.", minimum: 0 }),
});
export type ReplicaPage = Static<typeof ReplicaPage>;

export const FunctionStatus = Type.Object(
  {
    phase: Enum(functionPhases, { description: "Phase of the rollout of the latest revision." }),
    observedGeneration: ObservedGeneration(),
    ...reasonAndMessage,
    revision: Count("Number of the latest revision, which has the template in the spec."),
    deployedRevision: Count("Number of the last revision whose rollout completed. It serves until the next one loads."),
    revisions: Type.Optional(
      AtomicList(Revision, { description: "Revisions that are kept, oldest first.", maxItems: maxOldRevisions + 2 }),
    ),
    replicas: Count("Number of replicas that are starting or ready."),
    readyReplicas: Count("Number of replicas that accept calls."),
    updatedReplicas: Count("Number of replicas of the latest revision that accept calls."),
    desiredReplicas: Count("Number of replicas that the Function should have now."),
    selector: Type.Optional(Type.String({ description: "Label selector for the replicas.", maxLength: 256 })),
    createdReplicas: Type.Optional(
      Type.Integer({ description: "Counter from which the names of replicas are derived.", minimum: 0 }),
    ),
    pastReplicas: Type.Optional(
      AtomicList(ReplicaPage, {
        description:
          "Records of the deleted replicas whose logs you can still read, oldest first. They cover about the latest 16,000 replicas.",
        maxItems: maxReplicaPages,
      }),
    ),
    conditions: Type.Optional(Conditions()),
    ...HistoryFields(),
  },
  { description: "Observed state of the Function.", default: { phase: "Pending" } },
);
export type FunctionStatus = Static<typeof FunctionStatus>;

/** The Function kind. The type has a longer name because `Function` is a JavaScript global. */
export interface FunctionResource extends Resource<FunctionSpec, FunctionStatus> {}
