{{- /* Rejects conflicting values, because one of them would be ignored. This template renders nothing. */}}
{{- $tls := .Values.webhook.tls }}
{{- if and (ne $tls.source "secret") $tls.existingSecret }}
{{- fail (printf "webhook.tls.existingSecret is set, but webhook.tls.source is %s: set the source to secret, or remove existingSecret" $tls.source) }}
{{- end }}
{{- if and (ne $tls.source "secret") $tls.caBundle }}
{{- fail (printf "webhook.tls.caBundle is set, but webhook.tls.source is %s: set the source to secret, or remove caBundle" $tls.source) }}
{{- end }}
{{- if and (ne $tls.source "cert-manager") $tls.issuerRef }}
{{- fail (printf "webhook.tls.issuerRef is set, but webhook.tls.source is %s: set the source to cert-manager, or remove issuerRef" $tls.source) }}
{{- end }}
{{- if and $tls.issuerRef (not (index $tls.issuerRef "name")) }}
{{- fail "webhook.tls.issuerRef has no name: set the name of your issuer, or remove issuerRef to let the chart create one" }}
{{- end }}
{{- $own := .Values.runExtensionAPI.tls }}
{{- if and (ne $tls.source "secret") (or $own.existingSecret $own.caBundle) }}
{{- fail (printf "runExtensionAPI.tls is set, but webhook.tls.source is %s: set the source to secret, or remove runExtensionAPI.tls" $tls.source) }}
{{- end }}
{{- if and .Values.gateway.enabled (not (include "kruntimes.hasControlPlane" .)) }}
{{- fail "gateway.enabled is set, but the scheduler and the controller belong to another release, and agents only trust the gateway of that release: enable the gateway there instead" }}
{{- end }}
