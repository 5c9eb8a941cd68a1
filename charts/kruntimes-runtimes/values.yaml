# The registry that you pushed the kruntimes images to, such as `registry.example.com/platform`. If set, a repository
# `kruntimes/NAME` in these values means `REGISTRY/kruntimes-NAME`. Other repositories are not changed.
imageRegistry: ""
# Default tag of the repositories that start with `kruntimes/`. Defaults to the `appVersion` of the chart.
imageTag: ""
# Names of Secrets in the release namespace that are used to pull the images.
imagePullSecrets: []
# Labels for all Pods of the release, for example `{ sidecar.istio.io/inject: "false" }`.
podLabels: {}
# Annotations for all Pods of the release, for example `{ traffic.sidecar.istio.io/excludeInboundPorts: "10843,10845" }`.
podAnnotations: {}
# Node selector for all Pods of the release. Set `kubernetes.io/arch` if your images do not support the architectures of all nodes.
nodeSelector: {}
# Tolerations for all Pods of the release.
tolerations: []

# The artifact store, which keeps the files that Runs write to `$KRUNTIME_ARTIFACTS_DIR`. All Runtimes in this release share it.
artifacts:
  # The included store, which is an S3 server that needs only a `ReadWriteOnce` volume. See docs/operations/artifact-stores.md.
  included:
    # Installs the server, and makes it the store of the Runtimes. `artifacts.size` and `artifacts.storageClassName` configure its
    # volume. If you uninstall the release, the claim is kept for the next release with that name. By default, the server is
    # installed unless `artifacts.enabled` selects another store. To have no store, set this to `false`.
    enabled: null
    # The image of versitygw.
    image: { repository: kruntimes/store, tag: "", digest: "", pullPolicy: "" }
    # Name of a Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. If empty, the chart generates credentials and
    # reuses them in upgrades. Required with a tool that only renders templates, such as Argo CD.
    existingSecret: ""
    # Name of an existing PersistentVolumeClaim. If empty, the chart creates the claim `store-RELEASE`.
    existingClaim: ""
    # With `saveWorkspaces`, the maximum number of seconds for which the server delays its shutdown while saves are pending.
    # By default, it covers the slowest Runtime: twice its `drainTimeout`, plus its `terminationGracePeriod` and a minute.
    shutdownSeconds: null
    # Resource requests and limits of the server.
    resources:
      requests: { cpu: 50m, memory: 128Mi }
      limits: { memory: 1Gi }
    # Additional labels for the Pod.
    podLabels: {}
    # Additional annotations for the Pod.
    podAnnotations: {}
    # Additional node selector for the Pod.
    nodeSelector: {}
    # Additional tolerations for the Pod.
    tolerations: []
    # Affinity rules for the Pod.
    affinity: {}
    # Name of the PriorityClass for the Pod.
    priorityClassName: ""
    # Overrides fields of the Pod's security context, such as `runAsUser` and `fsGroup`, which are 65532.
    podSecurityContext: {}
    # Overrides fields of the container's security context.
    securityContext: {}
  # Replaces the included store with a store that you provide. The store is a shared volume unless you set `artifacts.s3`.
  enabled: false
  # Stores artifacts in an S3 bucket instead of a volume. Accepts the fields of a Runtime's `spec.artifactStore.s3` (see
  # docs/operations/artifact-stores.md), for example `{ bucket: artifacts, region: eu-central-1, credentialsSecretName: artifacts }`.
  s3: {}
  # Maximum number of bytes that the compressed logs of Runs can use in the store. Set this to 0 to store no logs. Defaults to 256
  # MiB.
  logBudgetBytes: null
  # Maximum number of bytes that the compressed caches of workflows can use in the store. Set this to 0 to store no caches.
  # Defaults to 2 GiB.
  cacheBudgetBytes: null
  # Maximum number of bytes that the compressed installations of dependencies can use in the store. Set this to 0 to let each Pod
  # install separately. Defaults to 2 GiB.
  installationBudgetBytes: null
  # Maximum number of bytes that the saved files of failed jobs can use in the store. Set this to 0 to save no failed jobs.
  # Defaults to 2 GiB.
  failedJobBudgetBytes: null
  # How long new artifacts are kept after their run has finished, such as `168h`. If empty, they are kept as long as their run.
  artifactRetention: ""
  # Maximum number of bytes in one artifact. Defaults to 4 GiB. The workspace volumes must have space for an artifact, and the
  # included store needs twice its size during the upload.
  maxArtifactBytes: null
  # Saves workspaces to the store before their Pod is removed, so that jobs and sessions continue on another Pod. Has no effect without a store.
  saveWorkspaces: true
  # Name of the PersistentVolumeClaim for the volume.
  claimName: artifacts
  # Creates the PersistentVolumeClaim. The claim is kept when you uninstall the release. Set this to `false` to use an existing
  # claim.
  create: true
  # Size of the volume.
  size: 10Gi
  # StorageClass of the volume. If empty, the cluster's default StorageClass is used.
  storageClassName: ""
  # Access modes of the volume. `ReadWriteOnce` is enough for a single-node cluster. With more nodes, the volume must be shared
  # between them.
  accessModes: [ReadWriteMany]
  # Runs a Job as root that makes user 65532, the user of Runtime Pods, the owner of the volume. Use this if root owns the volume,
  # because by default Kubernetes applies `fsGroup` only to `ReadWriteOnce` volumes. Namespaces that enforce the `restricted` Pod
  # Security Standard reject the Job, and an NFS server must not squash root. See docs/operations/artifact-stores.md for alternatives.
  chown: false

