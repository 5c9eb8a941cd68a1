/**
 * A Run is one execution on a warm Pod of a Runtime. Workflows, Functions and Batches are all built from Runs.
 *
 * `RunSpec` is the user's request. The schemas of its larger fields are in `run-program.ts`, `run-inputs.ts` and
 * `run-affinity.ts`. `RunStatus` holds the state of the statechart in `machines/run/machine.ts`.
 */

import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import { runPhases } from "../runs/phases.ts";
import {
  AtomicList,
  Conditions,
  Duration,
  Enum,
  immutable,
  LabelName,
  ListMap,
  MapOf,
  ObservedGeneration,
  onCreation,
  Quantity,
  reasonAndMessage,
  Time,
} from "../schema/kind.ts";
import { ArtifactRef } from "./artifact-ref.ts";
import { ChunkReport } from "./chunk.ts";
import { HistoryFields } from "./history.ts";
import { Limits, RunUsage } from "./limits.ts";
import { IdentityRequest } from "./program-identity.ts";
import { Reads } from "./reads.ts";
import { RetryPolicy } from "./retry.ts";
import { AffinityRules } from "./run-affinity.ts";
import { EnvVar, RunArtifactInput, RunInstall, WorkspaceReference } from "./run-inputs.ts";
import { Mode, programRules, Source } from "./run-program.ts";

export type RunPhase = (typeof runPhases)[number];

