/** The requests of the gateway's routes that manage Functions, and the view of a Function that the SDKs return. */
import { Type } from "@sinclair/typebox";
import { functionPhases } from "../kinds/function.ts";
import { RunSpec } from "../kinds/run.ts";
import { Closed, Count, Flag, type Infer, Model, PassThrough, Text } from "../schema/contract.ts";
import { Enum, Time } from "../schema/kind.ts";

export const ScaleRequest = Closed({
  replicas: Type.Optional(Count("A fixed number of replicas, which turns autoscaling off.")),
  minReplicas: Type.Optional(Count("The minimum for autoscaling.")),
  maxReplicas: Type.Optional(Count("The maximum for autoscaling.")),
});

export const DeployRequest = Closed({
  spec: PassThrough(
    RunSpec,
    { runtime: Type.String({ description: "The Runtime that executes the replicas.", minLength: 1 }) },
    { description: "The spec of a Run that sets `mode.function`." },
  ),
  ...ScaleRequest.properties,
});

export const RollbackRequest = Closed({
  revision: Type.Optional(Count("The revision to restore. Defaults to the newest earlier revision that was deployed.")),
});

export const Revision = Model("Revision", "A version of a function's code and settings.", {
  number: Count("The number by which you roll back to the revision."),
  deployed: Flag("Whether a rollout of the revision has completed."),
  creationTime: Time("The time at which the rollout began."),
  failure: Type.Optional(Text("Why a replica of the revision failed recently.")),
});
export type Revision = Infer<typeof Revision>;

export const FunctionSummary = Model(
  "Function",
  "The state of a Function at one point in time. It does not update when the Function changes.",
  {
    name: Text("The name by which you call the function."),
    runtime: Text("The Runtime that executes the replicas."),
    phase: Enum(functionPhases, {
      description: "The phase of the latest rollout: `Pending`, `Progressing`, `Deployed`, `Failed` or `Terminating`.",
    }),
    readyReplicas: Count("The number of replicas that accept calls."),
    minReplicas: Count("The minimum number of replicas. Without autoscaling, it is equal to the maximum."),
    maxReplicas: Count("The maximum number of replicas."),
    revision: Type.Optional(Count("The number of the latest revision.")),
    deployedRevision: Type.Optional(Count("The number of the last revision whose rollout completed.")),
    revisions: Type.Array(Revision, { description: "The revisions that are kept, oldest first." }),
    reason: Type.Optional(Text("A machine-readable reason for the current state.")),
    message: Type.Optional(Text("A human-readable explanation of the current state.")),
  },
);
export type FunctionSummary = Infer<typeof FunctionSummary>;
