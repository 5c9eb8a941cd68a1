/**
 * A Runtime is a pool of warm Pods that execute Runs. The schemas of its larger fields are in `runtime-pod.ts`,
 * `runtime-pool.ts` and `runtime-artifact-store.ts`.
 */

import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import { AtomicList, Conditions, Duration, Enum, MapOf, ObservedGeneration, Quantity } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { Limits } from "./limits.ts";
import { RuntimeIdentity } from "./program-identity.ts";
import { ArtifactStore } from "./runtime-artifact-store.ts";
import { Agent, ResourceList, Template, Workspace } from "./runtime-pod.ts";
import { Autoscaling, DisruptionBudget, Rollout } from "./runtime-pool.ts";

const NameList = (description: string) =>
  Type.Array(Type.String({ minLength: 1, maxLength: 253, pattern: patterns.subdomain }), {
    description,
    maxItems: 32,
    "x-kubernetes-list-type": "set",
  });

export const RuntimeSpec = Type.Object(
  {
    template: Template,
    server: Type.Optional(
      Type.Object(
        {
          type: Type.Optional(
            Enum(["Injected", "Custom"], {
              description:
                "How Runs are executed. With `Injected`, kruntimes copies its own program launcher (the executor) into your container. `Custom` is not supported.",
              default: "Injected",
            }),
          ),
          interpreter: Type.Optional(
            Enum(["bash", "python", "node"], {
              description: "Interpreter for scripts that have no shebang line. Defaults to `bash`.",
            }),
          ),
          command: Type.Optional(
            AtomicList(Type.String({ minLength: 1, maxLength: 4096 }), {
              description:
                "Command that runs scripts, as an alternative to `interpreter`. The path of the script is appended as the last argument.",
              minItems: 1,
              maxItems: 32,
            }),
          ),
        },
        {
          description: "How scripts are started.",
          default: { type: "Injected" },
          "x-kubernetes-validations": [
            {
              rule: "!(has(self.interpreter) && has(self.command))",
              message: "interpreter and command are mutually exclusive",
            },
          ],
        },
      ),
    ),
    replicas: Type.Optional(
      Type.Integer({
        description: "Number of warm Pods that Runs share. With `autoscaling`, this is the default for `minReplicas`.",
        minimum: 0,
        maximum: 1000,
        default: 1,
        format: "int32",
      }),
    ),
    autoscaling: Type.Optional(Autoscaling),
    isolatedPods: Type.Optional(
      Type.Object(
        {
          warm: Type.Optional(
            Type.Integer({
              description:
                "Number of unused Pods to keep ready for new Runs and jobs. Defaults to 0, which starts each Pod on demand.",
              minimum: 0,
              maximum: 1000,
            }),
          ),
          max: Type.Optional(
            Type.Integer({
              description:
                "Maximum number of isolated Pods, both unused and busy. Defaults to twice `warm`, plus `autoscaling.maxReplicas` or `replicas`.",
              minimum: 0,
              maximum: 1000,
            }),
          ),
          defaultForJobs: Type.Optional(
            Type.Boolean({
              description:
                "If true, each job of a workflow gets an isolated Pod, unless the job sets `isolation: None`.",
            }),
          ),
          allowedImages: Type.Optional(
            AtomicList(Type.String({ maxLength: 512, pattern: patterns.imageFilter }), {
              description:
                "Images that an isolated job can use in `container` and `services`. An entry without a tag allows all versions of that image, and a final `*` matches any suffix. By default, no image is allowed.",
              maxItems: 128,
            }),
          ),
          maxResources: ResourceList(
            "Largest amounts of `cpu`, `memory` and devices, such as `nvidia.com/gpu`, that an isolated job can request for its Pod. Each amount defaults to `autoscaling.maxResources`. A job cannot change a resource that neither field lists.",
          ),
          allowSudo: Type.Optional(
            Type.Boolean({
              description:
                "If true, programs in isolated Pods can become root with `sudo`, a job's `container` runs as root, and services run as the user of their image. The Pods then satisfy the `baseline` Pod Security Standard, but not `restricted`. The template cannot mount a writable volume that Pods share.",
            }),
          ),
          mountHome: Type.Optional(
            Type.Boolean({
              description:
                "If true, `/home` in the runtime container is part of the workspace volume, so that the `home` of a session is a real directory in any image. This hides the files that the image has in `/home`.",
            }),
          ),
        },
        {
          description:
            "Isolated Pods for Runs and jobs that set `isolation: Pod`. These Pods do not count toward `replicas`.",
          "x-kubernetes-validations": [
            {
              rule: "!has(self.warm) || !has(self.max) || self.warm <= self.max",
              message: "warm must not be greater than max",
              messageExpression:
                "'warm must not be greater than max, but warm is %d and max is %d'.format([self.warm, self.max])",
            },
          ],
        },
      ),
    ),
    capacity: Type.Optional(
      Type.Object(
        {
          resources: Type.Optional(
            MapOf(Quantity(), {
              description:
                "Named resources that each Pod offers to Runs, such as `runs` or a number of licenses. `runs` defaults to 2, and `memory` to the memory limit of the `runtime` container. A resource in `autoscaling.maxResources` defaults to the request of that container.",
              maxProperties: 16,
            }),
          ),
        },
        { description: "How much work each Pod can accept at the same time." },
      ),
    ),
    confinement: Type.Optional(
      Enum(["Disabled", "BestEffort", "Required"], {
        description:
          "Whether Landlock keeps the Runs of a shared Pod from reading or deleting each other's files. On a node without Landlock, a Pod executes Runs unconfined with `BestEffort`, and does not become ready with `Required`. A change replaces the Pods. After a change to `Required`, new Runs wait for new Pods, unless their workspace is on an old Pod. Defaults to `BestEffort`.",
      }),
    ),
    defaultJobRequests: ResourceList(
      "Requests of each workflow job on a shared Pod, such as `memory: 1Gi`. A job's `resources.requests` override them by name. A change does not affect jobs that have started.",
    ),
    defaultLimits: Type.Optional(
      Limits(
        "Limits for each Run that does not set its own, which can be higher or lower. The jobs of a GitHub workflow always use these limits. A change replaces the Pods.",
      ),
    ),
    workspace: Type.Optional(Workspace),
    artifactStore: Type.Optional(ArtifactStore),
    serviceAccount: Type.Optional(
      Type.Object(
        {
          annotations: Type.Optional(
            MapOf(Type.String({ maxLength: 2048 }), {
              description:
                "Annotations of the ServiceAccount, for example `eks.amazonaws.com/role-arn`. Setting them requires permission to patch the ServiceAccount. A change replaces the Pods.",
              maxProperties: 32,
            }),
          ),
        },
        { description: "Settings of the ServiceAccount `runtime-NAME`, which the controller creates for the Pods." },
      ),
    ),
    identity: Type.Optional(RuntimeIdentity),
    secrets: Type.Optional(
      NameList(
        "Names of the Secrets that Runs may refer to. They are mounted only into the kruntimes agent container.",
      ),
    ),
    configMaps: Type.Optional(
      NameList(
        "Names of the ConfigMaps that Runs may refer to. They are mounted only into the kruntimes agent container.",
      ),
    ),
    agent: Type.Optional(Agent),
    defaultProbes: Type.Optional(
      Type.Boolean({
        description:
          "If true, the `runtime` container gets a readiness probe and a liveness probe, unless the template defines them. Use this if a policy requires probes. A new Pod can take about a second longer to accept Runs.",
      }),
    ),
    saveWorkspaces: Type.Optional(
      Type.Boolean({
        description:
          "If true, workspaces are saved to the artifact store before their Pod is removed. Jobs and sessions then continue on another Pod, and you can restore other workspaces. Defaults to true if the Runtime has an `artifactStore`, which saving requires.",
      }),
    ),
    rollout: Type.Optional(Rollout),
    disruptionBudget: Type.Optional(DisruptionBudget),
    terminationGracePeriod: Type.Optional(
      Duration(
        "Time between SIGTERM and SIGKILL when a task or a workflow step is stopped, times out, or outlasts a drain. If set, it is added to the Pod's `terminationGracePeriodSeconds`, and programs can read it from `$KRUNTIME_GRACE_PERIOD_MS`. A change replaces the Pods, and work on an old Pod keeps the old period. Must be from 2s to 10m. Defaults to 2s.",
      ),
    ),
    drain: Type.Optional(
      Type.Object(
        {
          timeout: Type.Optional(
            Duration(
              "How long a Pod can continue its work when it is deleted or its node is drained. A rollout also waits this long for sessions and functions. Defaults to 5m.",
            ),
          ),
        },
        { description: "How Pods are drained when they are replaced." },
      ),
    ),
  },
  {
    description: "Desired state of the pool of warm Pods.",
    // These rules also apply to the scale subresource, which the webhook does not see.
    "x-kubernetes-validations": [
      {
        rule: "!has(self.autoscaling) || !has(self.autoscaling.minReplicas) || !has(self.replicas) || self.replicas == 1",
        message: "replicas has no effect when autoscaling.minReplicas is set; remove the replicas field",
        fieldPath: ".replicas",
      },
      {
        rule: "!has(self.autoscaling) || !has(self.replicas) || self.replicas <= self.autoscaling.maxReplicas",
        message: "replicas must not be greater than autoscaling.maxReplicas",
        messageExpression:
          "'replicas must not be greater than autoscaling.maxReplicas, but replicas is %d and autoscaling.maxReplicas is %d'.format([self.replicas, self.autoscaling.maxReplicas])",
        fieldPath: ".replicas",
      },
      {
        rule: "!has(self.saveWorkspaces) || !self.saveWorkspaces || has(self.artifactStore)",
        message: "saveWorkspaces requires an artifact store; set artifactStore, or remove saveWorkspaces",
        fieldPath: ".saveWorkspaces",
      },
    ],
  },
);
export type RuntimeSpec = Static<typeof RuntimeSpec>;