export const RunSpec = Type.Object(
  {
    runtime: LabelName("Name of the Runtime that executes the Run."),
    source: Type.Optional(Source),
    mode: Type.Optional(Mode),
    workspace: Type.Optional(WorkspaceReference),
    artifactInputs: Type.Optional(
      AtomicList(RunArtifactInput, {
        description: "Artifacts to download before the program starts. Their digests are verified.",
        maxItems: 1025,
      }),
    ),
    install: Type.Optional(RunInstall),
    affinity: Type.Optional(
      Type.Object(
        {
          runAffinity: Type.Optional(
            AffinityRules(
              "Rules that schedule this Run on the same Pod as the selected Runs. If no selected Run exists yet, a Run that matches its own selector can start.",
            ),
          ),
          runAntiAffinity: Type.Optional(
            AffinityRules(
              "Rules that keep this Run off the Pods of the selected Runs. They are symmetric, so later Runs that match the selector also avoid this Run's Pod.",
            ),
          ),
        },
        { description: "Rules for scheduling this Run relative to other Runs." },
      ),
    ),
    resources: Type.Optional(
      Type.Object(
        {
          requests: Type.Optional(
            MapOf(Quantity(), {
              description:
                "Amount of each resource in the Runtime's `spec.capacity` that the Run uses, such as `memory: 2.5Gi`. Resources other than `memory` and `cpu` are whole numbers. Defaults to `runs: 1`.",
              maxProperties: 16,
            }),
          ),
          limits: Type.Optional(
            Limits(
              "Limits above which the Run fails. Each limit overrides the same entry of the Runtime's `spec.defaultLimits`.",
            ),
          ),
        },
        {
          description:
            "Named resources that the Run reserves while it runs, such as `runs` or a number of licenses, and limits on what it can use.",
        },
      ),
    ),
    isolation: Type.Optional(
      Enum(["Pod"], {
        description:
          "Set this to `Pod` to give the Run an isolated Pod. The working directory is then `/krt-data/runs/UID`, and `/workspace` is a directory on the same volume. If not set, the Run shares a Pod with other Runs as capacity allows. On Kubernetes, the default for a task that names `/tmp` is `Pod`.",
      }),
    ),
    identity: Type.Optional(IdentityRequest),
    priority: Type.Optional(
      Type.Integer({
        description: "Scheduling priority. Runs with a higher priority are scheduled first. Defaults to 0.",
        minimum: -1000000,
        maximum: 1000000,
      }),
    ),
    env: Type.Optional(
      ListMap(EnvVar, ["name"], { description: "Environment variables for the program.", maxItems: 256 }),
    ),
    timeout: Type.Optional(
      Duration(
        "Maximum duration of each attempt, measured from the start of the attempt. Only the timeout of a session can be changed.",
      ),
    ),
    termination: Type.Optional(
      Type.Object(
        {
          mode: Enum(["Immediate", "Drain"], {
            description:
              "How to terminate the Run. `Immediate` cancels it. `Drain` first lets a session finish its operations, or a function finish its calls.",
          }),
          message: Type.Optional(
            Type.String({ description: "Human-readable explanation of why the Run is terminated.", maxLength: 1024 }),
          ),
        },
        { description: "Requests termination of the Run. The request cannot be withdrawn." },
      ),
    ),
    paused: Type.Optional(
      Type.Boolean({
        description:
          "Set this to true to pause a session, which stops its processes, saves its files to the artifact store and releases its Pod. Set it to false to resume the session. To repeat a failed pause or resume, first change the field back.",
      }),
    ),
    retryPolicy: Type.Optional(RetryPolicy),
    ttlSecondsAfterFinished: Type.Optional(
      Type.Integer({
        description:
          "Number of seconds after the Run finishes before it is deleted. If not set, the cluster's retention applies.",
        minimum: 0,
        format: "int32",
      }),
    ),
  },
  {
    description: "Specification of what to execute, on which Runtime, and how to retry it.",
    "x-kubernetes-validations": [
      ...immutable(
        "runtime",
        "source",
        "mode",
        "workspace",
        "artifactInputs",
        "install",
        "affinity",
        "resources",
        "isolation",
        "identity",
        "priority",
        "env",
        "retryPolicy",
      ),
      ...immutable("timeout").map((check) => ({
        ...check,
        rule: `(has(self.mode) && has(self.mode.session)) || (${check.rule})`,
      })),
      {
        rule: "!has(oldSelf.termination) || (has(self.termination) && (self.termination.mode == oldSelf.termination.mode || self.termination.mode == 'Immediate'))",
        message: "termination cannot be removed, or changed from Immediate to Drain",
        fieldPath: ".termination",
      },
      {
        rule: "!has(self.termination) || self.termination.mode != 'Drain' || (has(self.mode) && !has(self.mode.task))",
        message: "Drain is only valid for sessions and functions; use Immediate",
        fieldPath: ".termination",
      },
      ...onCreation(programRules),
      {
        rule: "!has(self.paused) || (has(self.mode) && has(self.mode.session))",
        message: "only a session can be paused",
        fieldPath: ".paused",
      },
      {
        rule: "!has(self.paused) || !self.paused || !has(self.workspace)",
        message: "a session in a workspace cannot be paused; close it instead, and the workspace keeps its files",
        fieldPath: ".paused",
      },
    ],
  },
);
export type RunSpec = Static<typeof RunSpec>;

/** A finished attempt, as recorded in the bounded history. */
const RunAttempt = Type.Object({
  number: Type.Integer({ description: "Number of the attempt, starting at 1." }),
  pod: Type.Optional(Type.String({ description: "Name of the Pod that ran the attempt.", maxLength: 253 })),
  reason: Type.Optional(Type.String({ description: "Reason why the attempt failed.", maxLength: 63 })),
  startTime: Type.Optional(Time("Time at which the attempt started.")),
  endTime: Type.Optional(Time("Time at which the attempt ended.")),
  exitCode: Type.Optional(Type.Integer({ description: "Exit code of the program." })),
});

const RunEndpoint = Type.Object(
  {
    protocol: Enum(["HTTP", "HTTPS"], { description: "Protocol of the endpoint." }),
    url: Type.String({ description: "URL of the endpoint.", maxLength: 2048 }),
    caBundle: Type.Optional(
      Type.String({ description: "PEM certificates to trust when connecting to the endpoint.", maxLength: 16384 }),
    ),
  },
  {
    description:
      "Internal endpoint at which kruntimes components reach a function or session. To connect as a user, use krt, an SDK or the API server.",
  },
);
export type RunEndpoint = Static<typeof RunEndpoint>;

