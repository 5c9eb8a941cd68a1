import { type Static, Type } from "@sinclair/typebox";
import type { Resource } from "../meta.ts";
import {
  AtomicList,
  Conditions,
  DataKey,
  Duration,
  Enum,
  ListMap,
  MapOf,
  ObjectName,
  ObservedGeneration,
  Opaque,
  Quantity,
} from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { Limits } from "./limits.ts";
import { RuntimeIdentity } from "./program-identity.ts";

/** The core/v1 volume sources that a workspace may use. Kubernetes defines their contents. */
export const workspaceVolumeSources = [
  "emptyDir",
  "persistentVolumeClaim",
  "ephemeral",
  "hostPath",
  "nfs",
  "csi",
  "iscsi",
  "fc",
  "cephfs",
  "rbd",
  "glusterfs",
  "azureDisk",
  "azureFile",
  "awsElasticBlockStore",
  "gcePersistentDisk",
  "cinder",
  "vsphereVolume",
  "portworxVolume",
  "scaleIO",
  "storageos",
  "quobyte",
  "photonPersistentDisk",
  "flexVolume",
  "flocker",
] as const;

const oneAtMost = workspaceVolumeSources.map((name) => `(has(self.${name}) ? 1 : 0)`).join(" + ");

const volumeSource = (name: string) =>
  Type.Optional(Opaque({ description: `The ${name} field of a core/v1 VolumeSource.` }));

const Workspace = Type.Object(
  Object.fromEntries(workspaceVolumeSources.map((name) => [name, volumeSource(name)])) as Record<
    (typeof workspaceVolumeSources)[number],
    ReturnType<typeof volumeSource>
  >,
  {
    description:
      "Volume to mount at `/workspace`, as a core/v1 VolumeSource. At most one source can be set. Defaults to `emptyDir`.",
    "x-kubernetes-validations": [{ rule: `${oneAtMost} <= 1`, message: "at most one volume source may be set" }],
  },
);

const ArtifactStore = Type.Object(
  {
    driver: Enum(["Filesystem", "S3"], { description: "Type of the artifact store." }),
    filesystem: Type.Optional(
      Type.Object(
        {
          volumeClaimName: ObjectName(
            "Name of the PersistentVolumeClaim that holds the artifacts. Runtimes that exchange artifacts must use the same claim.",
          ),
        },
        { description: "Stores artifacts in a directory on a volume." },
      ),
    ),
    s3: Type.Optional(
      Type.Object(
        {
          bucket: Type.String({
            description: "Name of the bucket.",
            minLength: 1,
            maxLength: 255,
            pattern: patterns.bucket,
          }),
          prefix: Type.Optional(Type.String({ description: "Prefix for all object keys.", maxLength: 1024 })),
          region: Type.Optional(
            Type.String({ description: "Region of the bucket. Defaults to `us-east-1`.", maxLength: 128 }),
          ),
          endpoint: Type.Optional(
            Type.String({ description: "URL of an S3-compatible server. Defaults to AWS.", maxLength: 2048 }),
          ),
          forcePathStyle: Type.Optional(
            Type.Boolean({
              description:
                "If true, the bucket name is sent in the URL path instead of the host name. Defaults to true if `endpoint` is set.",
            }),
          ),
          credentialsSecretName: Type.Optional(
            ObjectName(
              "Name of a Secret with the keys `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and, optionally, `AWS_SESSION_TOKEN`. It is mounted only into the kruntimes agent container. If not set, the Pod's identity is used.",
            ),
          ),
          caBundle: Type.Optional(
            Type.String({
              description:
                "PEM certificates of the certificate authorities (CAs) to trust for the endpoint. Defaults to the publicly trusted CAs.",
              maxLength: 32768,
            }),
          ),
          uploadPartSize: Type.Optional(
            Type.Integer({
              description: "Size of each part of a multipart upload, in bytes. Defaults to 5 MiB.",
              minimum: 5242880,
              format: "int64",
            }),
          ),
          uploadConcurrency: Type.Optional(
            Type.Integer({
              description:
                "Number of parts to upload at the same time. A Pod runs up to four transfers, and each uses about 2 × `uploadPartSize` × `uploadConcurrency` of memory, so increase `agent.resources` with either field. Defaults to 2.",
              minimum: 1,
              maximum: 64,
            }),
          ),
        },
        { description: "Stores artifacts in an S3 bucket." },
      ),
    ),
    artifactRetention: Type.Optional(
      Type.String({
        description:
          "How long new artifacts are kept after their run has finished, in hours, minutes or seconds, such as `168h`. Steps can override it with `retention-days`. By default, artifacts are kept as long as their run, and the `retention-days` input of `actions/upload-artifact` is ignored.",
        pattern: patterns.singleUnitDuration,
        maxLength: 6,
      }),
    ),
    maxArtifactBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes in one artifact, up to 128 GiB. A directory is measured compressed. The artifacts of one Run, and an unpacked directory, can have twice this size or 10 GiB, whichever is more. Defaults to 4 GiB.",
        minimum: 1,
        maximum: 128 * 1024 ** 3,
        format: "int64",
      }),
    ),
    cacheBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the compressed caches of this namespace can use in the store. The least recently used entries are deleted when the limit is exceeded. If 0, this Runtime keeps no caches in the store. Defaults to 2 GiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
    installationBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the compressed installations of dependencies in this namespace can use in the store. The least recently used installations are deleted when the limit is exceeded, unless an unfinished run or a saved workspace needs them. If 0, each Pod of this Runtime installs separately. Defaults to 2 GiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
    failedJobBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the saved files of failed jobs in this namespace can use in the store. A job whose files do not fit loses them with its Pod. If 0, this Runtime saves no failed jobs. Has no effect without `saveWorkspaces`. Defaults to 2 GiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
    logBudgetBytes: Type.Optional(
      Type.Integer({
        description:
          "Maximum number of bytes that the compressed logs of this namespace can use in the store. The oldest logs are deleted when the limit is exceeded. If 0, this Runtime stores no logs. Defaults to 256 MiB.",
        minimum: 0,
        format: "int64",
      }),
    ),
  },
  {
    description: "Where artifacts are stored. Runtimes that exchange artifacts must use the same store.",
    "x-kubernetes-validations": [
      {
        rule: "self.driver == 'Filesystem' ? (has(self.filesystem) && !has(self.s3)) : (has(self.s3) && !has(self.filesystem))",
        message: "exactly one of filesystem and s3 must be set, and it must match driver",
      },
    ],
  },
);
export type ArtifactStoreSpec = Static<typeof ArtifactStore>;

