{{- include "skep.load" . -}}
{{- $g := .skep.gateways -}}
{{- range $protocol, $ingress := .skep.brokers.ingress }}
{{- if and $ingress.enabled (not $.Values.drill) }}
{{- $host := tpl $ingress.host $ }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "skep.metadata" (dict "root" $ "role" $g "name" (printf "%s-%s" $g.name $protocol) "labels" $ingress.labels "annotations" $ingress.annotations) }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  rules:
    - http:
        paths:
          - path: {{ quote $ingress.path }}
            pathType: {{ $ingress.pathType }}
            backend:
              service:
                name: {{ $g.name }}
                port: {name: {{ ternary "gateway" "rest" (eq $protocol "grpc") }}}
      {{- with $host }}
      host: {{ quote . }}
      {{- end }}
  {{- if $ingress.tls.enabled }}
  tls:
    - hosts: {{ list $host | compact | toJson }}
      {{- with $ingress.tls.secretName }}
      secretName: {{ quote . }}
      {{- end }}
  {{- end }}
{{- end }}
{{- end }}