export const maxSavedWorkNames = 10;

const SavedWork = Type.Object(
  {
    count: Type.Integer({ description: "Number of saved jobs and workspaces." }),
    names: AtomicList(Type.String({ description: "`job RUN/JOB` or `workspace NAME`.", maxLength: 1024 }), {
      description: "The first ten names in alphabetical order.",
      maxItems: maxSavedWorkNames,
    }),
  },
  { description: "The jobs and workspaces whose saved files a change of `artifactStore` would leave behind." },
);

export const maxShortages = 16;

const Shortage = Type.Object(
  {
    requests: ResourceList("Requests by which the Pods exceed the template. Absent for Pods of the template's size."),
    reason: Enum(["Unschedulable", "InsufficientCapacity", "NoReadyPods"], {
      description:
        "`Unschedulable` if the cluster or a quota is full, `InsufficientCapacity` if the pool has `autoscaling.maxReplicas` Pods, and `NoReadyPods` if waiting will not help.",
    }),
    message: Type.String({ description: "The explanation, usually from Kubernetes.", maxLength: 1024 }),
  },
  { description: "A size of which the pool cannot get the Pods that it needs." },
);
export type ShortageStatus = Static<typeof Shortage>;

export const RuntimeStatus = Type.Object(
  {
    observedGeneration: ObservedGeneration(),
    replicas: Type.Optional(Type.Integer({ description: "Number of Pods in the pool." })),
    desiredReplicas: Type.Optional(
      Type.Integer({ description: "Number of Pods that the pool should have, from `replicas` or `autoscaling`." }),
    ),
    readyReplicas: Type.Optional(Type.Integer({ description: "Number of Pods that are ready to accept Runs." })),
    rolloutReplicas: Type.Optional(
      Type.Integer({
        description:
          "During a rollout, the largest number of Pods that have accepted Runs at the same time. `rollout.maxUnavailable` is relative to this number.",
      }),
    ),
    activeRuns: Type.Optional(Type.Integer({ description: "Number of Runs that are currently on the Pods." })),
    usedSlots: Type.Optional(
      Type.Integer({ description: "Amount of the `runs` resource that is in use on the shared Pods." }),
    ),
    waitingRuns: Type.Optional(
      Type.Integer({
        description: "Number of Pending Runs, including the steps of workflows.",
      }),
    ),
    waitingForPods: Type.Optional(
      Type.Integer({
        description:
          "Number of Pending Runs and unbound workspaces that a new shared Pod could take. It excludes Runs that have a bound workspace, need an isolated Pod, are waiting for their next attempt or are too large for a Pod.",
      }),
    ),
    shortages: Type.Optional(
      AtomicList(Shortage, {
        description: "With `autoscaling.maxResources`, why Pods are missing. Waiting Runs report the same reasons.",
        maxItems: maxShortages,
      }),
    ),
    savedWork: Type.Optional(SavedWork),
    selector: Type.Optional(
      Type.String({ description: "Label selector for the Pods, used by the scale subresource.", maxLength: 1024 }),
    ),
    conditions: Type.Optional(Conditions()),
  },
  { description: "Observed state of the pool." },
);
export type RuntimeStatus = Static<typeof RuntimeStatus>;

export interface Runtime extends Resource<RuntimeSpec, RuntimeStatus> {}
