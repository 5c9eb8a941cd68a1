# Names of Secrets in the release namespace that are used to pull the Runtime images.
imagePullSecrets: []

# The artifact store, which keeps the files that Runs write to `$KRUNTIME_ARTIFACTS_DIR`. All Runtimes in this release share it.
artifacts:
  # Gives the Runtimes an artifact store. The store is a volume unless you set `artifacts.s3`.
  enabled: false
  # Stores artifacts in an S3 bucket instead of a volume. Accepts the fields of a Runtime's `spec.artifactStore.s3` (see
  # docs/artifact-stores.md), for example `{ bucket: artifacts, region: eu-central-1, credentialsSecretName: artifacts }`.
  s3: {}
  # Maximum number of bytes that the compressed logs of Runs can use in the store. Set this to 0 to store no logs. Defaults to 256
  # MiB.
  logBudgetBytes: null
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
  # because Kubernetes usually applies `fsGroup` only to `ReadWriteOnce` volumes. Namespaces that enforce the `restricted` Pod
  # Security Standard reject the Job. See docs/install.md for alternatives.
  chown: false

# The Runtimes to create, by name. You can add your own. Every Runtime accepts the values that are listed for `bash`.
runtimes:
  # A Runtime for Bash scripts.
  bash:
    # Creates this Runtime.
    enabled: true
    # The image in which Runs execute.
    image:
      # Image repository.
      repository: kruntimes/bash
      # Image tag. Defaults to the `appVersion` of the chart.
      tag: ""
      # Image digest, in the form `sha256:...`. Takes precedence over the tag.
      digest: ""
      # Image pull policy. If empty, Kubernetes chooses the policy based on the tag.
      pullPolicy: ""
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: bash
    # Number of warm Pods.
    replicas: 2
    # Adds and removes Pods with demand, for example `{ minReplicas: 0, maxReplicas: 10 }`. `minReplicas` overrides `replicas`.
    autoscaling: {}
    # Number of Runs that each Pod can execute at the same time.
    runs: 2
    # Pods that each serve a single Run with `isolation: Pod`, for example `{ warm: 2, max: 20 }`.
    isolatedPods: {}
    # Name of the RuntimeClass for the Pods. Use this to select a sandboxed container runtime, such as gVisor.
    runtimeClassName: ""
    # Resource requests and limits of the container that executes Runs.
    resources:
      requests: { cpu: 250m, memory: 256Mi }
      limits: { memory: 2Gi }
    # The volume to mount at `/workspace`, as a Kubernetes volume source.
    workspace:
      emptyDir: { sizeLimit: 10Gi }
    # Names of the Secrets in this namespace that Runs may refer to.
    secrets: []
    # Names of the ConfigMaps in this namespace that Runs may refer to.
    configMaps: []
    # The ServiceAccount `runtime-NAME`, which the Pods use.
    serviceAccount:
      # Annotations for the ServiceAccount, for example `{ eks.amazonaws.com/role-arn: ARN }`.
      annotations: {}
    # How long a Pod can continue its work when it is being replaced or its node is being drained.
    drainTimeout: 5m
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
    # Node selector for the Pods.
    nodeSelector: {}
    # Tolerations for the Pods.
    tolerations: []
    # Affinity rules for the Pods.
    affinity: {}
  # A Runtime for Python scripts.
  python:
    # Creates this Runtime.
    enabled: true
    # The image in which Runs execute.
    image: { repository: kruntimes/python, tag: "", digest: "", pullPolicy: "" }
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: python
    # Number of warm Pods.
    replicas: 2
    # Number of Runs that each Pod can execute at the same time.
    runs: 2
    # Resource requests and limits of the container that executes Runs.
    resources:
      requests: { cpu: 250m, memory: 512Mi }
      limits: { memory: 4Gi }
    # The volume to mount at `/workspace`, as a Kubernetes volume source.
    workspace:
      emptyDir: { sizeLimit: 10Gi }
    # How long a Pod that is being replaced can continue its work.
    drainTimeout: 5m
  # A Runtime for the code interpreter, with IPython, the usual data packages and Node.js.
  python-data:
    # Creates this Runtime.
    enabled: false
    # The image in which Runs execute.
    image: { repository: kruntimes/python-data, tag: "", digest: "", pullPolicy: "" }
    # Interpreter for scripts that have no shebang line: `bash`, `python` or `node`.
    interpreter: python
    # Number of warm Pods.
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
    # How long a Pod that is being replaced can continue its work.
    drainTimeout: 5m
