{{/* (root, app, component): the labels of objects and pods. Selectors use only `app`. */}}
{{- define "skep.labels" -}}
{{- $root := first . -}}
{{- $labels := dict "app" (index . 1) "app.kubernetes.io/name" "skep" "app.kubernetes.io/instance" $root.Release.Name "app.kubernetes.io/component" (last .) -}}
{{- merge $labels $root.skep.global.commonLabels | toYaml -}}
{{- end -}}

{{/* Takes root, name, and optionally role, app, component, labels and annotations. */}}
{{- define "skep.metadata" -}}
{{- $role := .role | default .root.skep.brokers -}}
{{- $labels := include "skep.labels" (list .root (.app | default $role.name) (.component | default $role.component)) | fromYaml -}}
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace }}
  labels: {{- merge $labels (.labels | default dict) | toYaml | nindent 4 }}
  {{- with merge dict (.annotations | default dict) .root.skep.global.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* (root, security context): OpenShift assigns user and group ids, and refuses fixed ones. */}}
{{- define "skep.securityContext" -}}
{{- $root := first . }}{{ $context := last . -}}
{{- $mode := $root.skep.global.compatibility.openshift.adaptSecurityContext -}}
{{- if or (eq $mode "force") (and (eq $mode "auto") ($root.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" "fsGroupChangePolicy" -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "skep.claimSpec" -}}
{{- $b := .skep.brokers -}}
accessModes: {{ toJson $b.pvcAccessModes }}
{{- with $b.pvcStorageClassName }}
storageClassName: {{ ternary "" . (eq . "-") | quote }}
{{- end }}
{{- with $b.pvcSelector }}
selector: {{- toYaml . | nindent 2 }}
{{- end }}
resources:
  requests:
    storage: {{ $b.pvcSize }}
{{- end -}}

{{/* Changes with everything that Kubernetes does not let a StatefulSet change in its claims. */}}
{{- define "skep.claimsChecksum" -}}
{{- $b := .skep.brokers -}}
{{- ternary (pick $b "pvcName" "pvcSize" "pvcAccessModes" "pvcStorageClassName" "pvcAnnotations" "pvcSelector") dict (eq $b.persistenceType "disk") | toJson | sha256sum -}}
{{- end -}}

{{/* (root, role): the metadata of a broker's or gateway's pod. A changed checksum restarts it. */}}
{{- define "skep.podMetadata" -}}
{{- $root := first . }}{{ $role := last . }}{{ $settings := $root.skep.settings -}}
{{- /* Adding spare brokers restarts nobody: contact points count only at the next start. */ -}}
{{- $settings = merge (dict "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS" $root.skep.contactPoints) $settings -}}
{{- if eq $role.kind "gateway" }}{{ $settings = pick $settings "ZEEBE_LOG_APPENDER" }}{{ end -}}
{{- $annotations := dict "checksum/config" (list $settings $role.files | toJson | sha256sum) -}}
{{- /* With both, a Prometheus that honours annotations would scrape each pod twice. */ -}}
{{- if not $root.Values.prometheusServiceMonitor.enabled -}}
  {{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9600" "prometheus.io/path" "/actuator/prometheus") -}}
{{- end -}}
labels: {{- merge (include "skep.labels" (list $root $role.name $role.component) | fromYaml) $role.podLabels | toYaml | nindent 2 }}
annotations: {{- merge dict $role.podAnnotations $annotations | toYaml | nindent 2 }}
{{- end -}}

{{/*
(root, app, component): the metadata of a restore job's pod. It has the brokers' labels and
annotations, which may give access to the store, but an injected sidecar would keep it from ending.
*/}}
{{- define "skep.jobMetadata" -}}
{{- $root := first . }}{{ $b := $root.skep.brokers }}{{ $restore := $root.Values.restore -}}
{{- /* These two meshes also inject into whole namespaces. */ -}}
{{- $labels := merge (dict "sidecar.istio.io/inject" "false") $b.podLabels -}}
{{- $annotations := merge (dict "linkerd.io/inject" "disabled") $b.podAnnotations -}}
{{- range $map := list $labels $annotations -}}
  {{- range $key, $off := dict "sidecar.istio.io/inject" "false" "consul.hashicorp.com/connect-inject" "false" "kuma.io/sidecar-injection" "disabled" "dapr.io/enabled" "false" -}}
    {{- if hasKey $map $key }}{{ $_ := set $map $key $off }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- if hasKey $annotations "vault.hashicorp.com/agent-inject" }}{{ $_ := set $annotations "vault.hashicorp.com/agent-pre-populate-only" "true" }}{{ end -}}
labels: {{- merge (include "skep.labels" . | fromYaml) $restore.podLabels $labels | toYaml | nindent 2 }}
annotations: {{- merge dict $restore.podAnnotations $annotations | toYaml | nindent 2 }}
{{- end -}}

{{/*
What the pods of brokers, gateways and restore jobs share. Takes root, role, `app` of the pods to
keep apart, if any, and `data`, the source of the data volume unless a claim template provides it.
*/}}
{{- define "skep.pod" -}}
{{- $root := .root }}{{ $role := .role }}{{ $s := $root.skep }}{{ $backup := $root.Values.backup -}}
enableServiceLinks: false
{{- with $role.serviceAccount.name | default (ternary $role.name "" $role.serviceAccount.enabled) }}
serviceAccountName: {{ . }}
{{- end }}
{{- with $root.Values.global.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name }}{{ else }}{{ . }}{{ end }}
  {{- end }}
{{- end }}
securityContext: {{- include "skep.securityContext" (list $root $role.podSecurityContext) | nindent 2 }}
{{- with $role.nodeSelector | default $s.global.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $key, $value := pick $role "tolerations" "topologySpreadConstraints" "priorityClassName" "dnsPolicy" "dnsConfig" "initContainers" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- if $role.affinity }}
affinity: {{- toYaml $role.affinity | nindent 2 }}
{{- else if .app }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      - weight: 100
        podAffinityTerm:
          topologyKey: {{ . }}
          labelSelector:
            matchLabels: {app: {{ $.app }}}
      {{- end }}
{{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- with .data }}
  - {{ merge (dict "name" $s.brokers.pvcName) . | toYaml | indent 4 | trim }}
  {{- end }}
  {{- if $role.files }}
  - name: config
    configMap: {name: {{ $role.name }}-files}
  {{- end }}
  {{- if eq $role.kind "broker" }}
  {{- with $backup.filesystem.existingClaim }}
  - name: backup-store
    persistentVolumeClaim: {claimName: {{ quote . }}}
  {{- end }}
  {{- with $backup.gcs.existingSecret }}
  - name: backup-credentials
    secret:
      secretName: {{ quote . }}
      items: [{key: {{ quote $backup.gcs.existingSecretKey }}, path: key.json}]
  {{- end }}
  {{- end }}
  {{- with $role.extraVolumes }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end -}}

{{/* What their containers share. Takes root, role, `env`, the variables of this kind of pod, and `job`. */}}
{{- define "skep.container" -}}
{{- $root := .root }}{{ $role := .role }}{{ $s := $root.skep }}{{ $v := $root.Values }}{{ $image := $v.global.image -}}
{{- $isBroker := eq $role.kind "broker" }}{{ $authentication := $s.brokers.security.authentication -}}
{{- $version := ternary (printf ":%v" ($image.tag | default $root.Chart.AppVersion | toString | replace "+" "_")) (printf "@%s" $image.digest) (empty $image.digest) -}}
image: {{ list (trimSuffix "/" $image.registry) $image.repository | compact | join "/" }}{{ $version }}
imagePullPolicy: {{ $image.pullPolicy }}
envFrom:
  {{- with $role.envFrom }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- /* The last source wins. */}}
  - configMapRef: {name: {{ $s.name }}}
env:
  {{- /* Camunda's chart defines these, and values written for it may refer to them. */}}
  {{- $texts := list $role.env $role.files | toJson }}
  {{- range $name, $field := dict "K8S_NAME" "name" "K8S_POD_NAME" "name" "K8S_NAMESPACE" "namespace" }}
  {{- if and (contains $name $texts) (not (hasKey $role.own (include "skep.squash" $name))) }}
  - name: {{ $name }}
    valueFrom:
      fieldRef: {fieldPath: metadata.{{ $field }}}
  {{- end }}
  {{- end }}
  {{- if and (contains "K8S_SERVICE_NAME" $texts) (not $role.own.k8sservicename) }}
  - {name: K8S_SERVICE_NAME, value: {{ $s.name }}}
  {{- end }}
  {{- $env := .env }}
  {{- if not .job }}
    {{- $users := dict "name" $v.management.existingSecret "key" $v.management.existingSecretKey }}
    {{- $env = append $env (dict "name" "MANAGEMENT_SERVER_AUTHENTICATION_MODE" "value" "BASIC") }}
    {{- $env = append $env (dict "name" "MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS" "valueFrom" (dict "secretKeyRef" $users)) }}
    {{- $cluster := dict "name" ($v.clusterSecret.existingSecret | default (print $s.name "-cluster")) "key" $v.clusterSecret.existingSecretKey }}
    {{- $env = append $env (dict "name" "ZEEBE_BROKER_CLUSTER_SECRET" "valueFrom" (dict "secretKeyRef" $cluster)) }}
    {{- if or $v.clusterSecret.trustNetwork $s.introducesSecret }}
      {{- $env = append $env (dict "name" "ZEEBE_BROKER_CLUSTER_TRUSTNETWORK" "value" "true") }}
    {{- end }}
    {{- $env = append $env (dict "name" "SKEP_DEFAULT_ADDRESS" "value" "0.0.0.0") }}
  {{- end }}
  {{- if ne $role.logLevel "info" }}{{ $env = append $env (dict "name" "ZEEBE_LOG_LEVEL" "value" $role.logLevel) }}{{ end }}
  {{- with $role.imports }}{{ $env = append $env (dict "name" "SPRING_CONFIG_IMPORT" "value" (join "," .)) }}{{ end }}
  {{- if and (eq $authentication.method "oidc") $authentication.oidc.secret.existingSecret }}
    {{- $secret := dict "name" $authentication.oidc.secret.existingSecret "key" $authentication.oidc.secret.existingSecretKey }}
    {{- $env = append $env (dict "name" "CAMUNDA_SECURITY_AUTHENTICATION_OIDC_CLIENTSECRET" "valueFrom" (dict "secretKeyRef" $secret)) }}
  {{- end }}
  {{- if $isBroker }}
    {{- range $name, $secret := $s.secrets }}{{ $env = append $env (dict "name" $name "valueFrom" (dict "secretKeyRef" $secret)) }}{{ end }}
    {{- if $v.backup.gcs.existingSecret }}{{ $env = append $env (dict "name" "GOOGLE_APPLICATION_CREDENTIALS" "value" "/etc/skep/gcs/key.json") }}{{ end }}
  {{- end }}
  {{- /* Server-side apply refuses a name that occurs twice; the last one would count. */}}
  {{- $env = concat $env $role.env }}{{ $last := dict }}
  {{- range $index, $one := $env }}{{ $_ := set $last $one.name $index }}{{ end }}
  {{- range $index, $one := $env }}
  {{- if eq (get $last $one.name) $index }}{{ list $one | toYaml | nindent 2 }}{{ end }}
  {{- end }}
resources: {{- toYaml $role.resources | nindent 2 }}
securityContext: {{- include "skep.securityContext" (list $root $role.containerSecurityContext) | nindent 2 }}
volumeMounts:
  {{- $paths := list }}{{ range $role.extraVolumeMounts }}{{ $paths = append $paths .mountPath }}{{ end }}
  {{- if not (has "/tmp" $paths) }}
  - {name: tmp, mountPath: /tmp}
  {{- end }}
  {{- range $file, $_ := $role.files }}
  - {name: config, mountPath: /usr/local/skep/config/{{ $file }}, subPath: {{ $file }}}
  {{- end }}
  {{- if $isBroker }}
  - {name: {{ $s.brokers.pvcName }}, mountPath: /usr/local/skep/data}
  {{- if $v.backup.filesystem.existingClaim }}
  - {name: backup-store, mountPath: /usr/local/skep/backups}
  {{- end }}
  {{- if $v.backup.gcs.existingSecret }}
  - {name: backup-credentials, mountPath: /etc/skep/gcs, readOnly: true}
  {{- end }}
  {{- end }}
  {{- with $role.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end -}}

{{/* Takes a role. */}}
{{- define "skep.probes" -}}
{{- range $name, $probe := pick . "startupProbe" "readinessProbe" "livenessProbe" }}
{{- if $probe.enabled }}
{{ $name }}:
  httpGet: {path: {{ $probe.probePath }}, port: management, scheme: {{ $probe.scheme }}}
  {{- range $key, $value := omit $probe "enabled" "probePath" "scheme" }}
  {{- if $value }}
  {{ $key }}: {{ int $value }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* (root, role): its service account, disruption budget and configuration files. */}}
{{- define "skep.companions" -}}
{{- $root := first . }}{{ $role := last . -}}
{{- with $role.serviceAccount }}{{ if .enabled }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "skep.metadata" (dict "root" $root "role" $role "name" (.name | default $role.name) "labels" .labels "annotations" .annotations) }}
automountServiceAccountToken: {{ .automountServiceAccountToken }}
{{- end }}{{ end }}
{{- with $role.podDisruptionBudget }}{{ if .enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "skep.metadata" (dict "root" $root "role" $role "name" $role.name) }}
spec:
  {{- if .minAvailable }}
  minAvailable: {{ .minAvailable }}
  {{- else }}
  maxUnavailable: {{ ternary 1 .maxUnavailable (kindIs "invalid" .maxUnavailable) }}
  {{- end }}
  {{- if semverCompare ">=1.27.0-0" $root.Capabilities.KubeVersion.Version }}
  # Pods that wait for a quorum or a restore must not block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels: {app: {{ $role.name }}}
{{- end }}{{ end }}
{{- with $role.files }}
---
apiVersion: v1
kind: ConfigMap
{{ include "skep.metadata" (dict "root" $root "role" $role "name" (printf "%s-files" $role.name)) }}
data: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
