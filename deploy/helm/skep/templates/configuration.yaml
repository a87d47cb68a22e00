{{- include "skep.load" . -}}
{{- $annotations := dict -}}
{{- with .skep.unused }}{{ $annotations = dict "values-without-effect" (join "\n" .) }}{{ end -}}
{{- if .skep.restoring }}{{ $_ := set $annotations "restore-nonce" .skep.nonce }}{{ end -}}
# Settings of the brokers, the gateways and the restore jobs.
apiVersion: v1
kind: ConfigMap
{{ include "skep.metadata" (dict "root" . "name" .skep.name "annotations" $annotations) }}
data: {{- toYaml .skep.settings | nindent 2 }}
