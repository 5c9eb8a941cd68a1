{{- /* Values that say different things are refused: one of them would be ignored. Nothing is rendered here. */}}
{{- $tls := .Values.webhook.tls }}
{{- if and (ne $tls.source "secret") $tls.existingSecret }}
{{- fail (printf "webhook.tls.existingSecret is set, but webhook.tls.source is %s: set it to secret, or leave existingSecret out" $tls.source) }}
{{- end }}
{{- if and (ne $tls.source "secret") $tls.caBundle }}
{{- fail (printf "webhook.tls.caBundle is set, but webhook.tls.source is %s: set it to secret, or leave caBundle out" $tls.source) }}
{{- end }}
{{- if and (ne $tls.source "cert-manager") $tls.issuerRef }}
{{- fail (printf "webhook.tls.issuerRef is set, but webhook.tls.source is %s: set it to cert-manager, or leave issuerRef out" $tls.source) }}
{{- end }}
{{- if and $tls.issuerRef (not (index $tls.issuerRef "name")) }}
{{- fail "webhook.tls.issuerRef has no name: name the issuer, or leave issuerRef out for one of the chart's own" }}
{{- end }}
{{- $own := .Values.runExtensionAPI.tls }}
{{- if and (ne $tls.source "secret") (or $own.existingSecret $own.caBundle) }}
{{- fail (printf "runExtensionAPI.tls is set, but webhook.tls.source is %s: set that to secret, or leave runExtensionAPI.tls out" $tls.source) }}
{{- end }}
{{- if and .Values.gateway.enabled (not (include "kruntimes.hasControlPlane" .)) }}
{{- fail "gateway.enabled is set, but scheduler and controller belong to another release, and agents trust its gateway alone: enable it there" }}
{{- end }}
