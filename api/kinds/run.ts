import { type Static, Type } from "@sinclair/typebox";
import { variableName } from "#api/runs/environment.ts";
import type { Resource } from "../meta.ts";
import { runPhases } from "../runs/phases.ts";
import {
  AtomicList,
  type CelRule,
  Conditions,
  DataKey,
  Duration,
  Enum,
  immutable,
  LabelName,
  ListMap,
  MapOf,
  ObjectName,
  ObservedGeneration,
  onCreation,
  Quantity,
  reasonAndMessage,
  Time,
} from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { retryableRunFailures } from "../status/reasons.ts";
import { ArtifactRef } from "./artifact-ref.ts";
import { ChunkReport } from "./chunk.ts";
import { HistoryFields } from "./history.ts";
import { Limits, RunUsage } from "./limits.ts";
import { IdentityRequest } from "./program-identity.ts";
import { Reads } from "./reads.ts";
import { backoffFields, ExitCodes } from "./retry.ts";
import { Mode, Source } from "./run-program.ts";

export type RunPhase = (typeof runPhases)[number];

export const WorkspaceReference = Type.Object(
  {
    name: ObjectName("Name of the workspace, in the namespace of the Run."),
    kind: Type.Optional(
      Enum(["PersistentWorkspace"], { description: "Kind of the workspace.", default: "PersistentWorkspace" }),
    ),
    apiGroup: Type.Optional(
      Enum(["kruntimes.io/v1alpha1"], {
        description: "API group and version of the workspace.",
        default: "kruntimes.io/v1alpha1",
      }),
    ),
  },
  {
    description:
      "Workspace in which the Run executes. A workspace does not isolate its users, so they must trust each other.",
  },
);

const LabelSelector = Type.Object(
  {
    matchLabels: Type.Optional(
      MapOf(Type.String({ maxLength: 63 }), {
        description: "Labels that a Run must have. All of them must match.",
        maxProperties: 32,
      }),
    ),
    matchExpressions: Type.Optional(
      AtomicList(
        Type.Object({
          key: Type.String({ description: "Label key.", minLength: 1, maxLength: 317 }),
          operator: Enum(["In", "NotIn", "Exists", "DoesNotExist"], {
            description: "How the label relates to `values`.",
          }),
          values: Type.Optional(
            AtomicList(Type.String({ maxLength: 63 }), {
              description: "Label values for the operators `In` and `NotIn`.",
              maxItems: 32,
            }),
          ),
        }),
        { description: "Requirements on the labels of a Run. All of them must be met.", maxItems: 32 },
      ),
    ),
  },
  { description: "Selects Runs by their labels." },
);
export type LabelSelector = Static<typeof LabelSelector>;

const AffinityTerm = Type.Object(
  {
    labelSelector: LabelSelector,
    topologyKey: Enum(["kruntimes.io/runtime-pod", "kubernetes.io/hostname"], {
      description: "Topology domain of the term: the Runtime Pod, or the node. Only preferred terms can use the node.",
    }),
  },
  {
    description: "Selects the Runs that this Run should share a Pod with (affinity) or avoid (anti-affinity).",
  },
);
export type RunAffinityTerm = Static<typeof AffinityTerm>;

const AffinityRules = (description: string) =>
  Type.Object(
    {
      requiredDuringSchedulingIgnoredDuringExecution: Type.Optional(
        AtomicList(AffinityTerm, {
          description:
            "Terms that a Pod must satisfy for the Run to be scheduled to it. The Run waits until a Pod satisfies them.",
          maxItems: 32,
        }),
      ),
      preferredDuringSchedulingIgnoredDuringExecution: Type.Optional(
        AtomicList(
          Type.Object({
            weight: Type.Integer({ description: "Weight of the term, from 1 to 100.", minimum: 1, maximum: 100 }),
            runAffinityTerm: AffinityTerm,
          }),
          { description: "Terms that the scheduler prefers to satisfy, but does not require.", maxItems: 32 },
        ),
      ),
    },
    { description },
  );

