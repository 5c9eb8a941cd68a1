{{/*
The Deployment of a component. Takes a dict: root, component, args (list), and optionally valuesKey (the key of the component's values,
if it differs from the component's name), ports, volumes, volumeMounts (lists), preStop (an object) and withoutToken (true: its Pods get no token).
*/}}
{{- define "kruntimes.deployment" -}}
{{- $values := index .root.Values (.valuesKey | default .component) -}}
{{- $network := include "kruntimes.network" (list .root (.valuesKey | default .component)) | fromJson -}}
{{- $annotations := deepCopy ($values.podAnnotations | default dict) -}}
{{- /* A new host name replaces the Pods, because running Pods would get the new certificate only after a minute or two. */ -}}
{{- with include "kruntimes.publicHost" . -}}
{{- $annotations = merge $annotations (dict "kruntimes.io/host" .) -}}
{{- end -}}
{{- if dig "istio" "enabled" false .root.Values.AsMap -}}
{{- /* The API server is outside the mesh, and Istio does not use mutual TLS for calls to the address of a Pod. */ -}}
{{- if has .component (list "webhook" "run-extension-api") -}}
{{- $annotations = merge $annotations (dict "traffic.sidecar.istio.io/excludeInboundPorts" (toString $network.port)) -}}
{{- end -}}
{{- if has .component (list "gateway" "run-extension-api") -}}
{{- $annotations = merge $annotations (dict "traffic.sidecar.istio.io/excludeOutboundPorts" "10845") -}}
{{- end -}}
{{- end -}}
{{- $volumes := concat (.volumes | default list) ($values.volumes | default list) -}}
{{- $mounts := concat (.volumeMounts | default list) ($values.volumeMounts | default list) -}}
{{- $usesArchive := and (.root.Values.archive).secretName (has .component (list "controller" "run-extension-api")) -}}
{{- if $usesArchive -}}
{{- /* Optional, so that a missing Secret stops only the archive. */ -}}
{{- $volumes = append $volumes (dict "name" "archive" "secret" (dict "secretName" .root.Values.archive.secretName "optional" true)) -}}
{{- $mounts = append $mounts (dict "name" "archive" "mountPath" "/archive" "readOnly" true) -}}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
spec:
  replicas: {{ $values.replicas }}
  revisionHistoryLimit: 3
  {{- if $network.enabled }}
  # A new Pod cannot start on a node while the old Pod has its ports.
  strategy:
    rollingUpdate: { maxUnavailable: 1 }
  {{- end }}
  selector:
    matchLabels:
      {{- include "kruntimes.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "kruntimes.labels" . | nindent 8 }}
        {{- if $usesArchive }}
        kruntimes.io/archive-client: "true"
        {{- end }}
        {{- with $values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "kruntimes.componentName" . }}
      {{- if $network.enabled }}
      hostNetwork: true
      {{- end }}
      {{- if .withoutToken }}
      automountServiceAccountToken: false
      {{- end }}
      {{- with .root.Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      securityContext:
        {{- $podDefaults := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "seccompProfile" (dict "type" "RuntimeDefault") }}
        {{- include "kruntimes.withOverrides" (list $podDefaults $values.podSecurityContext) | nindent 8 }}
      terminationGracePeriodSeconds: 30
      containers:
        - name: {{ .component }}
          image: {{ include "kruntimes.image" .root }}
          {{- with .root.Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          args:
            - {{ .component }}
            {{- range .args }}
            - {{ . | quote }}
            {{- end }}
            - --log-level={{ $values.logLevel }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: POD_UID, valueFrom: { fieldRef: { fieldPath: metadata.uid } } }
            {{- if $usesArchive }}
            - { name: KRUNTIMES_ARCHIVE_URL_FILE, value: /archive/{{ .root.Values.archive.secretKey | default "uri" }} }
            {{- end }}
            {{- with $values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: http, containerPort: {{ $network.metricsPort }} }
            {{- with .ports }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- with .preStop }}
          lifecycle:
            preStop:
              {{- toYaml . | nindent 14 }}
          {{- end }}
          securityContext:
            {{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
            {{- include "kruntimes.withOverrides" (list $defaults $values.securityContext) | nindent 12 }}
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          {{- with $mounts }}
          volumeMounts:
            {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with $volumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with $values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "kruntimes.spread" (dict "selector" (include "kruntimes.selector" . | fromYaml) "values" $values) | nindent 6 }}
{{- end -}}

{{/*
Takes a list of defaults and overrides, and renders them as one object. An override of null removes the field.
The defaults are not in values.yaml, because `helm upgrade --reuse-values` would omit them.
*/}}
{{- define "kruntimes.withOverrides" -}}
{{- $fields := first . -}}
{{- range $name, $value := last . -}}
{{- $_ := set $fields $name $value -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $fields $name }}{{ end -}}
{{- end -}}
{{- toYaml $fields -}}
{{- end -}}

{{/*
The affinity and the topology spread constraints of a Pod. Takes a dict: selector (the Pod's labels) and values (the component's values).
By default, replicas prefer different nodes and zones. These are only preferences, so that one node, or one node with free capacity, is enough.
Each revision is spread separately, because the old Pods of a rollout would otherwise push the new Pods onto one node.
*/}}
{{- define "kruntimes.spread" -}}
{{- $affinity := deepCopy (.values.affinity | default dict) -}}
{{- $constraints := .values.topologySpreadConstraints -}}
{{- if not $constraints -}}
{{- $replicas := dict "labelSelector" (dict "matchLabels" .selector) "matchLabelKeys" (list "pod-template-hash") -}}
{{- $nodes := dict "topologyKey" "kubernetes.io/hostname" "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" -}}
{{- $constraints = list (merge $nodes $replicas) -}}
{{- /* A node that lacks the label of one constraint is ignored by all of them, so the zones use an affinity rule. */ -}}
{{- if not $affinity.podAntiAffinity -}}
{{- $zones := dict "weight" 100 "podAffinityTerm" (merge (dict "topologyKey" "topology.kubernetes.io/zone") $replicas) -}}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list $zones)) -}}
{{- end -}}
{{- end -}}
{{- with $affinity -}}
affinity:
  {{- toYaml . | nindent 2 }}
{{ end -}}
topologySpreadConstraints:
  {{- toYaml $constraints | nindent 2 }}
{{- end -}}

{{/* ServiceAccount, metrics Service, PodDisruptionBudget and NetworkPolicy of a component. Takes a dict: root, component, and
optionally valuesKey, openPorts (ports that the API server calls) and publicPorts (ports that any client can call). */}}
{{- define "kruntimes.componentResources" -}}
{{- $values := index .root.Values (.valuesKey | default .component) -}}
{{- $network := include "kruntimes.network" (list .root (.valuesKey | default .component)) | fromJson -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- /* The name of a Service has at most 63 characters. */}}
  name: {{ include "kruntimes.componentName" . | trunc 55 | trimSuffix "-" }}-metrics
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
spec:
  # Headless, because each replica is scraped separately.
  clusterIP: None
  selector:
    {{- include "kruntimes.uniqueSelector" (set (pick . "root" "component" "valuesKey") "by" (list "part-of")) | nindent 4 }}
  ports:
    - { name: http, port: 8080, targetPort: http }
{{- if and .root.Values.podDisruptionBudgets.enabled (gt (int $values.replicas) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "kruntimes.selector" . | nindent 6 }}
{{- end }}
{{- if .root.Values.networkPolicies.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kruntimes.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- range .openPorts }}
    # The API server may call from an address that no selector can match.
    - ports: [{ port: {{ . }}, protocol: TCP }]
      {{- with $.root.Values.networkPolicies.apiServerFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- range .publicPorts }}
    # Users connect through an Ingress, a Gateway or a load balancer, and must authenticate.
    - ports: [{ port: {{ . }}, protocol: TCP }]
    {{- end }}
    {{- with .root.Values.networkPolicies.metricsFrom }}
    - ports: [{ port: {{ $network.metricsPort }}, protocol: TCP }]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- if .root.Values.metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
    {{- with .root.Values.metrics.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "kruntimes.selector" . | nindent 6 }}
  endpoints:
    - port: http
      interval: {{ .root.Values.metrics.serviceMonitor.interval }}
      scrapeTimeout: {{ .root.Values.metrics.serviceMonitor.scrapeTimeout }}
{{- end }}
{{- end -}}