const Template = Type.Object(
  {
    metadata: Type.Optional(Opaque({ description: "Labels and annotations for the Pods." })),
    spec: Type.Object(
      {
        containers: Type.Array(
          Type.Object(
            {
              name: Type.String({
                description: "Name of the container. The first container must be named `runtime`.",
                minLength: 1,
                maxLength: 63,
              }),
              image: Type.Optional(
                Type.String({ description: "Image of the container.", minLength: 1, maxLength: 2048 }),
              ),
            },
            { "x-kubernetes-preserve-unknown-fields": true },
          ),
          {
            description: "Containers of the Pod. The first container executes Runs and must be named `runtime`.",
            minItems: 1,
            maxItems: 16,
          },
        ),
      },
      { description: "Specification of the Pods, as a core/v1 PodSpec.", "x-kubernetes-preserve-unknown-fields": true },
    ),
  },
  {
    description: "Template for the Runtime's Pods, as a core/v1 PodTemplateSpec.",
    "x-kubernetes-preserve-unknown-fields": true,
  },
);

const ResourceList = (description: string) => Type.Optional(MapOf(Quantity(), { description, maxProperties: 8 }));

const Autoscaling = Type.Object(
  {
    minReplicas: Type.Optional(
      Type.Integer({
        description: "Minimum number of Pods. If 0, an idle Runtime has no Pods. Defaults to `replicas`.",
        minimum: 0,
        maximum: 1000,
      }),
    ),
    maxReplicas: Type.Integer({
      description:
        "Maximum number of Pods of all sizes, without the old Pods of a rollout. If you lower it, the extra Pods accept no new work, and are removed when they are idle. If it equals the minimum, the Runtime can have one larger Pod in addition.",
      minimum: 1,
      maximum: 1000,
    }),
    maxResources: ResourceList(
      "Largest amounts of `cpu`, `memory` and devices, such as `nvidia.com/gpu`, that a Run or a job can request. A Pod then offers only what it requests from Kubernetes, a larger Run gets a larger Pod, and the pool yields idle Pods to work that is waiting for the cluster. Adding or removing a resource replaces the Pods.",
    ),
    spareSlots: Type.Optional(
      Type.Integer({
        description: "Number of free Run slots to keep ready for new Runs. Defaults to 0.",
        minimum: 0,
        maximum: 10000,
      }),
    ),
    idleTimeout: Type.Optional(
      Duration("How long a Pod must be unneeded before it is removed, from 1s to 24h. Defaults to 5m."),
    ),
  },
  {
    description: "Adds Pods when Runs are waiting, and removes idle Pods. If not set, the pool has `replicas` Pods.",
    "x-kubernetes-validations": [
      {
        rule: "!has(self.minReplicas) || self.minReplicas <= self.maxReplicas",
        message: "minReplicas must not be greater than maxReplicas",
        messageExpression:
          "'minReplicas must not be greater than maxReplicas, but minReplicas is %d and maxReplicas is %d'.format([self.minReplicas, self.maxReplicas])",
      },
    ],
  },
);

