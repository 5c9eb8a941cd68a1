{{- /*
Whether the API server can call the mutating webhooks. Its client certificate is configured separately for mutating and
validating webhooks, so with a client CA the operator has to opt in.
*/}}
{{- define "kruntimes.webhook.mutates" -}}
{{- if or (not .Values.webhook.clientCAConfigMap) .Values.webhook.trimRuns }}true{{ end }}
{{- end }}

{{- /* A CEL expression for the value of an annotation, or '' if it is not set. Takes a list of the CEL variable and the key. */}}
{{- define "kruntimes.celAnnotation" -}}
{{- $map := printf "%s.metadata.annotations" (first .) }}
{{- printf "(has(%s) && '%s' in %s ? %s['%s'] : '')" $map (last .) $map $map (last .) }}
{{- end }}

{{- /* A CEL expression that is true if an update keeps the annotations that fair sharing uses. */}}
{{- define "kruntimes.keepsShare" -}}
{{- $checks := list }}
{{- range list "kruntimes.io/submitter" "kruntimes.io/share-group" }}
{{- $new := include "kruntimes.celAnnotation" (list "object" .) }}
{{- $checks = append $checks (printf "%s == %s" $new (include "kruntimes.celAnnotation" (list "oldObject" .))) }}
{{- end }}
{{- join " && " $checks }}
{{- end }}

{{- /* A CEL expression that is true if an update makes the requester the submitter, such as a change to the spec of a Function. */}}
{{- define "kruntimes.hasNewAuthor" -}}
{{- range $index, $plural := (.Files.Get "generated/policies/resources.yaml" | fromYaml).lastAuthor }}{{ if $index }} || {{ end -}}
(request.resource.resource == '{{ $plural }}' && object.spec != oldObject.spec)
{{- end }}
{{- end }}
