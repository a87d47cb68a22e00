{{/* Translates the values into Skep's settings: .skep.settings, .skep.secrets and .skep.security. */}}
{{- define "skep.settings" -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $v := .Values }}{{ $backup := $v.backup -}}
{{- $given := dict
  "CLUSTER_CLUSTERSIZE" $b.clusterSize
  "CLUSTER_PARTITIONSCOUNT" $b.partitionCount
  "CLUSTER_REPLICATIONFACTOR" $b.replicationFactor
  "CLUSTER_INITIALCONTACTPOINTS" $s.allContactPoints
  "CLUSTER_CLUSTERNAME" (ternary "" $s.clusterName (eq $s.clusterName "zeebe-cluster"))
  "GATEWAY_ENABLE" (ternary "" "false" $b.embeddedGateway)
  "DATA_DIRECTORY" "/usr/local/skep/data"
  "DATA_DISK_FREESPACE_PROCESSING" $b.data.disk.freeSpace.processing
  "DATA_BACKUP_STORE" $backup.store
  "DATA_BACKUP_CONTINUOUS" (ternary (toString $backup.continuous) "" (kindIs "bool" $backup.continuous))
  "DATA_BACKUP_SCHEDULE" $backup.schedule
  "DRILL" $v.drill
  "STANDBY_ENABLED" $v.standby.enabled
  "STANDBY_LEASE" $v.standby.lease
  "STANDBY_DELAY" $v.standby.delay -}}
{{- range $section := list "retention" "s3" "gcs" "azure" -}}
  {{- range $key, $value := omit (get $backup $section) "existingSecret" "existingSecretKey" -}}
    {{- $_ := set $given (printf "DATA_BACKUP_%s_%s" $section $key | upper) $value -}}
  {{- end -}}
{{- end -}}
{{- if $backup.filesystem.existingClaim }}{{ $_ := set $given "DATA_BACKUP_FILESYSTEM_BASEPATH" "/usr/local/skep/backups" }}{{ end -}}
{{- $settings := dict -}}
{{- range $key, $value := $given -}}
  {{- if $value }}{{ $_ := set $settings (printf "ZEEBE_BROKER_%s" $key) (include "skep.text" (list $ $key $value)) }}{{ end -}}
{{- end -}}
{{- /* Camunda's retention of history applies to the index. */ -}}
{{- $orchestration := $v.orchestration | default dict -}}
{{- $retention := dig "history" "retention" dict $orchestration | default dict -}}
{{- $timeToLive := dig "data" "secondaryStorage" "rdbms" "history" "defaultHistoryTTL" "" $orchestration -}}
{{- range $key, $value := dict "RETENTION_ENABLED" $retention.enabled "RETENTION_MINIMUMAGE" $retention.minimumAge "RDBMS_HISTORY_DEFAULTHISTORYTTL" $timeToLive -}}
  {{- with include "skep.text" (list $ $key $value) }}{{ $_ := set $settings (printf "CAMUNDA_DATA_SECONDARYSTORAGE_%s" $key) . }}{{ end -}}
{{- end -}}
{{- $_ := set $settings "ZEEBE_LOG_APPENDER" "stackdriver" -}}
{{- $_ := set $s "settings" $settings -}}

{{- $secrets := dict -}}
{{- with $backup.s3.existingSecret -}}
  {{- $_ := set $secrets "ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY" (dict "name" . "key" "accessKey") -}}
  {{- $_ := set $secrets "ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY" (dict "name" . "key" "secretKey") -}}
{{- end -}}
{{- with $backup.azure.existingSecret -}}
  {{- $_ := set $secrets "ZEEBE_BROKER_DATA_BACKUP_AZURE_CONNECTIONSTRING" (dict "name" . "key" $backup.azure.existingSecretKey) -}}
{{- end -}}
{{- with $backup.encryption.existingSecret -}}
  {{- $_ := set $secrets "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY" (dict "name" . "key" $backup.encryption.existingSecretKey) -}}
{{- end -}}
{{- $_ := set $s "secrets" $secrets -}}

