{{- include "skep.load" . -}}
{{- $s := .skep }}{{ $b := $s.brokers -}}
apiVersion: v1
kind: Service
{{ include "skep.metadata" (dict "root" . "name" $s.name "annotations" $b.service.headless.annotations "labels" (dict "skep-metrics" $s.name)) }}
spec:
  clusterIP: None
  # Brokers find one another before they are ready: a partition is ready when it has a leader.
  publishNotReadyAddresses: true
  selector: {app: {{ $s.name }}}
  ports:
    - {name: internal, port: 26502}
    - {name: management, port: 9600}
---
{{- $annotations := dict "checksum/claims" (include "skep.claimsChecksum" .) }}
{{- with .Values.scaledTo }}{{ $_ := set $annotations "scaled-to" . }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
{{ include "skep.metadata" (dict "root" . "name" $s.name "annotations" $annotations) }}
spec:
  serviceName: {{ $s.name }}
  replicas: {{ $s.pods }}
  # All at once: the first alone has no majority and would never get ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: {{ $s.name }}}
  template:
    metadata: {{- include "skep.podMetadata" (list . $b) | nindent 6 }}
    spec:
      # Longer than writing back what is in memory takes.
      terminationGracePeriodSeconds: 60
      {{- $data := get (dict "local" (dict "emptyDir" dict) "memory" (dict "emptyDir" (dict "medium" "Memory"))) $b.persistenceType }}
      {{- include "skep.pod" (dict "root" . "role" $b "app" $s.name "data" $data) | nindent 6 }}
      containers:
        - name: broker
          args: [broker]
          {{- /* The broker takes the number behind the last dash of the pod's name as its id. */}}
          {{- $env := list
            (dict "name" "POD_NAME" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")))
            (dict "name" "ZEEBE_BROKER_CLUSTER_NODEID" "value" "$(POD_NAME)")
            (dict "name" "ZEEBE_BROKER_NETWORK_ADVERTISEDHOST" "value" (printf "$(POD_NAME).%s" $s.domain)) }}
          {{- include "skep.container" (dict "root" . "role" $b "env" $env) | nindent 10 }}
          ports:
            {{- if $b.embeddedGateway }}
            - {name: gateway, containerPort: 26500}
            - {name: rest, containerPort: 8080}
            {{- end }}
            - {name: internal, containerPort: 26502}
            - {name: management, containerPort: 9600}
          {{- with include "skep.probes" $b | trim }}{{ nindent 10 . }}{{ end }}
          {{- if eq $s.gateways.replicas 0 }}
          # A pod leaves its Service only while it stops, and would refuse new connections meanwhile.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          {{- end }}
        {{- with $b.sidecars }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if eq $b.persistenceType "disk" }}
  volumeClaimTemplates:
    - metadata:
        name: {{ $b.pvcName }}
        {{- with $b.pvcAnnotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec: {{- include "skep.claimSpec" . | nindent 8 }}
  {{- end }}
{{- include "skep.companions" (list . $b) }}
