{{- include "skep.load" . -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $dry := .Values.restore.dryRun -}}
{{- $app := printf (ternary "%s-restore-check" "%s-restore" $dry) $s.name -}}
{{- /* A job cannot be changed, so each revision has its own. With the same nonce, a repetition changes nothing. */ -}}
{{- $revision := ternary "" (printf "-r%d" .Release.Revision) (le (int .Release.Revision) 1) -}}
{{- if $s.restorePoint }}
{{- range $node := until (ternary 1 $b.clusterSize $dry) }}
{{- $claim := printf "%s-%s-%d" $b.pvcName $s.name $node }}
{{- /* Helm refuses to adopt a claim that the StatefulSet has created. */}}
{{- if not (or $dry (has $claim $s.claims)) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "skep.metadata" (dict "root" $ "name" $claim "annotations" (merge (dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false") $b.pvcAnnotations)) }}
spec: {{- include "skep.claimSpec" $ | nindent 2 }}
{{- end }}
---
{{- /* A volume may be bound to the node of its first pod, so the brokers' affinity must see these pods as brokers. */}}
{{- $component := ternary "restore-check" $b.component $dry }}
apiVersion: batch/v1
kind: Job
{{ include "skep.metadata" (dict "root" $ "name" (print $app (ternary "" (printf "-%d" $node) $dry) $revision) "app" $app "component" $component) }}
spec:
  backoffLimit: {{ ternary 0 3 $dry }}
  template:
    metadata: {{- include "skep.jobMetadata" (list $ $app $component) | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- if $dry }}
      {{- /* It runs beside the brokers, whose affinity may allow no further pod. */}}
      {{- $role := set (set (deepCopy $b) "affinity" (pick $b.affinity "nodeAffinity")) "topologySpreadConstraints" list }}
      {{- include "skep.pod" (dict "root" $ "role" $role "data" (dict "emptyDir" dict)) | nindent 6 }}
      {{- else }}
      {{- include "skep.pod" (dict "root" $ "role" $b "app" $app "data" (dict "persistentVolumeClaim" (dict "claimName" $claim))) | nindent 6 }}
      {{- end }}
      containers:
        - name: restore
          args: [restore, {{ if $dry }}--dry-run, {{ end }}{{ range $index, $one := $s.restorePoint }}{{ if $index }}, {{ end }}{{ quote $one }}{{ end }}{{ if not $dry }}, {{ print "--nonce=" $s.nonce (ternary "-drill" "" $.Values.drill) | quote }}{{ end }}]
          {{- $env := list (dict "name" "ZEEBE_BROKER_CLUSTER_NODEID" "value" (toString $node)) }}
          {{- include "skep.container" (dict "root" $ "role" $b "env" $env "job" true) | nindent 10 }}
{{- end }}
{{- end }}