# The Pod of `helm test`, which runs a workflow that passes an artifact between two jobs, and reads its log.
test:
  # Name of the Runtime that runs the workflow. It must be a Bash Runtime of this release.
  runtime: bash
  # The platform image. The release has a test only if you set this repository or `imageRegistry`.
  image: { repository: kruntimes/kruntimes, tag: "", digest: "", pullPolicy: "" }
  # Resource requests and limits of the Pod.
  resources:
    requests: { cpu: 10m, memory: 128Mi }
    limits: { cpu: 500m, memory: 512Mi }

# Keeps Runs that share a Pod from reading or deleting each other's files: `Disabled`, `BestEffort` or `Required`. Empty means `BestEffort`.
confinement: ""

# Lets every Runtime scale with demand, and gives a Run or a job a Pod with the CPU and memory that it requests. A Runtime's own
# `autoscaling` overrides these values. See docs/operations/autoscaling.md.
autoscaling:
  # Adds Pods to each Runtime's `replicas` while Runs are waiting. It does not apply to a Runtime with `replicas: external`.
  enabled: true
  # Maximum number of Pods of each Runtime.
  maxReplicas: 64
  # The most that one Run or job can request, on a shared or on an isolated Pod. You can add devices, such as `nvidia.com/gpu: 1`.
  maxResources: { cpu: 8, memory: 32Gi }

