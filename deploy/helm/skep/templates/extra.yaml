{{- include "skep.load" . -}}
{{- range .skep.global.extraManifests }}
{{- $text := tpl (ternary . (toYaml .) (kindIs "string" .)) $ }}
{{- if $.Values.drill }}
{{- range regexSplit `(?m)^---(\s|$)` $text -1 }}{{ include "skep.forDrill" . }}{{ end }}
{{- else }}
---
{{ $text }}
{{- end }}
{{- end }}

{{- /* Takes a YAML document, and omits the objects that would take production's traffic or raise alerts. */}}
{{- define "skep.forDrill" }}
{{- $object := fromYaml . }}{{ $kind := toString $object.kind }}
{{- $exposes := regexMatch `^(Ingress|Gateway|VirtualService|HTTPProxy|DNSEndpoint|\w*Route(TCP|UDP)?)$` $kind }}
{{- if eq $kind "Service" }}
  {{- $spec := $object.spec | default dict }}
  {{- $exposes = or (has $spec.type (list "LoadBalancer" "NodePort")) $spec.externalIPs (contains `"external-dns.` (toJson $object.metadata)) }}
{{- end }}
{{- if and (hasSuffix "List" $kind) (hasKey $object "items") }}
  {{- range $object.items }}{{ include "skep.forDrill" (toYaml .) }}{{ end }}
{{- else if not (or $exposes (eq $kind "PrometheusRule")) }}
---
{{ . }}
{{- end }}
{{- end }}
