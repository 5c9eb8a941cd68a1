metadata:
  labels:
    velero.io/exclude-from-backup: "true"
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
      lifecycle:
        preStop:
          httpGet:
            path: /drain
            port: 10843
  automountServiceAccountToken: false
  serviceAccountName: runtime-bash
  imagePullSecrets:
    - name: registry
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
        - name: kruntimes-log-spool
          mountPath: /log-spool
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
    - name: workspace
      emptyDir: {}
    - name: kruntimes
      emptyDir: {}
    - name: socket
      emptyDir: {}
    - name: kruntimes-log-spool
      emptyDir: {}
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
