{{- include "skep.load" . -}}
{{- $s := .skep }}{{ $apps := printf "[%s, %s]" $s.name $s.gateways.name -}}
{{- if .Values.networkPolicy.enabled }}
# Takes effect only with a network plugin that enforces policies. The kubelet's probes are not affected.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "skep.metadata" (dict "root" . "name" $s.name) }}
spec:
  podSelector:
    matchExpressions:
      - {key: app, operator: In, values: {{ $apps }}}
  policyTypes: [Ingress]
  ingress:
    # Clients, from anywhere.
    - ports:
        - {port: 26500}
        - {port: 8080}
        {{- range $s.roles }}{{ range .sidecars }}{{ range .ports }}
        - {port: {{ int .containerPort }}, protocol: {{ .protocol | default "TCP" }}}
        {{- end }}{{ end }}{{ end }}
    # Replication and forwarded requests: brokers and gateways only.
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: {{ $apps }}}
      ports:
        - {port: 26502}
    # The management API and metrics.
    - ports:
        - {port: 9600}
      {{- with .Values.networkPolicy.managementFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
