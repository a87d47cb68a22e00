{{- include "skep.load" . -}}
{{- if not .Values.clusterSecret.existingSecret }}
{{- $name := print .skep.name "-cluster" }}{{ $key := .Values.clusterSecret.existingSecretKey }}
apiVersion: v1
kind: Secret
{{ include "skep.metadata" (dict "root" . "name" $name) }}
# A tool that only renders the chart draws a new value each time, which would split the cluster.
immutable: true
data:
  {{ $key }}: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" $key (randAlphaNum 48 | b64enc) }}
{{- end }}