const Rollout = Type.Object(
  {
    maxUnavailable: Type.Optional(
      Quantity({
        description:
          "Number or percentage (rounded up) of Pods that can be unavailable when the cluster or a quota has no capacity for new Pods. The controller then removes old Pods that have no Run and no workspace, but never the last working Pod. If 0, the rollout waits for capacity. Defaults to 1.",
        minimum: 0,
        pattern: patterns.percentage,
      }),
    ),
    waitTimeout: Type.Optional(
      Duration(
        "How long a rollout or a scale-down waits for the tasks, jobs and unsaved workspaces of a Pod. If `drain.timeout` is longer, it applies instead. A change replaces no Pods. Defaults to 6h, and can be at most 168h.",
      ),
    ),
  },
  { description: "How Pods are removed when the template changes or the pool shrinks." },
);

const DisruptionBudget = Type.Object(
  {
    enabled: Type.Optional(
      Type.Boolean({
        description:
          "If false, the Runtime has no PodDisruptionBudget. Use this on clusters that reject `maxUnavailable: 0`, such as AKS during an upgrade. Defaults to true.",
      }),
    ),
  },
  { description: "Settings of the PodDisruptionBudget `runtime-NAME`, which blocks the eviction of busy Pods." },
);

/**
 * The author of a Runtime must not obtain the agent's token. Many other variables would reveal it, such as
 * NODE_OPTIONS, KUBERNETES_SERVICE_HOST and AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE.
 */
const agentVariables = [
  "HTTPS_PROXY",
  "HTTP_PROXY",
  "NO_PROXY",
  "https_proxy",
  "http_proxy",
  "no_proxy",
  "NODE_EXTRA_CA_CERTS",
] as const;

const AgentKeyRef = (kind: string) =>
  Type.Optional(
    Type.Object(
      { name: ObjectName(`Name of the ${kind}.`), key: DataKey("Key to read.") },
      { description: `Selects a key of a ${kind} in the Runtime's namespace.` },
    ),
  );

const AgentVariable = Type.Object(
  {
    name: Enum(agentVariables, { description: "Name of the variable." }),
    value: Type.Optional(Type.String({ description: "Value of the variable.", maxLength: 32768 })),
    valueFrom: Type.Optional(
      Type.Object(
        { secretKeyRef: AgentKeyRef("Secret"), configMapKeyRef: AgentKeyRef("ConfigMap") },
        {
          description: "Reads the value when the agent starts. Use a Secret for a URL that contains a password.",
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

const AgentMount = Type.Object({
  name: Type.String({
    description: "Name of a `configMap`, `secret` or `projected` volume in the template.",
    maxLength: 63,
    pattern: patterns.label,
  }),
  // Anywhere else, a volume could replace the agent's programs or configuration.
  mountPath: Type.String({
    description: "Directory of the form `/mnt/NAME`.",
    maxLength: 68,
    pattern: patterns.agentMount,
  }),
  readOnly: Type.Optional(
    Type.Boolean({
      description: "The mount is always read-only, so this can only be true.",
      "x-kubernetes-validations": [{ rule: "self", message: "the agent's mounts are always read-only" }],
    }),
  ),
});

const Agent = Type.Object(
  {
    resources: Type.Optional(
      Type.Object(
        {
          requests: ResourceList("Resource requests of the agent."),
          limits: ResourceList("Resource limits of the agent. Set `cpu` if the namespace has a quota on `limits.cpu`."),
        },
        {
          description:
            "Resources of the agent. Each entry overrides the same entry of the Helm value `agent.resources`.",
        },
      ),
    ),
    env: Type.Optional(
      ListMap(AgentVariable, ["name"], {
        description:
          "Proxy and certificate authorities (CAs) for Git sources and S3. `NODE_EXTRA_CA_CERTS` is the path of a PEM file in one of the `volumeMounts`. Other variables are not allowed, because they could reveal the agent's token.",
        maxItems: agentVariables.length,
      }),
    ),
    volumeMounts: Type.Optional(
      ListMap(AgentMount, ["mountPath"], {
        description: "Volumes of the template to mount in the agent.",
        maxItems: 8,
      }),
    ),
  },
  { description: "Settings of the kruntimes agent container, `runtimed`. A change replaces the Pods." },
);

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
