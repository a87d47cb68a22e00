{{- include "skep.load" . -}}
{{- range .skep.global.extraManifests }}
---
{{ tpl (ternary . (toYaml .) (kindIs "string" .)) $ }}
{{- end }}
