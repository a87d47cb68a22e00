{{- include "skep.load" . -}}
{{- $s := .skep }}{{ $service := .Values.standby.service }}{{ $name := printf "%s-site" $s.name -}}
{{- if and $service.loadBalancerSourceRanges (not .Values.drill) }}
# The site's address for the proxy in front of both sites. The proxy checks /actuator/health/active.
# Do not make that a readiness probe: a standby would serve no reads, and its rolling updates would never finish.
apiVersion: v1
kind: Service
{{ include "skep.metadata" (dict "root" . "role" $s.serving "name" $name "annotations" $service.annotations) }}
spec:
  type: LoadBalancer
  loadBalancerSourceRanges: {{- toYaml $service.loadBalancerSourceRanges | nindent 4 }}
  # Preserves the source address for the network policy.
  externalTrafficPolicy: Local
  selector: {app: {{ $s.serving.name }}}
  ports:
    - {name: gateway, port: 26500}
    - {name: rest, port: 8080}
    - {name: management, port: 9600}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "skep.metadata" (dict "root" . "role" $s.serving "name" $name) }}
spec:
  podSelector:
    matchLabels: {app: {{ $s.serving.name }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- range $service.loadBalancerSourceRanges }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
      ports:
        - {port: 9600}
{{- end }}
{{- end }}
