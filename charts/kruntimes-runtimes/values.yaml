# Names of Secrets of this namespace for the images below.
imagePullSecrets: []

# Files that Runs leave in $KRUNTIME_ARTIFACTS_DIR, on a volume that all Runtimes of this release share.
artifacts:
  enabled: false
  # A bucket in place of the volume, with the fields of spec.artifactStore.s3 (docs/artifact-stores.md), for example
  # { bucket: artifacts, region: eu-central-1, credentialsSecretName: artifacts }.
  s3: {}
  # Room in the store for the compressed logs of Runs; 0 keeps none. Default 256 MiB.
  logBudgetBytes: null
  claimName: artifacts
  # Makes the claim, and keeps it when the release is uninstalled. False when there is one already.
  create: true
  size: 10Gi
  # Default: that of the cluster.
  storageClassName: ""
  # ReadWriteOnce is enough for one node; with more nodes the volume has to be shared by them.
  accessModes: [ReadWriteMany]
  # Gives the volume to user 65532, that of Runtime Pods, by a Job that runs as root. For volumes that belong to root: Kubernetes applies
  # fsGroup to ReadWriteOnce only, as a rule. Namespaces that enforce `restricted` refuse it; docs/install.md has other ways.
  chown: false

# Runtimes by name. Add your own, or switch one off with `enabled: false`.
runtimes:
  bash:
    enabled: true
    image:
      repository: kruntimes/bash
      # Default: the appVersion of the chart.
      tag: ""
      digest: ""
      # Default: as Kubernetes chooses by the tag.
      pullPolicy: ""
    interpreter: bash # for scripts without #!
    replicas: 2 # warm Pods
    runs: 2 # at a time in each Pod
    # Pods for one Run each (`isolation: Pod`), for example { warm: 2, max: 20 }; and a sandboxed container runtime such as gvisor.
    isolatedPods: {}
    runtimeClassName: ""
    resources:
      requests: { cpu: 250m, memory: 256Mi }
      limits: { memory: 2Gi }
    # A core/v1 volume source for /workspace.
    workspace:
      emptyDir: { sizeLimit: 10Gi }
    # Names of Secrets and ConfigMaps of this namespace that Runs may refer to.
    secrets: []
    configMaps: []
    # Annotations of the ServiceAccount runtime-NAME, for example { eks.amazonaws.com/role-arn: ARN }.
    serviceAccount:
      annotations: {}
    # How long a Pod that is replaced may keep its work.
    drainTimeout: 5m
    env: []
    nodeSelector: {}
    tolerations: []
    affinity: {}
  python:
    enabled: true
    image: { repository: kruntimes/python, tag: "", digest: "", pullPolicy: "" }
    interpreter: python
    replicas: 2
    runs: 2
    resources:
      requests: { cpu: 250m, memory: 512Mi }
      limits: { memory: 4Gi }
    workspace:
      emptyDir: { sizeLimit: 10Gi }
    drainTimeout: 5m