# The Runtimes to create, by name. You can add your own. Every Runtime accepts the values that are listed for `bash`. The Pods of
# `bash`, `python` and `node` have the same size, so that each can make way for another. The chart's file `values-ci.yaml` adds the
# Runtime `ubuntu-latest` for GitHub workflows (see docs/concepts/github-actions.md#the-ci-image).
runtimes:
  # A Runtime for Bash scripts.
  bash:
    # Creates this Runtime.
    enabled: true
    # The image in which Runs execute.
    image:
      # Image repository.
      repository: kruntimes/bash
      # Image tag. Defaults to `imageTag` or the `appVersion` of the chart.
      tag: ""
      # Image digest, in the form `sha256:...`. Takes precedence over the tag.
      digest: ""
      # Image pull policy. If empty, Kubernetes chooses the policy based on the tag.
      pullPolicy: ""
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: bash
    # Number of Pods that the Runtime keeps while it is idle. Set this to `external` if KEDA or a HorizontalPodAutoscaler scales it.
    replicas: 1
    # Overrides `autoscaling`, for example `{ minReplicas: 0, maxReplicas: 10 }`, or `{ enabled: false }` for a fixed pool.
    # `minReplicas` overrides `replicas`.
    autoscaling: {}
    # Number of Runs that each Pod can execute at the same time.
    runs: 4
    # Other resources that each Pod offers to Runs and jobs, for example `{ licenses: 1 }`. `memory` defaults to the memory request,
    # or without `autoscaling.enabled` to the memory limit.
    capacity: {}
    # Pods that each serve a single Run or job with `isolation: Pod`, for example `{ warm: 2, max: 20 }`. To let jobs size their
    # Pods, add a ceiling such as `maxResources: { cpu: 8, memory: 32Gi }`.
    isolatedPods: {}
    # How Pods are replaced, for example `{ maxUnavailable: 25%, waitTimeout: 12h }`.
    rollout: {}
    # Settings of the Runtime's PodDisruptionBudget. To create no budget, set `{ enabled: false }`.
    disruptionBudget: {}
    # The `resources`, `env` and `volumeMounts` of the agent container, for example `{ resources: { limits: { cpu: 1 } } }`.
    agent: {}
    # Name of the RuntimeClass for the Pods. Use this to select a sandboxed container runtime, such as gVisor.
    runtimeClassName: ""
    # Name of the PriorityClass for the Pods.
    priorityClassName: ""
    # Overrides fields of the Pods' security context, such as `runAsUser` and `fsGroup`, which are 65532.
    podSecurityContext: {}
    # Overrides fields of the security context of the container that executes Runs. Set the user and the group in `podSecurityContext`.
    securityContext: {}
    # Resource requests and limits of the container that executes Runs. The small disk request lets a node hold many Pods. GKE
    # Autopilot uses that request as the limit, so request the workspace's `sizeLimit` there.
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 1Gi }
      limits: { memory: 4Gi }
    # Requests for each workflow job that does not set its own, for example `{ memory: 1Gi }`.
    defaultJobRequests: {}
    # Limits for each Run that does not set its own, for example `{ memory: 1Gi, disk: 4Gi, processes: 1000 }`.
    defaultLimits: {}
    # The volume to mount at `/workspace`, as a Kubernetes volume source. Shortly before `sizeLimit`, the Run that is filling it fails.
    workspace:
      emptyDir: { sizeLimit: 5Gi }
    # Names of the Secrets in this namespace that Runs may refer to.
    secrets: []
    # Names of the ConfigMaps in this namespace that Runs may refer to.
    configMaps: []
    # A ServiceAccount for programs, for example `{ serviceAccountName: deployer, audiences: [vault] }`. See docs/concepts/secrets.md#an-identity-for-steps.
    identity: {}
    # The ServiceAccount `runtime-NAME`, which the Pods use.
    serviceAccount:
      # Annotations for the ServiceAccount, for example `{ eks.amazonaws.com/role-arn: ARN }`.
      annotations: {}
    # How long a Pod can continue its work when it is being deleted or its node is being drained.
    drainTimeout: 5m
    # The time between SIGTERM and SIGKILL for a task or step that is stopped, up to 10m. If empty, it is 2s.
    terminationGracePeriod: ""
    # A NetworkPolicy that blocks outgoing traffic from the Pods, except to the destinations that you list. If you list nothing,
    # outgoing traffic is not restricted.
    egress:
      # Addresses of the API server, for example `[10.0.0.10/32]`. Required if you restrict outgoing traffic.
      apiServerCIDRs: []
      # Ports of the API server. Defaults to 443 and 6443.
      apiServerPorts: []
      # Other permitted traffic, as a list of NetworkPolicyEgressRules. DNS is blocked unless you allow it here.
      allow: []
    # Environment variables for the container that executes Runs.
    env: []
    # Additional volumes for the Pods, such as a ConfigMap with CA certificates.
    volumes: []
    # Where the container that executes Runs mounts those volumes.
    volumeMounts: []
    # Additional labels for the Pods.
    podLabels: {}
    # Additional annotations for the Pods.
    podAnnotations: {}
    # Additional node selector for the Pods.
    nodeSelector: {}
    # Additional tolerations for the Pods.
    tolerations: []
    # Affinity rules for the Pods.
    affinity: {}
    # Topology spread constraints for the Pods.
    topologySpreadConstraints: []
    # Adds probes to the container that executes Runs, for clusters whose policies require them.
    defaultProbes: false
    # Overrides `confinement` for this Runtime.
    confinement: ""
  # A Runtime for Python scripts.
  python:
    # Creates this Runtime.
    enabled: true
    # The image in which Runs execute.
    image: { repository: kruntimes/python, tag: "", digest: "", pullPolicy: "" }
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: python
    # Number of Pods that the Runtime keeps while it is idle.
    replicas: 1
    # Number of Runs that each Pod can execute at the same time.
    runs: 4
    # Resource requests and limits of the container that executes Runs.
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 1Gi }
      limits: { memory: 4Gi }
    # The volume to mount at `/workspace`, as a Kubernetes volume source.
    workspace:
      emptyDir: { sizeLimit: 5Gi }
    # How long a Pod that is being deleted can continue its work.
    drainTimeout: 5m
  # A Runtime for Node.js scripts.
  node:
    # Creates this Runtime.
    enabled: true
    # The image in which Runs execute.
    image: { repository: kruntimes/node, tag: "", digest: "", pullPolicy: "" }
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: node
    # Number of Pods that the Runtime keeps while it is idle. Without `autoscaling.enabled`, set at least 1.
    replicas: 0
    # Number of Runs that each Pod can execute at the same time.
    runs: 4
    # Resource requests and limits of the container that executes Runs.
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 1Gi }
      limits: { memory: 4Gi }
    # The volume to mount at `/workspace`, as a Kubernetes volume source.
    workspace:
      emptyDir: { sizeLimit: 5Gi }
  # A Runtime for the code interpreter, with IPython, the usual data packages and Node.js.
  python-data:
    # Creates this Runtime.
    enabled: false
    # The image in which Runs execute.
    image: { repository: kruntimes/python-data, tag: "", digest: "", pullPolicy: "" }
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: python
    # Number of Pods that the Runtime keeps while it is idle.
    replicas: 1
    # Number of Runs that each Pod can execute at the same time.
    runs: 4
    # Resource requests and limits of the container that executes Runs.
    resources:
      requests: { cpu: 500m, memory: 1Gi }
      limits: { memory: 4Gi }
    # The volume to mount at `/workspace`, as a Kubernetes volume source.
    workspace:
      emptyDir: { sizeLimit: 10Gi }
    # How long a Pod that is being deleted can continue its work.
    drainTimeout: 5m