{{- $authentication := $b.security.authentication }}{{ $oidc := $authentication.oidc -}}
{{- $keys := dict
  "authentication.method" $authentication.method
  "authentication.unprotectedApi" $authentication.unprotectedApi
  "authorizations.enabled" $b.security.authorizations.enabled
  "multiTenancy.checksEnabled" $b.multitenancy.checks.enabled
  "multiTenancy.apiEnabled" $b.multitenancy.api.enabled -}}
{{- $initialization := dict -}}
{{- range $key, $value := $b.security.initialization }}{{ if $value }}{{ $_ := set $initialization $key $value }}{{ end }}{{ end -}}
{{- $_ := set $keys "initialization" $initialization -}}
{{- if eq $authentication.method "oidc" -}}
  {{- $audiences := prepend $oidc.backwardsCompatibleAudiences $oidc.audience | compact -}}
  {{- $redirect := and $oidc.redirectUrl (printf "%s/sso-callback" (trimSuffix "/" $oidc.redirectUrl)) -}}
  {{- range $key, $value := dict "issuerUri" $oidc.issuer "audiences" $audiences "jwkSetUri" $oidc.jwksUrl "authorizationUri" $oidc.authUrl "tokenUri" $oidc.tokenUrl "usernameClaim" $oidc.usernameClaim "clientIdClaim" $oidc.clientIdClaim "preferUsernameClaim" $oidc.preferUsernameClaim "groupsClaim" $oidc.groupsClaim "clientId" $oidc.clientId "scope" (join " " $oidc.scope) "redirectUri" $redirect -}}
    {{- $_ := set $keys (printf "authentication.oidc.%s" $key) (include "skep.expand" (list $ $value) | fromJson).value -}}
  {{- end -}}
{{- else -}}
  {{- range $name, $one := $s.given -}}
    {{- if contains ".authentication.oidc." $name }}{{ $_ := set $s "unused" (append $s.unused (printf "%s: the method is not oidc" $one.path)) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- $security := dict -}}
{{- range $key, $value := $keys }}{{ if or $value (kindIs "bool" $value) }}{{ $_ := set $security $key $value }}{{ end }}{{ end -}}
{{- $_ := set $s "security" $security -}}
{{- if $security -}}
  {{- range $s.roles }}{{ $_ := set .files "chart-security.yaml" (dict "camunda" (dict "security" $security) | toYaml) -}}
    {{- $_ := set . "imports" (append .imports "file:/usr/local/skep/config/chart-security.yaml") -}}
  {{- end -}}
  {{- include "skep.providePlaceholders" . -}}
{{- end -}}
{{- end -}}

{{/* Brokers and gateways read the same security settings, so both need the variables of their placeholders. */}}
{{- define "skep.providePlaceholders" -}}
{{- $s := .skep -}}
{{- range $placeholder := regexFindAll `\$\{\w+[:}]` (toJson $s.security) -1 | uniq -}}
  {{- $name := regexFind `\w+` $placeholder }}{{ $key := include "skep.squash" $name -}}
  {{- range $role := $s.roles -}}
    {{- $found := hasKey $role.own $key -}}
    {{- range $s.brokers.env -}}
      {{- /* $(OTHER) would refer to a variable that only the brokers have. */ -}}
      {{- if and (not $found) (eq .name $name) (not (contains "$(" (.value | default ""))) -}}
        {{- $_ := set $role "env" (append $role.env .) }}{{ $found = true -}}
      {{- end -}}
    {{- end -}}
    {{- if not (or $found $role.envFrom $role.own.springconfigimport (hasSuffix ":" $placeholder) (hasPrefix "K8S_" $name)) -}}
      {{- include "skep.refuse" (list $ (printf "%s.security refers to ${%s}: set %s in %s.env or envFrom" $s.brokers.section $name $name $role.section)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
