{{- include "skep.load" . -}}
{{- $s := .skep }}{{ $v := .Values -}}
{{- if $v.prometheusServiceMonitor.enabled }}
{{- if $s.gateways.replicas }}
---
# The clients' Service may lack the management port.
apiVersion: v1
kind: Service
{{ include "skep.metadata" (dict "root" . "role" $s.gateways "name" (printf "%s-metrics" $s.gateways.name) "labels" (dict "skep-metrics" $s.name)) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $s.gateways.name }}}
  ports:
    - {name: management, port: 9600}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "skep.metadata" (dict "root" . "name" $s.name "labels" $v.prometheusServiceMonitor.labels) }}
spec:
  selector:
    matchLabels: {skep-metrics: {{ $s.name }}}
  endpoints:
    - port: management
      path: /actuator/prometheus
      scheme: {{ lower $s.brokers.readinessProbe.scheme }}
      interval: {{ $v.prometheusServiceMonitor.scrapeInterval }}
      {{- with $v.prometheusServiceMonitor.tlsConfig }}
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- end }}
      # The alerting rules select by these.
      relabelings:
        - {targetLabel: job, replacement: skep}
        - {targetLabel: skep_cluster, replacement: {{ .Release.Namespace }}/{{ $s.name }}}
{{- end }}
{{- if and $v.prometheusRule.enabled (not $v.drill) }}
{{- $cluster := printf "%s/%s" .Release.Namespace $s.name }}
{{- $rules := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- /* Unrestricted, another release's backups would silence the alerts about this one's. */}}
{{- range $rules.groups }}{{ range .rules }}
  {{- $scoped := regexReplaceAll "\\b(up|(?:skep|zeebe|atomix|grpc|process)_\\w+)\\b" .expr (printf "${1}{skep_cluster=%q}" $cluster) }}
  {{- $_ := set . "expr" (replace "}{" "," $scoped) }}
  {{- $_ := set . "labels" (merge (dict "namespace" $.Release.Namespace "skep_cluster" $cluster) .labels) }}
{{- end }}{{ end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "skep.metadata" (dict "root" . "name" $s.name "labels" $v.prometheusRule.labels) }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- if $v.grafanaDashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "skep.metadata" (dict "root" . "name" (printf "%s-dashboard" $s.name) "labels" $v.grafanaDashboard.labels) }}
data:
  skep.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