const EnvVar = Type.Object(
  {
    name: Type.String({
      description: "Name of the variable. Names that begin with `KRUNTIME_` are reserved.",
      minLength: 1,
      maxLength: 256,
      pattern: variableName.source,
    }),
    value: Type.Optional(Type.String({ description: "Value of the variable.", maxLength: 122880 })),
    valueFrom: Type.Optional(
      Type.Object(
        {
          secretKeyRef: Type.Optional(
            KeyRef("Selects a key of a Secret. The Secret must be listed in the Runtime's `spec.secrets`."),
          ),
          configMapKeyRef: Type.Optional(
            KeyRef("Selects a key of a ConfigMap. The ConfigMap must be listed in the Runtime's `spec.configMaps`."),
          ),
        },
        {
          description: "Reads the value from a Secret or ConfigMap, which must be listed in the Runtime's spec.",
          "x-kubernetes-validations": [
            {
              rule: "has(self.secretKeyRef) != has(self.configMapKeyRef)",
              message: "exactly one of secretKeyRef and configMapKeyRef must be set",
            },
          ],
        },
      ),
    ),
  },
  {
    "x-kubernetes-validations": [
      { rule: "!(has(self.value) && has(self.valueFrom))", message: "value and valueFrom are mutually exclusive" },
    ],
  },
);
export type EnvVar = Static<typeof EnvVar>;

export function KeyRef(description: string) {
  return Type.Object(
    {
      name: ObjectName("Name of the Secret or ConfigMap."),
      key: DataKey(
        "Key to read. Its value must be UTF-8 text without null bytes, so encode binary data as base64. The variable's name and value can have 128 KiB together.",
      ),
      optional: Type.Optional(
        Type.Boolean({ description: "If true, the variable is omitted when the object or the key does not exist." }),
      ),
    },
    { description },
  );
}

export const RunArtifactInput = Type.Object({
  ref: ArtifactRef,
  path: Type.String({
    description: "Destination path of the artifact, relative to the working directory.",
    minLength: 1,
    maxLength: 4096,
    pattern: patterns.inputPath,
  }),
  initial: Type.Optional(
    Type.Boolean({
      description:
        "If true, the artifact has the initial files of the working directory. A workspace gets them only once, so later Runs and attempts keep any changes. The input must be the first input, a directory, and have the path `.`. Files without a modification time get `ref.modifiedAt`.",
    }),
  ),
});
export type RunArtifactInput = Static<typeof RunArtifactInput>;

const PackageSets = (description: string) =>
  AtomicList(Type.String({ pattern: patterns.plainName, maxLength: 100 }), {
    description,
    maxItems: 32,
  });

export const RunInstall = Type.Object(
  {
    language: Enum(["python", "node"], { description: "Language whose dependencies are installed." }),
    file: Type.Optional(
      Type.String({
        description:
          "Path of the dependency file in the source, such as `src/requirements.txt`, `api/pyproject.toml` or `web/package.json`. By default, the file is in the top directory. Steps always start in the top directory. If a `package.json` belongs to a workspace, the whole workspace is installed. A Python lock file or `requirements.txt` can have 8 MiB, and another requirements file 1 MiB.",
        minLength: 1,
        maxLength: 1024,
      }),
    ),
    groups: Type.Optional(
      PackageSets(
        "Python dependency groups to install, such as `dev`. Their versions are resolved together, and a group that cannot be installed is an error. An empty list installs none. If not set, the default groups of uv or Poetry add their packages, and cause only a warning if they cannot be installed.",
      ),
    ),
    extras: Type.Optional(PackageSets("Extras of the Python project to install. Defaults to none.")),
    timeout: Type.Optional(
      Duration(
        "Maximum duration of the installation. The timeout of the step starts afterwards, but the timeouts of the job and the WorkflowRun include the installation. Defaults to 10m.",
      ),
    ),
    env: Type.Optional(
      ListMap(EnvVar, ["name"], {
        description:
          "Environment variables for the installer, such as `PIP_INDEX_URL`. The program does not receive them.",
        maxItems: 32,
      }),
    ),
  },
  {
    description:
      "Installs the dependencies of the project in the `initial` artifact input. Tasks with the same dependencies share one installation.",
  },
);
export type RunInstall = Static<typeof RunInstall>;

