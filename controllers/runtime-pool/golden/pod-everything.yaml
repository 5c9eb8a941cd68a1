metadata:
  labels:
    velero.io/exclude-from-backup: "true"
    team: a
    kruntimes.io/runtime: bash
    app.kubernetes.io/name: kruntimes
    app.kubernetes.io/component: runtime
    app.kubernetes.io/instance: bash
    app.kubernetes.io/managed-by: kruntimes
    kruntimes.io/keeps-logs: "true"
    kruntimes.io/confinement: BestEffort
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    kruntimes.io/agent-version: "11"
    kruntimes.io/capacity: '{"gpu":1,"runs":4}'
spec:
  containers:
    - name: runtime
      image: python:3.13-slim
      env:
        - name: A
          value: b
      lifecycle:
        postStart:
          exec:
            command:
              - "true"
        preStop:
          httpGet:
            path: /drain
            port: 10843
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
        readOnlyRootFilesystem: true
      volumeMounts:
        - name: data
          mountPath: /data
        - name: workspace
          mountPath: /workspace
        - name: socket
          mountPath: /run/kruntimes
        - name: kruntimes
          mountPath: /kruntimes
          readOnly: true
      command:
        - /kruntimes/tini
        - --
        - /kruntimes/kruntimes
      args:
        - executor
        - --socket=/run/kruntimes/executor.sock
        - --command=python3
        - --command=-u
        - --storage={"bytes":1073741824,"name":"volume workspace","paths":["/workspace"]}
        - --confinement=BestEffort
        - --workspace-root=/workspace
    - name: database
      image: postgres
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
  initContainers:
    - name: prepare
      image: busybox
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
    - name: runtimed
      image: example.com/kruntimes:1
      restartPolicy: Always
      args:
        - agent
        - --runtime=bash
        - --runtime-uid=u
        - --socket=/run/kruntimes/executor.sock
        - --workspace-root=/workspace
        - --capacity={"gpu":1,"runs":4}
        - --drain-timeout=90000ms
        - --cluster-uid=cluster
        - --artifact-root=/artifacts
        - --artifact-claim=artifacts
        - --log-spool=/log-spool
        - --log-budget=268435456
        - --service-port=10845
        - --references=/references
        - --port=10843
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
        - name: artifact-store
          mountPath: /artifacts
        - name: kruntimes-log-spool
          mountPath: /log-spool
        - name: kruntimes-secret-0
          mountPath: /references/secrets/db
          readOnly: true
        - name: kruntimes-secret-1
          mountPath: /references/secrets/registry-login
          readOnly: true
        - name: kruntimes-configmap-0
          mountPath: /references/configmaps/settings.example.com
          readOnly: true
        - name: token
          mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          readOnly: true
        - name: agent-tmp
          mountPath: /tmp
        - name: kruntimes
          mountPath: /kruntimes
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop:
            - ALL
      lifecycle:
        postStart:
          exec:
            command:
              - /usr/lib/kruntimes/kruntimes
              - inject
              - --target=/kruntimes
      ports:
        - name: agent
          containerPort: 10843
      readinessProbe:
        httpGet:
          path: /readyz
          port: 10843
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 2
      livenessProbe:
        httpGet:
          path: /healthz
          port: 10843
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      imagePullPolicy: IfNotPresent
      resources:
        requests:
          cpu: 50m
        limits:
          memory: 512Mi
  volumes:
    - name: data
      emptyDir: {}
    - name: workspace
      emptyDir:
        sizeLimit: 1Gi
    - name: kruntimes
      emptyDir: {}
    - name: socket
      emptyDir: {}
    - name: kruntimes-log-spool
      emptyDir: {}
    - name: artifact-store
      persistentVolumeClaim:
        claimName: artifacts
    - name: kruntimes-secret-0
      secret:
        secretName: db
        optional: true
        defaultMode: 288
    - name: kruntimes-secret-1
      secret:
        secretName: registry-login
        optional: true
        defaultMode: 288
    - name: kruntimes-configmap-0
      configMap:
        name: settings.example.com
        optional: true
        defaultMode: 288
    - name: token
      projected:
        sources:
          - serviceAccountToken:
              path: token
              expirationSeconds: 3600
          - configMap:
              name: kube-root-ca.crt
              items:
                - key: ca.crt
                  path: ca.crt
    - name: agent-tmp
      emptyDir: {}
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  imagePullSecrets:
    - name: mine
    - name: registry
  tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 5
  automountServiceAccountToken: false
  serviceAccountName: runtime-bash
  terminationGracePeriodSeconds: 120
