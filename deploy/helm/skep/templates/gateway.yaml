{{- include "skep.load" . -}}
{{- $s := .skep }}{{ $g := $s.gateways }}{{ $service := $s.brokers.service -}}
apiVersion: v1
kind: Service
{{ include "skep.metadata" (dict "root" . "role" $g "name" $g.name "annotations" $service.annotations) }}
spec:
  {{- if ne $service.type "ClusterIP" }}
  type: {{ $service.type }}
  {{- end }}
  {{- with $service.loadBalancerIP }}
  loadBalancerIP: {{ quote . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {app: {{ $s.serving.name }}}
  ports:
    - {name: gateway, port: {{ int $service.grpcPort }}, targetPort: 26500}
    - {name: rest, port: {{ int $service.restPort }}, targetPort: 8080}
    {{- with int $service.managementPort }}
    - {name: management, port: {{ . }}, targetPort: 9600}
    {{- end }}
{{- if $g.replicas }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "skep.metadata" (dict "root" . "role" $g "name" $g.name) }}
spec:
  {{- /* Without brokers they would not get ready, and `helm --wait` would never return. */}}
  replicas: {{ ternary 0 $g.replicas (eq $s.pods 0) }}
  selector:
    matchLabels: {app: {{ $g.name }}}
  template:
    metadata: {{- include "skep.podMetadata" (list . $g) | nindent 6 }}
    spec:
      {{- include "skep.pod" (dict "root" . "role" $g "app" $g.name) | nindent 6 }}
      containers:
        - name: gateway
          args: [gateway]
          {{- $env := list (dict "name" "ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS" "value" $s.contactPoints) }}
          {{- $cluster := ternary (printf "%s (drill)" $s.clusterName) $s.clusterName .Values.drill }}
          {{- if ne $cluster "zeebe-cluster" }}{{ $env = append $env (dict "name" "ZEEBE_GATEWAY_CLUSTER_CLUSTERNAME" "value" $cluster) }}{{ end }}
          {{- include "skep.container" (dict "root" . "role" $g "env" $env) | nindent 10 }}
          ports:
            - {name: gateway, containerPort: 26500}
            - {name: rest, containerPort: 8080}
            - {name: management, containerPort: 9600}
          {{- with include "skep.probes" $g | trim }}{{ nindent 10 . }}{{ end }}
          # A pod leaves its Service only while it stops, and would refuse new connections meanwhile.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
        {{- with $g.sidecars }}{{ toYaml . | nindent 8 }}{{ end }}
{{- include "skep.companions" (list . $g) }}
{{- end }}
