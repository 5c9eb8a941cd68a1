{{- if include "kruntimes.hasControlPlane" . }}
{{- $args := list
  "--port=8080"
  (include "kruntimes.installationFlag" .)
  (printf "--image=%s" (include "kruntimes.image" .))
  (printf "--agent-role=%s" (include "kruntimes.agentRole" .))
  (printf "--agent-resources=%s" (toJson .Values.agent.resources))
  (printf "--workspace-ttl=%s" .Values.controller.jobWorkspaceTTL)
  (printf "--artifact-sweep-interval=%s" .Values.controller.artifactSweepInterval)
  (printf "--action-ttl=%s" .Values.controller.actionTTL) }}
{{- with (.Values.tracing).endpoint }}
{{- $args = append $args (printf "--tracing-endpoint=%s" .) }}
{{- end }}
{{- with (.Values.retention).maxAge }}
{{- $args = append $args (printf "--retention-max-age=%s" .) }}
{{- end }}
{{- with (.Values.retention).maxObjects | int }}
{{- $args = append $args (printf "--retention-max-objects=%d" .) }}
{{- end }}
{{- with (.Values.retention).runsPerWorkflow | int }}
{{- $args = append $args (printf "--retention-runs-per-workflow=%d" .) }}
{{- end }}
{{- if (.Values.archive).secretName }}
{{- if not .Values.runExtensionAPI.enabled }}
{{- fail "archive.secretName requires runExtensionAPI.enabled=true, because clients and agents read the archive through that API" }}
{{- end }}
{{- with .Values.archive.clusterRetention }}
{{- $args = append $args (printf "--archive-cluster-retention=%s" .) }}
{{- end }}
{{- with .Values.archive.retention }}
{{- $args = append $args (printf "--archive-retention=%s" .) }}
{{- end }}
{{- end }}
{{- $previous := list }}
{{- range (.Values.restore).previousClusters }}
{{- $previous = append $previous (printf "%s:%s" .uid (.takeOwnership | default false | ternary "own" "read")) }}
{{- end }}
{{- with $previous }}
{{- $args = append $args (printf "--previous-clusters=%s" (join "," .)) }}
{{- end }}
{{- if (.Values.runExtensionAPI.hostNetwork).enabled }}
{{- $args = append $args "--host-network-callers=true" }}
{{- end }}
{{- if (.Values.metrics.podMonitor).enabled }}
{{- /* The policies are in the Runtimes' namespaces, where a Pod selector alone would select other Pods than it does here. */}}
{{- $here := dict "matchLabels" (dict "kubernetes.io/metadata.name" .Release.Namespace) }}
{{- $peers := list }}
{{- range .Values.networkPolicies.metricsFrom }}
{{- $peers = append $peers (or (hasKey . "ipBlock") (hasKey . "namespaceSelector") | ternary . (set (deepCopy .) "namespaceSelector" $here)) }}
{{- end }}
{{- $args = append $args (printf "--agent-metrics-from=%s" (toJson $peers)) }}
{{- end }}
{{- if (.Values.istio).enabled }}
{{- $args = append $args "--istio=true" }}
{{- end }}
{{- with .Values.image.pullPolicy }}
{{- $args = append $args (printf "--image-pull-policy=%s" .) }}
{{- end }}
{{- with .Values.agent.imagePullSecrets }}
{{- $args = append $args (printf "--image-pull-secrets=%s" (join "," .)) }}
{{- end }}
{{- include "kruntimes.deployment" (dict "root" . "component" "controller" "args" $args) }}
{{- end }}