export const RetryPolicy = Type.Object(
  {
    maxAttempts: Type.Optional(
      Type.Integer({
        description: "Maximum number of attempts, including the first.",
        minimum: 1,
        maximum: 100,
        default: 1,
      }),
    ),
    ...backoffFields(),
    retryableReasons: Type.Optional(
      AtomicList(Enum(retryableRunFailures), {
        description:
          "Failure reasons to retry. If empty, and `retryableExitCodes` is not set, all retryable failures are retried.",
        maxItems: 32,
      }),
    ),
    retryableExitCodes: ExitCodes("retryableReasons"),
  },
  { description: "How to retry the Run after a failed attempt." },
);

/** The valid combinations of `source`, `mode` and `workspace`. */
export const programRules: readonly CelRule[] = [
  {
    rule: "!has(self.source) || !has(self.source.inlinePath) || (has(self.mode) && (has(self.mode.__function__) || (has(self.mode.task) && has(self.mode.task.chunk))))",
    message: "inlinePath is only valid for functions",
    fieldPath: ".source.inlinePath",
  },
  {
    rule: "!has(self.mode) || !has(self.mode.__function__) || (has(self.source) && (has(self.source.inlinePath) || has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload)))",
    message:
      "a function requires either source.inline with source.inlinePath, or one of source.repoURL, source.archive and source.upload",
    fieldPath: ".source",
  },
  {
    rule: "!has(self.mode) || !has(self.mode.task) || !has(self.mode.task.entrypoint) || (has(self.source) && (has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload)))",
    message:
      "entrypoint requires source.repoURL, source.archive or source.upload; omit it for an inline script or a command",
    fieldPath: ".mode.task.entrypoint",
  },
  {
    rule: "!has(self.mode) || !has(self.mode.task) || has(self.mode.task.args) || (has(self.mode.task.compareInputs) && self.mode.task.compareInputs) || (has(self.source) && (has(self.source.inline) || has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload)))",
    message:
      "a task requires a program: source.inline, source.repoURL, source.archive, source.upload, or a command in mode.task.args",
    fieldPath: ".source",
  },
  {
    rule: "!has(self.workspace) || !has(self.mode) || !has(self.mode.session) || !(has(self.source) || has(self.mode.session.snapshot) || has(self.mode.session.home))",
    message: "a session in a workspace has the workspace's files, so it cannot set source, snapshot or home",
    fieldPath: ".workspace",
  },
  {
    rule: "!has(self.workspace) || !has(self.mode) || !has(self.mode.session) || !((has(self.mode.session.pauseOnDrain) && self.mode.session.pauseOnDrain) || (has(self.mode.session.pauseOnTimeout) && self.mode.session.pauseOnTimeout))",
    message: "a session in a workspace cannot be paused; remove pauseOnDrain and pauseOnTimeout",
    fieldPath: ".workspace",
  },
  {
    rule: "!has(self.source) || !has(self.mode) || !has(self.mode.session) || !has(self.mode.session.snapshot)",
    message: "a session starts with the files of either source or mode.session.snapshot; remove one of them",
    fieldPath: ".source",
  },
];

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
          "Set this to `Pod` to give the Run an isolated Pod. The working directory is then `/krt-data/runs/UID`, and `/workspace` is a directory on the same volume. If not set, the Run shares a Pod with other Runs as capacity allows.",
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
