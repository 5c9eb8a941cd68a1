{{- if eq (include "runtimes.storeKind" .) "included" }}
{{- $store := .Values.artifacts.included }}
{{- $name := include "runtimes.storeName" . }}
{{- $labels := include "runtimes.labels" (dict "root" . "name" "artifact-store") | fromYaml }}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" $labels | toYaml }}
{{- $annotations := dict }}
{{- if not $store.existingSecret }}
{{- $generated := dict "AWS_ACCESS_KEY_ID" (randAlphaNum 20 | b64enc) "AWS_SECRET_ACCESS_KEY" (randAlphaNum 40 | b64enc) }}
{{- $credentials := (lookup "v1" "Secret" .Release.Namespace $name).data | default $generated }}
{{- /* The server reads its credentials only when it starts. */}}
{{- $_ := set $annotations "checksum/credentials" (toJson $credentials | sha256sum) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- $metadata | nindent 2 }}
data:
  {{- toYaml $credentials | nindent 2 }}
{{- end }}
{{- if not $store.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- $metadata | nindent 2 }}
  annotations:
    # Uninstalling the release must not delete artifacts.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: {{ .Values.artifacts.size }} }
  {{- with .Values.artifacts.storageClassName }}
  storageClassName: {{ . }}
  {{- end }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- $metadata | nindent 2 }}
spec:
  replicas: 1
  # Only one node at a time can mount the volume.
  strategy: { type: Recreate }
  selector:
    matchLabels:
      {{- include "runtimes.storeSelector" . | nindent 6 }}
  template:
    metadata:
      {{- include "runtimes.podMetadata" (dict "root" . "pod" $store "labels" $labels "annotations" $annotations) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- if .Values.artifacts.saveWorkspaces }}
      terminationGracePeriodSeconds: {{ $store.shutdownSeconds | default (include "runtimes.storeShutdownSeconds" .) }}
      {{- end }}
      securityContext:
        {{- include "runtimes.podSecurityContext" $store | nindent 8 }}
      {{- with include "runtimes.podPlacement" (dict "root" . "pod" $store) | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      containers:
        - name: versitygw
          {{- include "runtimes.image" (dict "root" . "image" $store.image) | nindent 10 }}
          # A directory is a bucket. Metadata is kept in files, because extended attributes are too small for large objects on
          # ext4, and many backup tools omit them. --fsync does not flush those files, so a power failure can leave them empty.
          # versitygw does not list an object with empty metadata, but it works without metadata, so find deletes such files.
          # The only server needs no lock files, which a full volume could not hold.
          # The first loop logs the usage of the volume for krt doctor. The second loop publishes the free space for agents.
          command:
            - sh
            - -ec
            - |
              mkdir -p /data/buckets/artifacts /data/metadata
              find /data/metadata -type f -size 0 -exec rm -f {} +
              while :; do
                stat -f -c 'volume: %a of %b blocks and %d of %c inodes are free' /data || true
                sleep 60
              done &
              while :; do
                stat -f -c "$(date +%s): %a of %b blocks of %S bytes" /data > /data/buckets/artifacts/kruntimes-free-space || true
                sleep 3
              done 2>/dev/null &
              exec versitygw --port :7070 --health /health --quiet posix --fsync --object-lock-mode local --sidecar /data/metadata /data/buckets
          env:
            # Otherwise, every request needs a DNS lookup and a new connection.
            - { name: VGW_KEEP_ALIVE, value: "true" }
            {{- range list "ACCESS_KEY_ID" "SECRET_ACCESS_KEY" }}
            - name: ROOT_{{ . }}
              valueFrom:
                secretKeyRef: { name: {{ include "runtimes.storeSecret" $ }}, key: AWS_{{ . }} }
            {{- end }}
          {{- if .Values.artifacts.saveWorkspaces }}
          # A drain evicts the store together with the Pods that need it. Agents rewrite a marker every 5 seconds while they have
          # pending saves. The first wait also gives a controller that was evicted too the time to request those saves.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    markers() { stat -c '%n %Y' /data/buckets/artifacts/runs/_workspaces-*/*.pending 2>/dev/null; }
                    before=none
                    while [ "$before" != "$(markers)" ]; do before=$(markers); sleep 30; done
          {{- end }}
          ports:
            - { name: s3, containerPort: 7070 }
          # The search for empty metadata can take minutes on a slow volume with many objects.
          startupProbe:
            httpGet: { path: /health, port: s3 }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 1800
          readinessProbe:
            httpGet: { path: /health, port: s3 }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /health, port: s3 }
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            {{- toYaml $store.resources | nindent 12 }}
          securityContext:
            {{- include "runtimes.securityContext" $store | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: {{ $store.existingClaim | default $name }} }
---
apiVersion: v1
kind: Service
metadata:
  {{- $metadata | nindent 2 }}
spec:
  {{- if .Values.artifacts.saveWorkspaces }}
  # Agents must reach the store while it is terminating.
  publishNotReadyAddresses: true
  {{- end }}
  selector:
    {{- include "runtimes.storeSelector" . | nindent 4 }}
  ports:
    - { name: s3, port: 7070, targetPort: s3 }
---
# Only the Runtime Pods of this namespace can connect to the store.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "runtimes.storeSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - { key: kruntimes.io/runtime, operator: Exists }
      ports:
        - { port: 7070, protocol: TCP }
{{- end }}
