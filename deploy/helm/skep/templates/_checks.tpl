{{/* Refuses values that contradict each other, or that would have no effect. */}}
{{- define "skep.checkValues" -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $g := $s.gateways }}{{ $v := .Values -}}
{{- $problems := list -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,43}[a-z0-9])?$" $s.name) -}}
  {{- $problems = append $problems (printf "%q cannot name the objects: set fullnameOverride to at most 45 lower-case letters, digits and dashes, beginning with a letter and not ending with a dash" $s.name) -}}
{{- end -}}
{{- if or (regexMatch "^8\\.[0-9]" (toString $v.global.image.tag)) (hasPrefix "camunda/" $v.global.image.repository) -}}
  {{- $problems = append $problems "global.image names Camunda's image or version: name Skep's" -}}
{{- end -}}
{{- with $v.global.image }}{{ if and (has (toString .tag) (list "latest" "SNAPSHOT")) (not .digest) -}}
  {{- $text := printf "global.image.tag is %s, so any restart may be an upgrade that cannot be undone: name a version of Skep" .tag -}}
  {{- /* With a registry, it may be a running release that Argo CD renders as a new one. */ -}}
  {{- if or .registry (contains "/" .repository) }}{{ $_ := set $s "warnings" (append $s.warnings $text) -}}
  {{- else }}{{ include "skep.refuse" (list $ $text) }}{{ end -}}
{{- end }}{{ end -}}
{{- if kindIs "float64" $v.global.image.tag -}}
  {{- $problems = append $problems "global.image.tag: put it in quotes, since YAML reads a tag such as 1.10 as the number 1.1" -}}
{{- end -}}
{{- if gt $b.replicationFactor $b.clusterSize -}}
  {{- $problems = append $problems (printf "%s.replicationFactor is %d: it cannot exceed clusterSize, %d" $b.section $b.replicationFactor $b.clusterSize) -}}
{{- end -}}
{{- if eq $g.replicas 0 -}}
  {{- if not $b.embeddedGateway -}}
    {{- $problems = append $problems (printf "nothing would serve clients: set %s.replicas, or remove %s.embeddedGateway" $g.section $b.section) -}}
  {{- end -}}
  {{- range $name, $one := $s.given -}}
    {{- if and (hasPrefix "zeebeGateway." $name) (ne $name "zeebeGateway.replicas") -}}
      {{- $_ := set $s "unused" (append $s.unused (printf "%s: there are no standalone gateways" $one.path)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and $v.prometheusRule.enabled (not $v.prometheusServiceMonitor.enabled) -}}
  {{- $problems = append $problems "prometheusRule needs the labels that prometheusServiceMonitor adds: enable that too" -}}
{{- end -}}
{{- if hasKey $s.global.commonLabels "app" -}}
  {{- $problems = append $problems "global.commonLabels: remove app, by which the chart selects its pods" -}}
{{- end -}}
{{- range $problems }}{{ include "skep.refuse" (list $ .) }}{{ end -}}
{{- include "skep.checkBackups" . -}}
{{- include "skep.checkSecurity" . -}}
{{- range $s.roles }}{{ include "skep.checkRole" (list $ .) }}{{ include "skep.checkPlacement" (list $ .) }}{{ end -}}
{{- include "skep.checkSettings" . -}}
{{- end -}}

{{/* Refuses settings with which a broker would exit. References are left to the broker. */}}
{{- define "skep.checkSettings" -}}
{{- $s := .skep }}{{ $backup := .Values.backup -}}
{{- $settings := deepCopy $s.brokers.own -}}
{{- range $path, $value := dict "backup.schedule" $backup.schedule "backup.retention.cleanupSchedule" $backup.retention.cleanupSchedule -}}
  {{- with $value }}{{ $_ := set $settings (include "skep.squash" (print "zeebebrokerdata" $path)) (dict "where" $path "value" .) }}{{ end -}}
{{- end -}}
{{- range $key, $one := $settings -}}
  {{- $value := trim $one.value -}}
  {{- if or (eq $value "(a reference)") (regexMatch `\$[({]` $value) -}}
  {{- else if and (regexMatch "^(zeebebroker|camundadata)exporters.+classname$" $key) (not (regexMatch `(?i)[._]args[._]` $one.where)) -}}
    {{- if not (has $value $s.camunda.exporters) -}}
      {{- include "skep.refuse" (list $ (printf "%s: Java exporters do not run. Remove this one, or name a class of docs/guides/exporters.md" $one.where)) -}}
    {{- end -}}
  {{- else if regexMatch "^(zeebebrokerdata|camundadataprimarystorage)backup(retentioncleanup)?schedule$" $key -}}
    {{- if not (regexMatch `(?i)^(|none|[@p+0-9]\S*|\S+(\s+\S+){5})$` $value) -}}
      {{- include "skep.refuse" (list $ (printf "%s: expected an interval such as PT1H, or a cron expression of six fields, beginning with the second, such as '0 0 3 * * *'" $one.where)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* (root, role): a selector that is meant for Zeebe's pods, and misses Skep's, would spread nothing. */}}
{{- define "skep.checkPlacement" -}}
{{- $root := first . }}{{ $role := last . }}{{ $s := $root.skep -}}
{{- $terms := list -}}
{{- range pick $role.affinity "podAffinity" "podAntiAffinity" -}}
  {{- range . }}{{ range . }}{{ $terms = append $terms (.podAffinityTerm | default .) }}{{ end }}{{ end -}}
{{- end -}}
{{- range $path, $terms := dict "affinity" $terms "topologySpreadConstraints" $role.topologySpreadConstraints -}}
  {{- range $terms -}}
    {{- $selector := .labelSelector | default dict }}{{ $wanted := list -}}
    {{- range $key, $value := $selector.matchLabels }}{{ $wanted = append $wanted (dict "key" $key "values" (list $value)) }}{{ end -}}
    {{- range $selector.matchExpressions }}{{ if eq .operator "In" }}{{ $wanted = append $wanted . }}{{ end }}{{ end -}}
    {{- $ofCamunda := false }}{{ $matches := false -}}
    {{- range $one := $wanted -}}
      {{- range get $s.camunda.labels $one.key | default list }}{{ $ofCamunda = or $ofCamunda (has . $one.values) }}{{ end -}}
    {{- end -}}
    {{- range list $s.brokers $s.gateways -}}
      {{- $labels := merge (include "skep.labels" (list $root .name .component) | fromYaml) .podLabels }}{{ $all := true -}}
      {{- range $wanted }}{{ $all = and $all (has (get $labels .key) (toStrings .values)) }}{{ end -}}
      {{- $matches = or $matches $all -}}
    {{- end -}}
    {{- if and $ofCamunda (not $matches) -}}
      {{- include "skep.refuse" (list $root (printf "%s.%s: a selector names Camunda's labels, and matches none of Skep's pods. Select `app: %s` for brokers or `app: %s` for gateways, or remove it" $role.section $path $s.brokers.name $s.gateways.name)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "skep.checkBackups" -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $v := .Values }}{{ $backup := $v.backup -}}
{{- $problems := list -}}
{{- range $store, $needs := dict "S3" "bucketName" "GCS" "bucketName" "AZURE" "basePath" "FILESYSTEM" "existingClaim" -}}
  {{- $section := get $backup (lower $store) -}}
  {{- if eq $backup.store $store -}}
    {{- if not (get $section $needs) }}{{ $problems = append $problems (printf "backup.store is %s: set backup.%s.%s" $store (lower $store) $needs) }}{{ end -}}
  {{- else if omit $section "existingSecretKey" | values | compact -}}
    {{- $problems = append $problems (printf "backup.%s has no effect: remove it, or set backup.store to %s" (lower $store) $store) -}}
  {{- end -}}
{{- end -}}
{{- if and (eq $backup.store "AZURE") (eq (empty $backup.azure.endpoint) (empty $backup.azure.existingSecret)) -}}
  {{- $problems = append $problems "backup.azure: set either endpoint or existingSecret" -}}
{{- end -}}
{{- /* The chart cannot always see into envFrom, so the broker judges those. */ -}}
{{- if not (or $backup.store $b.envFrom (pick $b.own "zeebebrokerdatabackupstore" "camundadataprimarystoragebackupstore")) -}}
  {{- range $name, $value := dict "backup.continuous" $backup.continuous "backup.schedule" $backup.schedule "backup.retention" $backup.retention "backup.encryption" $backup.encryption.existingSecret "restore" $s.restorePoint "standby.enabled" $v.standby.enabled -}}
    {{- if $value }}{{ $problems = append $problems (printf "%s needs a backup store: set backup.store" $name) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- if and $v.standby.enabled (eq (toString $backup.continuous) "false") -}}
  {{- $problems = append $problems "standby.enabled needs backup.continuous, on both sites" -}}
{{- end -}}
{{- if and $v.restore.backupId $v.restore.to -}}
  {{- $problems = append $problems "restore: set either backupId or to" -}}
{{- end -}}
{{- if and (or $v.restore.dryRun $v.restore.timeline) (not (or $v.restore.backupId $v.restore.to)) -}}
  {{- $problems = append $problems "restore: set backupId or to, for example to now" -}}
{{- end -}}
{{- if $s.restoring -}}
  {{- if ne $b.persistenceType "disk" -}}
    {{- $problems = append $problems (printf "restore needs volumes that outlast its jobs: set %s.persistenceType to disk" $b.section) -}}
  {{- end -}}
  {{- if and $v.standby.enabled (not $v.drill) -}}
    {{- $problems = append $problems "restore would start a second primary, and fences nobody. To rebuild one of two sites, remove restore: empty brokers follow the other site. If both are lost, set standby.enabled to false for the restore" -}}
  {{- end -}}
  {{- if and $v.drill (gt $b.clusterSize 1) (or (has "--to=now" $s.restorePoint) (has "--backupId=latest" $s.restorePoint)) -}}
    {{- $problems = append $problems "restore: production keeps writing during a drill, so each job would find another newest state. Give a time or a backup's number" -}}
  {{- end -}}
{{- end -}}
{{- range $problems }}{{ include "skep.refuse" (list $ .) }}{{ end -}}
{{- end -}}

{{/* Camunda's chart asks for credentials by default, so values that omit them may still rely on them. */}}
{{- define "skep.checkSecurity" -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $g := $s.gateways }}{{ $authentication := $b.security.authentication -}}
{{- $problems := list -}}
{{- range $role := list $b $g -}}
  {{- $_ := set $role "authenticates" (regexMatch "(camundasecurity(authenticationmethod|initialization)|gatewaysecurityauthenticationmode)" (keys $role.own | join " ")) -}}
{{- end -}}
{{- $configured := or $authentication.method $s.security.initialization $s.serving.authenticates $s.serving.envFrom -}}
{{- $_ := set $s "open" (or (not $configured) (eq (toString $authentication.unprotectedApi) "true")) -}}
{{- /* Since 8.8, switching Identity off leaves Basic authentication on. */ -}}
{{- $withoutIdentity := and (not (hasKey .Values "orchestration")) (eq (dig "identity" "auth" "enabled" "" .Values.global | toString) "false") -}}
{{- $waived := or $authentication.unprotectedApi $withoutIdentity -}}
{{- if and (not $configured) $b.authenticates -}}
  {{- $problems = append $problems (printf "only the brokers would authenticate clients: repeat their settings in %s, or use %s.security" $g.section $b.section) -}}
{{- else if and (or $b.ingress.grpc.enabled $b.ingress.rest.enabled (ne $b.service.type "ClusterIP")) (not $configured) (not $waived) -}}
  {{- $problems = append $problems (printf "the API would be exposed without authentication: set %s.security.authentication.method, or accept it with %s.security.authentication.unprotectedApi" $b.section $b.section) -}}
{{- end -}}
{{- if and (eq $authentication.method "oidc") (not (and $authentication.oidc.issuer $authentication.oidc.audience)) -}}
  {{- $problems = append $problems (printf "%s.security.authentication.oidc: set issuer and audience" $b.section) -}}
{{- end -}}
{{- if and (eq $authentication.method "oidc") (regexMatch "^[^/]*//[^/]+/[^/]" (toString $authentication.oidc.redirectUrl)) -}}
  {{- include "skep.refuse" (list $ (printf "%s.security.authentication.oidc.redirectUrl: remove its path, also at the provider; the console is served at /" $b.section)) -}}
{{- end -}}
{{- if and $authentication.oidc.secret.existingSecret (not $authentication.oidc.secret.existingSecretKey) -}}
  {{- $problems = append $problems (printf "%s.security.authentication.oidc.secret: set existingSecretKey" $b.section) -}}
{{- end -}}
{{- with $s.security.initialization -}}
  {{- if and .users (not (or .defaultRoles (get . "default-roles") .roles .authorizations $authentication.unprotectedApi (eq (toString $b.security.authorizations.enabled) "false"))) -}}
    {{- $problems = append $problems (printf "no user would have any permission: set %s.security.initialization.defaultRoles.admin.users" $b.section) -}}
  {{- end -}}
{{- end -}}
{{- if and (eq $authentication.method "basic") (not (or $s.security.initialization $authentication.unprotectedApi $b.authenticates $b.envFrom)) -}}
  {{- $problems = append $problems (printf "there is no default user, and the first caller could become the administrator: set %s.security.initialization (docs/guides/sign-in.md)" $b.section) -}}
{{- end -}}
{{- range $problems }}{{ include "skep.refuse" (list $ .) }}{{ end -}}
{{- end -}}

{{/* (root, role) */}}
{{- define "skep.checkRole" -}}
{{- $root := first . }}{{ $role := last . }}{{ $s := $root.skep }}{{ $b := $s.brokers }}{{ $v := $root.Values -}}
{{- $problems := list -}}
{{- /* The chart's settings by their squashed names, with what to do about another value. */ -}}
{{- $fixed := dict -}}
{{- range $name, $value := omit $s.settings "ZEEBE_LOG_APPENDER" -}}
  {{- $_ := set $fixed (include "skep.squash" $name) (list $value (printf "the chart's values make it %s. Remove it, or change those" $value)) -}}
{{- end -}}
{{- range $name, $secret := $s.secrets -}}
  {{- $_ := set $fixed (include "skep.squash" $name) (list "" (printf "it is read from the Secret %s. Remove either" $secret.name)) -}}
{{- end -}}
{{- range $key, $value := omit $s.security "initialization" -}}
  {{- $_ := set $fixed (include "skep.squash" (print "camundasecurity" $key)) (list (toString $value) (printf "the chart's values make it %v. Remove either" $value)) -}}
{{- end -}}
{{- range $names, $rule := dict
  "zeebebrokerclusternodeid zeebebrokernetworkadvertisedhost zeebegatewayclusterinitialcontactpoints" (list "" "remove it; the chart derives it from the names of the pods")
  "zeebebrokerclusterclustername zeebegatewayclusterclustername" (list $s.clusterName "remove it, and set global.zeebeClusterName")
  "zeebebrokergatewayenable" (list (toString $b.embeddedGateway) (printf "remove it, and set %s.embeddedGateway" $b.section))
  "zeebebrokergatewaynetworkport zeebegatewaynetworkport" (list "26500" "remove it; the pods' ports are fixed")
  "zeebebrokernetworkinternalapiport" (list "26502" "remove it; the pods' ports are fixed")
  "serverport" (list "8080" "remove it; the pods' ports are fixed")
  "managementserverport" (list "9600" "remove it; the pods' ports are fixed")
  "managementserverauthenticationmode managementserverauthenticationbasicusers" (list "BASIC" "remove it, and set management.existingSecret")
  "zeebebrokerclustersecret zeebegatewayclustersecret" (list "" "remove it, and set clusterSecret.existingSecret")
  "zeebebrokerdrill" (list (toString $v.drill) "remove it, and set drill")
  "zeebebrokerstandbyenabled" (list (toString $v.standby.enabled) "remove it, and set standby.enabled") -}}
  {{- range splitList " " $names }}{{ $_ := set $fixed . $rule }}{{ end -}}
{{- end -}}
{{- /* Names since Zeebe 8.8. */ -}}
{{- $renamed := dict "camundaclustersize" "zeebebrokerclusterclustersize" "camundaclusterpartitioncount" "zeebebrokerclusterpartitionscount" "camundaclusterreplicationfactor" "zeebebrokerclusterreplicationfactor" "camundaclusternodeid" "zeebebrokerclusternodeid" "camundaclustername" "zeebebrokerclusterclustername" "camundaclusterinitialcontactpoints" "zeebebrokerclusterinitialcontactpoints" "camundaclusternetworkadvertisedhost" "zeebebrokernetworkadvertisedhost" "camundadataprimarystoragedirectory" "zeebebrokerdatadirectory" -}}
{{- range $key, $own := $role.own -}}
  {{- with get $fixed (get $renamed $key | default $key | replace "camundadataprimarystoragebackup" "zeebebrokerdatabackup") -}}
    {{- if ne (lower (first .)) (lower $own.value) }}{{ $problems = append $problems (printf "%s: %s" $own.where (last .)) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- if and $role.readinessProbe.enabled (hasPrefix "/actuator/" $role.readinessProbe.probePath) -}}
  {{- with $role.own.managementendpointswebexposureinclude }}{{ if not (regexMatch `(?i)^\W*$|health|\*|\$[({]|a reference` .value) -}}
    {{- $problems = append $problems (printf "%s: add health, which the probes need" .where) -}}
  {{- end }}{{ end -}}
  {{- with $role.own.managementendpointsenabledbydefault }}{{ if and (eq .value "false") (not (pick $role.own "managementendpointhealthenabled" "managementendpointhealthaccess")) -}}
    {{- $problems = append $problems (printf "%s: also set management.endpoint.health.enabled, which the probes need" .where) -}}
  {{- end }}{{ end -}}
{{- end -}}
{{- with $role.own.zeeberestore -}}
  {{- if not (or (eq .value "false") (and (eq .value "if-empty") (eq (add $b.clusterSize $b.spareBrokers) 1))) -}}
    {{- $problems = append $problems (printf "%s: remove it, and set restore.backupId or restore.to" .where) -}}
  {{- end -}}
{{- end -}}
{{- if and $role.imports $role.own.springconfigimport (hasSuffix ".env" ($role.own.springconfigimport | default dict).where) -}}
  {{- $problems = append $problems (printf "%s: the chart sets this variable. Move spring.config.import to %s.configuration" $role.own.springconfigimport.where $role.section) -}}
{{- end -}}
{{- if hasKey $role.podLabels "app" -}}
  {{- $problems = append $problems (printf "%s.podLabels: remove app, by which the chart selects its pods" $role.section) -}}
{{- end -}}
{{- if and $role.podDisruptionBudget.minAvailable $role.podDisruptionBudget.maxUnavailable -}}
  {{- $problems = append $problems (printf "%s.podDisruptionBudget: set either minAvailable or maxUnavailable" $role.section) -}}
{{- end -}}
{{- $volumes := list "tmp" "config" $b.pvcName -}}
{{- range $role.extraVolumes }}{{ $volumes = append $volumes .name }}{{ end -}}
{{- range concat $role.initContainers $role.sidecars (list (dict "name" "extraVolumeMounts" "volumeMounts" $role.extraVolumeMounts)) -}}
  {{- $container := .name -}}
  {{- range .volumeMounts -}}
    {{- if eq .name "exporters" | and (not (has .name $volumes)) -}}
      {{- $problems = append $problems (printf "%s: remove %s. Java exporters do not run; docs/guides/exporters.md has the built-in ones" $role.section $container) -}}
    {{- else if not (has .name $volumes) -}}
      {{- $problems = append $problems (printf "%s: %s mounts the unknown volume %s. Add it to extraVolumes; the brokers' own is called %s" $role.section $container .name $b.pvcName) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $role.extraVolumeMounts -}}
  {{- if regexMatch "^/usr/local/(zeebe|camunda)/(data|config(/?$|/application))" .mountPath -}}
    {{- $problems = append $problems (printf "%s.extraVolumeMounts: Skep does not read %s. Its directory is /usr/local/skep" $role.section .mountPath) -}}
  {{- end -}}
{{- end -}}
{{- range $problems }}{{ include "skep.refuse" (list $root .) }}{{ end -}}
{{- end -}}

{{/*
Refuses changes that would endanger what is in the namespace. `lookup` finds nothing in
`helm template`, so tools that only render the chart get none of these checks.
*/}}
{{- define "skep.checkCluster" -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $v := .Values }}{{ $namespace := .Release.Namespace -}}
{{- $problems := list -}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $s.name -}}
{{- $settings := lookup "v1" "ConfigMap" $namespace $s.name -}}
{{- $before := $settings.data | default dict -}}
{{- $pods := dig "spec" "replicas" 0 $set | int -}}
{{- $claims := list }}{{ $ofBrokers := list }}{{ $used := list }}{{ $ofZeebe := list -}}
{{- range (lookup "v1" "PersistentVolumeClaim" $namespace "").items -}}
  {{- $name := .metadata.name }}{{ $labels := .metadata.labels | default dict -}}
  {{- $claims = append $claims $name -}}
  {{- /* Skep's claims have the label `app` of their StatefulSet; those that a user provides do not. */ -}}
  {{- $ofSkep := and $labels.app (has (get $labels "app.kubernetes.io/name") (list "" "skep")) (regexMatch (printf "-%s-[0-9]+$" (regexQuoteMeta (toString $labels.app))) $name) -}}
  {{- if regexMatch (printf "^%s-%s-[0-9]+$" $b.pvcName $s.name) $name -}}
    {{- $ofBrokers = append $ofBrokers $name -}}
    {{- /* A provided claim may hold data too, unless a restore job checks it, or it is a mere clone. */ -}}
    {{- if or $ofSkep (not (or $s.restoring .spec.dataSource)) }}{{ $used = append $used $name }}{{ end -}}
  {{- else if eq $name (printf "data-%s-0" $s.name) -}}
    {{- $ofZeebe = append $ofZeebe $name -}}
  {{- else if and (not $ofSkep) (or (regexMatch "^data-(.*-)?zeebe-[0-9]+$" $name) (eq (get $labels "app.kubernetes.io/component") "zeebe-broker")) -}}
    {{- $ofZeebe = append $ofZeebe $name -}}
  {{- end -}}
{{- end -}}
{{- $_ := set $s "claims" $claims -}}
{{- /* A release with neither brokers nor claims, as after a dry run, has no cluster yet. */ -}}
{{- if and $set (eq $pods 0) (not $ofBrokers) }}{{ $before = dict }}{{ end -}}
{{- $sameKind := and $before (eq (eq (toString $before.ZEEBE_BROKER_DRILL) "true") $v.drill) -}}
{{- $existing := $set | default $settings -}}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" (dig "metadata" "labels" "app.kubernetes.io/instance" "" $existing) $existing -}}

{{- /* All other advice is about this release's own objects, and would destroy another's. */ -}}
{{- if and $existing (ne $owner .Release.Name) -}}
  {{- $whose := ternary "something else" (print "the release " $owner) (empty $owner) -}}
  {{- $problems = append $problems (printf "the %s %s belongs to %s. Install into another namespace, or give this release's objects another name with fullnameOverride" $existing.kind $s.name $whose) -}}
{{- else if and $set (ne (dig "spec" "selector" "matchLabels" "app" "" $set) $s.name) -}}
  {{- $problems = append $problems (printf "the StatefulSet %s is not Skep's, and Skep cannot run on Zeebe's volumes. Follow docs/guides/from-zeebe.md, and install a release of another name, or `helm uninstall` this one first; its volumes stay" $s.name) -}}
{{- else -}}
  {{- /* These two checks ask what happens to the claims, so that no mode is exempt from them. */ -}}
  {{- $startsEmpty := and (gt $s.pods 0) (eq $pods 0) (not (has (printf "%s-%s-0" $b.pvcName $s.name) $claims)) -}}
  {{- $takesOver := and (eq $pods 0) (or $s.restoring $v.drill) (not (and $sameKind (or $s.begunRestore (not $s.restoring)))) -}}
  {{- if and $ofZeebe $startsEmpty (not (or (and $v.standby.enabled (not $v.drill)) $v.unrelatedToZeebe $b.own.zeebebrokerdatakeysabove)) -}}
    {{- $problems = append $problems (printf "the claims %s are from another cluster, whose clients would reach an empty one that repeats its keys. Restore its import with restore.backupId, or set ZEEBE_BROKER_DATA_KEYSABOVE in %s.env (docs/guides/from-zeebe.md). If this cluster does not replace it, set unrelatedToZeebe to true%s" (join ", " $ofZeebe) $b.section (ternary (printf ". If they hold Skep's data, set %s.pvcName to data" $b.section) "" (has (printf "data-%s-0" $s.name) $ofZeebe))) -}}
  {{- end -}}
  {{- if and $used $takesOver -}}
    {{- $problems = append $problems (printf "the claims %s may hold an earlier cluster's data, which neither a restore nor a drill may take over. Install into another namespace or with another fullnameOverride, or delete them if nobody needs that data" (join ", " $used)) -}}
  {{- end -}}
  {{- if and $set (ne (dig "metadata" "annotations" "checksum/claims" "" $set) (include "skep.claimsChecksum" .)) -}}
    {{- $problems = append $problems (printf "Kubernetes cannot change the volumes of a StatefulSet. For a larger pvcSize, resize each claim, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again. For other changes of pvc values or persistenceType, restore a backup into a new release" $s.name) -}}
  {{- end -}}
  {{- if and $s.restoring (gt $pods 0) -}}
    {{- $problems = append $problems "restore would stop running brokers. Restore them in place with `skep restore cluster`, or `helm uninstall` the release, delete the brokers' claims, and install it with restore" -}}
  {{- end -}}
  {{- if and $before (not $s.restoring) -}}
    {{- if and (not $sameKind) (or $v.drill (not $b.own.zeebebrokeracceptdrilldata)) -}}
      {{- $problems = append $problems "drill cannot change in a release: a drill marks the volumes, and other brokers refuse them. Install another release, or see docs/guides/backup/restore.md#drills" -}}
    {{- end -}}
    {{- include "skep.checkScaling" (list $ $before $pods (not (empty $set))) -}}
    {{- if and $set (eq $pods 0) -}}
      {{- range (lookup "batch/v1" "Job" $namespace "").items -}}
        {{- if and (eq (dig "metadata" "labels" "app" "" .) (printf "%s-restore" $s.name)) (not (dig "status" "succeeded" 0 .)) -}}
          {{- $problems = append $problems (printf "the job %s has not succeeded, so its broker has no data. Wait for it, or read its log and upgrade with restore again. To start on the volumes as they are, delete the job" .metadata.name) -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- /* Under another name, the release would replace its brokers with empty ones. */ -}}
{{- if .Release.IsUpgrade -}}
  {{- range (lookup "apps/v1" "StatefulSet" $namespace "").items -}}
    {{- $labels := .metadata.labels | default dict -}}
    {{- if and (ne .metadata.name $s.name) (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (has (get $labels "app.kubernetes.io/component") (list "broker" "zeebe-broker")) (not (contains "/charts/" $.Template.BasePath)) -}}
      {{- $problems = append $problems (printf "the release's brokers are called %s, and would be replaced by empty ones called %s. Keep global.zeebeClusterName and fullnameOverride, or install another release" .metadata.name $s.name) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $problems }}{{ include "skep.refuse" (list $ .) }}{{ end -}}
{{- end -}}

{{/*
(root, the ConfigMap's data, pods, whether the StatefulSet exists). Settings do not scale a cluster
that has started, and stopping a member before its replicas have moved can cost a quorum.
*/}}
{{- define "skep.checkScaling" -}}
{{- $root := first . }}{{ $before := index . 1 }}{{ $pods := index . 2 }}{{ $s := $root.skep }}{{ $b := $s.brokers -}}
{{- $size := int $before.ZEEBE_BROKER_CLUSTER_CLUSTERSIZE }}{{ $partitions := int $before.ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT -}}
{{- $layout := printf "%d/%d/%d" $size $partitions (int $before.ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR) -}}
{{- $command := printf "`skep cluster scale --brokers %d --partitions %d --replicas %d`" $b.clusterSize $b.partitionCount $b.replicationFactor -}}
{{- $confirm := printf "upgrade with these values and `--set scaledTo=%s`" $s.layout -}}
{{- if lt $b.partitionCount $partitions -}}
  {{- include "skep.refuse" (list $root (printf "partitions cannot be removed: keep %s.partitionCount at %d" $b.section $partitions)) -}}
{{- else if and (ne $layout $s.layout) (last .) (eq $pods 0) -}}
  {{- include "skep.refuse" (list $root (printf "the volumes are laid out for %s brokers/partitions/replicas. Start them with these numbers, and scale afterwards" $layout)) -}}
{{- else if gt $b.clusterSize (max $size $pods | int) -}}
  {{- include "skep.refuse" (list $root (printf "new brokers must start as spare ones. Upgrade with the previous values and `--set %s.spareBrokers=%d`, run %s, and then %s" $b.section (sub $b.clusterSize $size) $command $confirm)) -}}
{{- else if and (or (ne $layout $s.layout) (lt $s.pods $pods)) (ne $root.Values.scaledTo $s.layout) -}}
  {{- include "skep.refuse" (list $root (printf "this upgrade changes brokers/partitions/replicas from %s in %d pods to %s in %d pods, but moves no data. First run %s, and then %s" $layout $pods $s.layout $s.pods $command $confirm)) -}}
{{- else if and (lt $s.pods $pods) (eq $layout $s.layout) (eq $root.Values.scaledTo (dig "metadata" "annotations" "scaled-to" "" (lookup "apps/v1" "StatefulSet" $root.Release.Namespace $s.name))) -}}
  {{- include "skep.refuse" (list $root (printf "scaledTo is left from an earlier change, and the spare brokers may have joined since. Upgrade once without scaledTo and with the spare brokers, run %s, and then %s" $command $confirm)) -}}
{{- end -}}
{{- end -}}
