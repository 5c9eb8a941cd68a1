metadata:
  labels:
    kruntimes.io/runtime: bash
    app.kubernetes.io/name: kruntimes
    app.kubernetes.io/component: runtime
    app.kubernetes.io/instance: bash
    app.kubernetes.io/managed-by: kruntimes
    kruntimes.io/confinement: BestEffort
  annotations:
    kruntimes.io/agent-version: "11"
    kruntimes.io/capacity: '{"runs":2}'
spec:
  containers:
    - name: runtime
      image: debian
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
      command:
        - /kruntimes/tini
        - --
        - /kruntimes/kruntimes
      args:
        - executor
        - --socket=/run/kruntimes/executor.sock
        - --interpreter=bash
        - --confinement=BestEffort
        - --workspace-root=/workspace
      volumeMounts:
        - name: workspace
          mountPath: /workspace
        - name: socket
          mountPath: /run/kruntimes
        - name: kruntimes
          mountPath: /kruntimes
          readOnly: true
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 330
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 60
  initContainers:
    - name: runtimed
      image: example.com/kruntimes:1
      restartPolicy: Always
      args:
        - agent
        - --runtime=bash
        - --runtime-uid=u
        - --socket=/run/kruntimes/executor.sock
        - --workspace-root=/workspace
        - --capacity={"runs":2}
        - --drain-timeout=300000ms
        - --cluster-uid=cluster
        - --log-spool=/log-spool
        - --log-budget=0
        - --service-port=10845
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: UV_THREADPOOL_SIZE
          value: "16"
      volumeMounts:
        - name: workspace
          mountPath: /workspace
        - name: socket
          mountPath: /run/kruntimes
        - name: kruntimes-log-spool
          mountPath: /log-spool
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop:
            - ALL
  volumes:
    - name: workspace
      emptyDir: {}
    - name: kruntimes
      emptyDir: {}
    - name: socket
      emptyDir: {}
    - name: kruntimes-log-spool
      emptyDir: {}
