# Every kind of commit 051c863 with every field that it stored, also those that exclude each other; made from its CRDs. Never changed.
apiVersion: kruntimes.io/v1alpha1
kind: Action
spec:
  inputs:
    a:
      type: choice
      required: true
      default: a
      options:
        - a
      description: a
  outputs:
    a:
      value: a
      description: a
  env:
    a: a
  steps:
    - name: a
      if: a
      env:
        a: a
      timeout: 1s
      continue-on-error: a
      retry:
        attempts: 1
        backoff: 1s
      artifacts:
        - from: jobs.a.artifacts.b
          path: a
      run: a
      shell: a
      uses: a
      with:
        a: a
      suspend:
        duration: 1s
        message: a
        outputs:
          a:
            default: a
            description: a
            options:
              - a
status:
  observedGeneration: 1
  steps: 1
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
---
apiVersion: kruntimes.io/v1alpha1
kind: PersistentWorkspace
spec:
  runtime: a
  mode: RuntimePodLocal
  ttlSecondsAfterUnused: 1
  cleanupPolicy: Retain
status:
  phase: Released
  observedGeneration: 1
  reason: a
  message: a
  runtime: a
  boundPod: a
  boundPodUID: a
  path: a
  boundTime: 2026-01-01T00:00:00Z
  lastUsedTime: 2026-01-01T00:00:00Z
  activeRuns: 1
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
spec:
  runtime: a
  source:
    inline: a
    inlinePath: a
    repoURL: a
    commitSHA: a
    credentialsSecretName: a
  mode:
    task:
      entrypoint: a
      args:
        - a
    function:
      handler: a
      idleTimeoutSeconds: 1
    session:
      leaseTimeoutSeconds: 1
      queueSize: 1
      operationTimeout: 1s
  workspace:
    name: a
    kind: PersistentWorkspace
    apiGroup: kruntimes.io/v1alpha1
  artifactInputs:
    - ref:
        name: a
        driver: S3
        type: Directory
        location:
          filesystem:
            path: a
            volumeClaimName: a
          s3:
            bucket: a
            key: a
        sizeBytes: 1
        digest: sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
        contentType: a
        createdAt: 2026-01-01T00:00:00Z
      path: a
  affinity:
    runAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - labelSelector:
            matchLabels:
              a: a
            matchExpressions:
              - key: a
                operator: DoesNotExist
                values:
                  - a
          topologyKey: kruntimes.io/runtime-pod
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 1
          runAffinityTerm:
            labelSelector:
              matchLabels:
                a: a
              matchExpressions:
                - key: a
                  operator: DoesNotExist
                  values:
                    - a
            topologyKey: kruntimes.io/runtime-pod
    runAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - labelSelector:
            matchLabels:
              a: a
            matchExpressions:
              - key: a
                operator: DoesNotExist
                values:
                  - a
          topologyKey: kruntimes.io/runtime-pod
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 1
          runAffinityTerm:
            labelSelector:
              matchLabels:
                a: a
              matchExpressions:
                - key: a
                  operator: DoesNotExist
                  values:
                    - a
            topologyKey: kruntimes.io/runtime-pod
  resources:
    requests:
      a: 2
  priority: 1
  env:
    - name: a
      value: a
      valueFrom:
        secretKeyRef:
          name: a
          key: a
          optional: true
        configMapKeyRef:
          name: a
          key: a
          optional: true
  timeout: 1s
  termination:
    mode: Drain
    message: a
  retryPolicy:
    maxAttempts: 1
    backoff: 1s
    retryableReasons:
      - ArtifactStoreUnavailable
  ttlSecondsAfterFinished: 1
status:
  phase: Cancelled
  observedGeneration: 1
  reason: a
  message: a
  assignedPod: a
  assignedPodUID: a
  assignmentEpoch: 1
  attempt: 1
  attempts:
    - number: 1
      pod: a
      reason: a
      startTime: 2026-01-01T00:00:00Z
      endTime: 2026-01-01T00:00:00Z
      exitCode: 1
  startTime: 2026-01-01T00:00:00Z
  completionTime: 2026-01-01T00:00:00Z
  nextAttemptTime: 2026-01-01T00:00:00Z
  duration: a
  exitCode: 1
  outputs:
    a: a
  artifactRefs:
    - name: a
      driver: S3
      type: Directory
      location:
        filesystem:
          path: a
          volumeClaimName: a
        s3:
          bucket: a
          key: a
      sizeBytes: 1
      digest: sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
      contentType: a
      createdAt: 2026-01-01T00:00:00Z
  endpoint:
    protocol: HTTPS
    url: a
    caBundle: a
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
spec:
  template:
    metadata:
      any: a
    spec:
      containers:
        - name: a
          image: a
          any: a
      any: a
    any: a
  server:
    type: Custom
    interpreter: node
    command:
      - a
  replicas: 1
  capacity:
    resources:
      a: 2
  workspace:
    emptyDir:
      any: a
    persistentVolumeClaim:
      any: a
    ephemeral:
      any: a
    hostPath:
      any: a
    nfs:
      any: a
    csi:
      any: a
    iscsi:
      any: a
    fc:
      any: a
    cephfs:
      any: a
    rbd:
      any: a
    glusterfs:
      any: a
    azureDisk:
      any: a
    azureFile:
      any: a
    awsElasticBlockStore:
      any: a
    gcePersistentDisk:
      any: a
    cinder:
      any: a
    vsphereVolume:
      any: a
    portworxVolume:
      any: a
    scaleIO:
      any: a
    storageos:
      any: a
    quobyte:
      any: a
    photonPersistentDisk:
      any: a
    flexVolume:
      any: a
    flocker:
      any: a
  artifactStore:
    driver: S3
    filesystem:
      volumeClaimName: a
    s3:
      bucket: a
      prefix: a
      region: a
      endpoint: a
      forcePathStyle: true
      credentialsSecretName: a
      uploadPartSize: 5242880
      uploadConcurrency: 1
  secrets:
    - a
  configMaps:
    - a
  drain:
    timeout: 1s