export const RunStatus = Type.Object(
  {
    phase: Enum(runPhases, { description: "Current phase of the Run." }),
    observedGeneration: ObservedGeneration(),
    ...reasonAndMessage,
    nominatedPodUID: Type.Optional(
      Type.String({
        description: "UID of the Pod that the scheduler has chosen for a Pending Run whose workspace is not bound yet.",
        maxLength: 64,
      }),
    ),
    assignedPod: Type.Optional(
      Type.String({ description: "Name of the Pod to which the Run is assigned.", maxLength: 253 }),
    ),
    assignedPodUID: Type.Optional(Type.String({ description: "UID of the assigned Pod.", maxLength: 64 })),
    assignmentEpoch: Type.Optional(
      Type.Integer({
        description: "Counter that is incremented each time the Run is assigned to a Pod.",
        minimum: 0,
        format: "int64",
      }),
    ),
    attempt: Type.Optional(
      Type.Integer({
        description: "Number of the current attempt. It is incremented each time a Pod starts the Run.",
        minimum: 0,
      }),
    ),
    attempts: Type.Optional(
      AtomicList(RunAttempt, { description: "History of finished attempts, with the most recent last.", maxItems: 10 }),
    ),
    startTime: Type.Optional(Time("Time at which the current attempt started.")),
    commit: Type.Optional(
      Type.String({
        description:
          "ID of the commit that the Run fetched, if `spec.source` names a branch or a tag of a Git repository. Later attempts fetch the same commit.",
        maxLength: 64,
      }),
    ),
    installedTime: Type.Optional(
      Time(
        "Time at which the current attempt finished waiting for `spec.install`. If set, `spec.timeout` counts from this time.",
      ),
    ),
    moveTime: Type.Optional(
      Time(
        "Time at which a session left a Pod that was being deleted, and later the time at which the next Pod started it. A move does not change `startTime`, so `spec.timeout` keeps counting.",
      ),
    ),
    endTime: Type.Optional(
      Time(
        "Time at which the last attempt ended on its Pod: the program had exited, and its artifacts were stored. After an outage of the API server, `completionTime` is later.",
      ),
    ),
    completionTime: Type.Optional(Time("Time at which the Run finished.")),
    nextAttemptTime: Type.Optional(Time("Earliest time at which the next attempt can be scheduled.")),
    duration: Type.Optional(Type.String({ description: "Duration of the last attempt.", maxLength: 32 })),
    exitCode: Type.Optional(Type.Integer({ description: "Exit code of the program." })),
    outputs: Type.Optional(
      MapOf(Type.String({ maxLength: 8192 }), {
        description: "Values that the last attempt wrote to `$KRUNTIME_OUTPUTS`, whether or not it succeeded.",
        maxProperties: 64,
      }),
    ),
    artifactRefs: Type.Optional(
      AtomicList(ArtifactRef, {
        description: "Artifacts that the last attempt stored, whether or not it succeeded.",
        maxItems: 32,
      }),
    ),
    usage: Type.Optional(RunUsage),
    reads: Type.Optional(Reads),
    chunk: Type.Optional(ChunkReport),
    endpoint: Type.Optional(RunEndpoint),
    snapshot: Type.Optional<typeof ArtifactRef>({
      ...ArtifactRef,
      description:
        "Saved files of a session. It is set from when the session is paused or leaves its Pod until it is Ready again.",
    }),
    ...HistoryFields(),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Observed state of the Run.", default: { phase: "Pending" } },
);
export type RunStatus = Static<typeof RunStatus>;

export interface Run extends Resource<RunSpec, RunStatus> {}