status:
  observedGeneration: 1
  replicas: 1
  readyReplicas: 1
  activeRuns: 1
  selector: a
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
---
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
spec:
  workflowRef:
    name: a
    uid: a
  action: a
  resume:
    nodeFieldSelector: a
    outputParameters:
      a: a
  stop:
    message: a
    nodeFieldSelector: a
  retry:
    nodeFieldSelector: a
    restartSuccessful: true
    inputs:
      any: a
status:
  phase: Failed
  observedGeneration: 1
  reason: a
  message: a
  completionTime: 2026-01-01T00:00:00Z
  resultingWorkflow:
    name: a
    uid: a
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
---
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowRun
spec:
  workflowRef:
    name: a
  inputs:
    any: a
  jobs:
    a:
      runs-on: a
      needs:
        - a
      if: a
      env:
        a: a
      outputs:
        a: a
      timeout: 1s
      continue-on-error: a
      strategy:
        matrix: a
        max-parallel: 1
        fail-fast: true
      retry:
        attempts: 1
        backoff: 1s
      steps:
        - name: a
          if: a
          env:
            a: a
          timeout: 1s
          continue-on-error: a
          retry:
            attempts: 1
            backoff: 1s
          artifacts:
            - from: jobs.a.artifacts.b
              path: a
          run: a
          shell: a
          uses: a
          with:
            a: a
          suspend:
            duration: 1s
            message: a
            outputs:
              a:
                default: a
                description: a
                options:
                  - a
      uses: a
      with:
        a: a
  parallelism: 1
  timeout: 1s
  ttlSecondsAfterFinished: 1
  suspend: true
  shutdown: Terminate
status:
  phase: Failed
  observedGeneration: 1
  reason: a
  message: a
  suspended: true
  attempt: 1
  inputs:
    any: a
  shutdown: Terminate
  observedSpecSuspend: true
  observedSpecShutdown: Terminate
  appliedActions:
    - uid: a
      name: a
      action: a
      at: 2026-01-01T00:00:00Z
      outcome: Failed
      reason: a
      message: a
  snapshotRef:
    name: a
  startTime: 2026-01-01T00:00:00Z
  completionTime: 2026-01-01T00:00:00Z
  progress: a
  outputs:
    a: a
  jobs:
    a:
      phase: Skipped
      reason: a
      message: a
      attempt: 1
      attempts:
        - number: 1
          phase: Skipped
          reason: a
          startTime: 2026-01-01T00:00:00Z
          completionTime: 2026-01-01T00:00:00Z
      opened:
        runAttempt: 1
        attempt: 1
      nextAttemptTime: 2026-01-01T00:00:00Z
      collision: 1
      startTime: 2026-01-01T00:00:00Z
      stopTime: 2026-01-01T00:00:00Z
      completionTime: 2026-01-01T00:00:00Z
      continued: true
      outputs:
        a: a
      instances: 1
      former:
        - id: a
          matrix:
            any: a
          attempts:
            - number: 1
              phase: Skipped
              reason: a
              startTime: 2026-01-01T00:00:00Z
              completionTime: 2026-01-01T00:00:00Z
      matrix:
        any: a
      workflowRunName: a
      artifacts:
        a:
          name: a
          driver: S3
          type: Directory
          location:
            filesystem:
              path: a
              volumeClaimName: a
            s3:
              bucket: a
              key: a
          sizeBytes: 1
          digest: sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
          contentType: a
          createdAt: 2026-01-01T00:00:00Z
      steps:
        - name: a
          phase: Skipped
          attempt: 1
          collision: 1
          runName: a
          exitCode: 1
          continued: true
          outputs:
            a: a
          reason: a
          message: a
          startTime: 2026-01-01T00:00:00Z
          completionTime: 2026-01-01T00:00:00Z
          gate:
            deadline: 2026-01-01T00:00:00Z
          steps:
            - name: a
              phase: Skipped
              attempt: 1
              collision: 1
              runName: a
              exitCode: 1
              continued: true
              outputs:
                a: a
              reason: a
              message: a
              startTime: 2026-01-01T00:00:00Z
              completionTime: 2026-01-01T00:00:00Z
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
spec:
  inputs:
    a:
      type: choice
      required: true
      default: a
      options:
        - a
      description: a
  outputs:
    a:
      value: a
      description: a
  env:
    a: a
  jobs:
    a:
      runs-on: a
      needs:
        - a
      if: a
      env:
        a: a
      outputs:
        a: a
      timeout: 1s
      continue-on-error: a
      strategy:
        matrix: a
        max-parallel: 1
        fail-fast: true
      retry:
        attempts: 1
        backoff: 1s
      steps:
        - name: a
          if: a
          env:
            a: a
          timeout: 1s
          continue-on-error: a
          retry:
            attempts: 1
            backoff: 1s
          artifacts:
            - from: jobs.a.artifacts.b
              path: a
          run: a
          shell: a
          uses: a
          with:
            a: a
          suspend:
            duration: 1s
            message: a
            outputs:
              a:
                default: a
                description: a
                options:
                  - a
      uses: a
      with:
        a: a
status:
  observedGeneration: 1
  jobs: 1
  conditions:
    - type: a
      status: Unknown
      reason: a
      message: a
      lastTransitionTime: 2026-01-01T00:00:00Z
      observedGeneration: 1
