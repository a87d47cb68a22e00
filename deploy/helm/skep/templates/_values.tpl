{{/*
Resolves and checks the values, once, and leaves the result in .skep:
  global, brokers, gateways   the sections of files/defaults.yaml, with the user's values
  settings                    the variables of the shared ConfigMap
  unused, warnings            accepted values that have no effect, or are dangerous
Rendering fails with all problems at once.
*/}}
{{- define "skep.load" -}}
{{- if not (hasKey . "skep") -}}
  {{- $tree := .Files.Get "files/defaults.yaml" | fromYaml -}}
  {{- $shared := pick $tree.orchestration "logLevel" "env" "envFrom" "configuration" "extraConfiguration" "serviceAccount" "podDisruptionBudget" "podSecurityContext" "containerSecurityContext" "startupProbe" "readinessProbe" "livenessProbe" "podLabels" "podAnnotations" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" "dnsPolicy" "dnsConfig" "extraVolumes" "extraVolumeMounts" "initContainers" "sidecars" -}}
  {{- range $key, $value := deepCopy $shared }}{{ $_ := set $tree.zeebeGateway $key $value }}{{ end -}}
  {{- $s := dict "tree" $tree "global" $tree.global "brokers" $tree.orchestration "gateways" $tree.zeebeGateway "camunda" (.Files.Get "files/camunda.yaml" | fromYaml) "given" dict "problems" list "unused" list "warnings" list "unknown" list -}}
  {{- $_ := set . "skep" $s -}}
  {{- $own := omit .Values "global" "fullnameOverride" "management" "clusterSecret" "backup" "restore" "drill" "standby" "scaledTo" "unrelatedToZeebe" "networkPolicy" "prometheusServiceMonitor" "prometheusRule" "grafanaDashboard" -}}
  {{- range $key, $value := set $own "global" (omit .Values.global "image") -}}
    {{- include "skep.read" (list $ $key $value) -}}
  {{- end -}}
  {{- range $s.unknown -}}
    {{- include "skep.refuse" (list $ (printf "%s: remove it, or correct its name; `helm show values` lists the values" .)) -}}
  {{- end -}}
  {{- include "skep.derive" . -}}
  {{- include "skep.settings" . -}}
  {{- include "skep.checkValues" . -}}
  {{- include "skep.checkCluster" . -}}
  {{- with $s.problems -}}
    {{- fail (printf "\n\nSkep cannot be deployed with these values:\n- %s\n" (join "\n- " (uniq .))) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* (root, message) */}}
{{- define "skep.refuse" -}}
{{- $s := (first .).skep -}}
{{- $_ := set $s "problems" (append $s.problems (last .)) -}}
{{- end -}}

{{/* (root, path, value): a scalar as text. Helm reads numbers as floats, which lose digits from 2^53 on. */}}
{{- define "skep.text" -}}
{{- $value := last . -}}
{{- if and (kindIs "float64" $value) (eq (floor $value) $value) -}}
  {{- if ge $value 9007199254740992.0 -}}
    {{- include "skep.refuse" (list (first .) (printf "%s: put the number in quotes, since Helm would round it" (index . 1))) -}}
  {{- end -}}
  {{- int64 $value -}}
{{- else if not (kindIs "invalid" $value) -}}
  {{- $value -}}
{{- end -}}
{{- end -}}

{{/* (target, source): a deep merge in which null removes a key, as in Helm's own. */}}
{{- define "skep.merge" -}}
{{- $target := first . -}}
{{- range $key, $value := last . -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $target $key -}}
  {{- else if and (kindIs "map" $value) (kindIs "map" (get $target $key)) -}}
    {{- include "skep.merge" (list (get $target $key) $value) -}}
  {{- else -}}
    {{- $_ := set $target $key $value -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* (root, path, value): puts one of the user's values into the tree of defaults, or judges it. */}}
{{- define "skep.read" -}}
{{- $root := first . }}{{ $path := index . 1 }}{{ $value := last . }}{{ $s := $root.skep -}}
{{- $name := $path -}}
{{- range $s.camunda.aliases }}{{ $name = regexReplaceAll (printf "^(?:%s)$" .from) $name .to }}{{ end -}}
{{- $parent := $s.tree }}{{ $key := splitList "." $name | last -}}
{{- range splitList "." $name | initial -}}
  {{- $parent = ternary (get $parent .) dict (kindIs "map" (get $parent .)) -}}
{{- end -}}
{{- $default := get $parent $key }}{{ $known := hasKey $parent $key -}}
{{- $rule := dict -}}
{{- if not $known -}}
  {{- range $s.camunda.rules -}}
    {{- if and (not $rule) (regexMatch (printf "^(?:%s)$" .path) $name) }}{{ $rule = . }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- /* Kubernetes' own structures are passed on whole. */ -}}
{{- $whole := or (has $key (list "resources" "podSecurityContext" "containerSecurityContext" "annotations")) (hasKey $s.given $name) -}}
{{- $section := and (kindIs "map" $default) (not (empty $default)) (not $whole) -}}
{{- if $rule -}}
  {{- include "skep.judge" (list $root $path $rule $value) -}}
{{- else if and (kindIs "map" $value) (or $section (not $known)) -}}
  {{- $unknown := $s.unknown }}{{ $others := add (len $s.given) (len $s.problems) (len $s.unused) -}}
  {{- range $child, $inner := $value }}{{ include "skep.read" (list $root (printf "%s.%s" $path $child) $inner) }}{{ end -}}
  {{- /* A section of which nothing is known gets one line. */ -}}
  {{- if and (not $known) (gt (len $s.unknown) (add1 (len $unknown))) (eq $others (add (len $s.given) (len $s.problems) (len $s.unused))) -}}
    {{- $_ := set $s "unknown" (append $unknown $path) -}}
  {{- end -}}
{{- else if kindIs "invalid" $value -}}
  {{- if and $known $whole }}{{ $_ := set $parent $key dict }}{{ end -}}
{{- else if and (not $known) (empty $value) (or (kindIs "string" $value) (kindIs "slice" $value)) -}}
  {{- /* It asks for nothing. */ -}}
{{- else if not $known -}}
  {{- /* A subchart also receives the global values of its parent. */ -}}
  {{- if not (and (hasPrefix "global." $path) (contains "/charts/" $root.Template.BasePath)) -}}
    {{- $_ := set $s "unknown" (append $s.unknown $path) -}}
  {{- else -}}
    {{- $_ := set $s "unused" (append $s.unused (printf "%s: not a value of this chart" $path)) -}}
  {{- end -}}
{{- else if and (kindIs "map" $default) (not (kindIs "map" $value)) -}}
  {{- include "skep.refuse" (list $root (printf "%s: expected a map" $path)) -}}
{{- else if or $value (kindIs "bool" $value) (kindIs "float64" $value) (kindIs "int64" $value) -}}
  {{- with get $s.given $name -}}
    {{- if ne (toString .value) (toString $value) -}}
      {{- include "skep.refuse" (list $root (printf "%s and %s are two names of one value, and differ: remove one" .path $path)) -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set $s.given $name (dict "path" $path "value" $value) -}}
  {{- if kindIs "map" $default }}{{ include "skep.merge" (list $default $value) }}{{ else }}{{ $_ := set $parent $key $value }}{{ end -}}
{{- else if eq $key "className" -}}
  {{- /* Empty selects the cluster's default class. */ -}}
  {{- $_ := set $parent $key $value -}}
{{- end -}}
{{- end -}}

{{/* (root, path, rule, value): applies a rule of files/camunda.yaml. */}}
{{- define "skep.judge" -}}
{{- $root := first . }}{{ $path := index . 1 }}{{ $rule := index . 2 }}{{ $value := last . }}{{ $s := $root.skep -}}
{{- $off := empty $value -}}
{{- if kindIs "map" $value -}}
  {{- $off = or $off (eq (toString $value.enabled) "false") (eq (toString $value.disableExporter) "true") -}}
{{- end -}}
{{- if and $rule.unused (not (and $rule.unless (kindIs "map" $value) (get $value $rule.unless))) -}}
  {{- if not $off }}{{ $_ := set $s "unused" (append $s.unused (printf "%s: %s" $path $rule.unused)) }}{{ end -}}
{{- else if not (or (and $off (not $rule.strict)) (has (toString $value) ($rule.accept | default list))) -}}
  {{- include "skep.refuse" (list $root (printf "%s: %s" $path $rule.advice)) -}}
{{- end -}}
{{- end -}}

{{/* Names, numbers, and the defaults that depend on other values. */}}
{{- define "skep.derive" -}}
{{- $s := .skep }}{{ $b := $s.brokers }}{{ $g := $s.gateways }}{{ $v := .Values -}}
{{- $_ := set $s "clusterName" (tpl $s.global.zeebeClusterName .) -}}
{{- $_ := set $s "name" ($v.fullnameOverride | default $s.clusterName) -}}
{{- range list $s.tree (pick $v "restore" "standby" "prometheusServiceMonitor" "prometheusRule" "grafanaDashboard") -}}
  {{- include "skep.deriveMetadata" (list $ .) -}}
{{- end -}}
{{- /* A drill must not claim production's address. */ -}}
{{- if $v.drill -}}
  {{- range $key, $value := dict "type" "ClusterIP" "annotations" dict "loadBalancerIP" "" "loadBalancerSourceRanges" list }}{{ $_ := set $b.service $key $value }}{{ end -}}
{{- end -}}
{{- /* Messages use the section that the user has. */ -}}
{{- $_ := set $b "section" (ternary "zeebe" "orchestration" (hasKey $v "zeebe")) -}}
{{- $_ := set $g "section" (ternary "zeebe-gateway" "zeebeGateway" (hasKey $v "zeebe-gateway")) -}}
{{- /* Camunda's labels only for affinities that need them: Zeebe's own would keep these pods off its nodes. */ -}}
{{- $placement := list $b.affinity $b.topologySpreadConstraints $g.affinity $g.topologySpreadConstraints | toJson -}}
{{- range $kind, $role := dict "broker" $b "gateway" $g -}}
  {{- $label := printf "zeebe-%s" $kind -}}
  {{- include "skep.merge" (list $role (dict "kind" $kind "component" (ternary $label $kind (contains (quote $label) $placement)))) -}}
{{- end -}}
{{- $_ := set $b "name" $s.name -}}
{{- $_ := set $g "name" (printf "%s-gateway" $s.name) -}}
{{- range list "clusterSize" "partitionCount" "replicationFactor" "spareBrokers" }}{{ $_ := set $b . (int (get $b .)) }}{{ end -}}
{{- if kindIs "invalid" $g.replicas -}}
  {{- $_ := set $g "replicas" (ternary 0 2 (empty (pick $v "zeebe" "zeebeGateway" "zeebe-gateway"))) -}}
{{- end -}}
{{- $_ := set $g "replicas" (int $g.replicas) -}}
{{- /* Otherwise clients could bypass the authentication of the standalone gateways. */ -}}
{{- if kindIs "invalid" $b.embeddedGateway }}{{ $_ := set $b "embeddedGateway" (eq $g.replicas 0) }}{{ end -}}
{{- $_ := set $s "roles" (ternary (list $b) (list $b $g) (eq $g.replicas 0)) -}}
{{- $_ := set $s "serving" (last $s.roles) -}}
{{- $_ := set $s "layout" (printf "%d/%d/%d" $b.clusterSize $b.partitionCount $b.replicationFactor) -}}

{{- $domain := ternary (printf "%s.%s.svc" $s.name .Release.Namespace) $s.name $b.qualifiedHostNames -}}
{{- $points := list -}}
{{- range until $b.clusterSize }}{{ $points = append $points (printf "%s-%d.%s:26502" $s.name . $domain) }}{{ end -}}
{{- include "skep.merge" (list $s (dict "domain" $domain "contactPoints" (join "," $points))) -}}
{{- /* Spare brokers may have joined, and then have the data of a broker that has lost its volume. */ -}}
{{- range until $b.spareBrokers }}{{ $points = append $points (printf "%s-%d.%s:26502" $s.name (add $b.clusterSize .) $domain) }}{{ end -}}
{{- $_ := set $s "allContactPoints" (join "," $points) -}}
{{- /* These paths fail without a quorum, which no restart brings. Camunda's values have them. */ -}}
{{- range $role := $s.roles }}{{ range $kind := list "startup" "liveness" -}}
  {{- $probe := get $role (print $kind "Probe") -}}
  {{- if and $probe.enabled (regexMatch "^/(actuator/health(/readiness|/ready|/status)?|ready|health)/?$" $probe.probePath) -}}
    {{- $_ := set $probe "probePath" (print "/actuator/health/" $kind) -}}
    {{- $_ := set $s "unused" (append $s.unused (printf "%s.%sProbe.probePath: it would kill pods that wait for a quorum, so the probe uses %s" $role.section $kind $probe.probePath)) -}}
  {{- end -}}
{{- end }}{{ end -}}

{{- $point := list -}}
{{- range $key := list "backupId" "to" "timeline" -}}
  {{- with include "skep.text" (list $ (printf "restore.%s" $key) (get $v.restore $key)) -}}
    {{- $point = append $point (printf "--%s=%s" $key .) -}}
  {{- end -}}
{{- end -}}
{{- $_ := set $s "restorePoint" $point -}}
{{- $_ := set $s "restoring" (and (not (empty $point)) (not $v.restore.dryRun)) -}}
{{- /*
A job succeeds on a filled volume only if that has its nonce. The nonce lasts until the upgrade that
starts the brokers, so jobs can be repeated, but fail on the volumes of any other restore.
*/ -}}
{{- if $s.restoring -}}
  {{- $_ := set $s "begunRestore" (dig "metadata" "annotations" "restore-nonce" "" (lookup "v1" "ConfigMap" .Release.Namespace $s.name)) -}}
  {{- $_ := set $s "nonce" ($v.restore.nonce | default $s.begunRestore | default (randAlphaNum 16)) -}}
{{- end -}}
{{- $_ := set $s "pods" (ternary 0 (add $b.clusterSize $b.spareBrokers | int) $s.restoring) -}}
{{- /*
A dry run starts no broker. Where `lookup` gives not even an empty list, the chart is only rendered,
and the brokers may be running.
*/ -}}
{{- if and $v.restore.dryRun (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") -}}
  {{- $_ := set $s "pods" (lookup "apps/v1" "StatefulSet" .Release.Namespace $s.name | dig "spec" "replicas" 0 | min $s.pods | int) -}}
{{- end -}}

{{- /* Pods from before the secret must be able to connect until they are replaced. */ -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $s.name -}}
{{- $_ := set $s "introducesSecret" (and (not (empty $running)) (not (contains "ZEEBE_BROKER_CLUSTER_SECRET" (toJson $running.spec)))) -}}

{{- range list $b $g }}{{ include "skep.deriveRole" (list $ .) }}{{ end -}}
{{- end -}}

{{/*
(root, section): turns all labels and annotations below it into expanded texts, as Kubernetes needs
them. A drill loses those that would publish it under production's host names.
*/}}
{{- define "skep.deriveMetadata" -}}
{{- $root := first . -}}
{{- range $name, $map := last . -}}
  {{- if not (kindIs "map" $map) -}}
  {{- else if regexMatch "([lL]abels|[aA]nnotations|nodeSelector)$" $name -}}
    {{- range $key, $value := $map -}}
      {{- if or (kindIs "invalid" $value) (and $root.Values.drill (hasPrefix "external-dns." $key)) -}}
        {{- $_ := unset $map $key -}}
      {{- else if or (kindIs "map" $value) (kindIs "slice" $value) -}}
        {{- include "skep.refuse" (list $root (printf "%s in %s: expected a text; put it in quotes" $key $name)) -}}
      {{- else -}}
        {{- $text := include "skep.text" (list $root (printf "%s in %s" $key $name) $value) -}}
        {{- $_ := set $map $key (include "skep.expand" (list $root $text) | fromJson).value -}}
      {{- end -}}
    {{- end -}}
  {{- else -}}
    {{- include "skep.deriveMetadata" (list $root $map) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
(root, role): expands templates as Camunda's chart does, and collects the role's files, and in `own`
the settings that its files, envFrom and env make.
*/}}
{{- define "skep.deriveRole" -}}
{{- $root := first . }}{{ $role := last . }}{{ $s := $root.skep -}}
{{- $env := list -}}
{{- range $role.env -}}
  {{- $one := deepCopy . -}}
  {{- if hasKey . "value" -}}
    {{- $_ := set $one "value" (include "skep.text" (list $root (printf "%s.env %s" $role.section .name) .value)) -}}
  {{- end -}}
  {{- $env = append $env $one -}}
{{- end -}}
{{- $_ := set $role "env" $env -}}
{{- range $key := list "env" "initContainers" -}}
  {{- $_ := set $role $key (include "skep.expand" (list $root (get $role $key)) | fromJson).value -}}
{{- end -}}

{{- $files := dict }}{{ $imports := list -}}
{{- with $role.configuration }}{{ $_ := set $files "application.yaml" . }}{{ end -}}
{{- if kindIs "map" $role.extraConfiguration -}}
  {{- $files = merge $files $role.extraConfiguration -}}
{{- else -}}
  {{- range $role.extraConfiguration -}}
    {{- $_ := set $files .file .content -}}
    {{- if ne (toString .springImport) "false" }}{{ $imports = append $imports (printf "file:/usr/local/skep/config/%s" .file) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- $own := dict -}}
{{- range $file, $text := $files -}}
  {{- if regexMatch "\\.ya?ml$" $file -}}
    {{- range regexSplit "(?m)^---\\s*$" $text -1 -}}
      {{- include "skep.flatten" (list $root $own (printf "%s of %s" $file $role.section) "" (fromYaml .)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $source := $role.envFrom -}}
  {{- range $field, $kind := dict "configMapRef" "ConfigMap" "secretRef" "Secret" -}}
    {{- with $name := dig $field "name" "" $source -}}
      {{- range $key, $value := (lookup "v1" $kind $root.Release.Namespace $name).data -}}
        {{- $text := ternary (b64dec $value) $value (eq $kind "Secret") | trim -}}
        {{- include "skep.flatten" (list $root $own (printf "the %s %s" $kind $name) (print ($source.prefix | default "") $key) $text) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $role.env -}}
  {{- include "skep.flatten" (list $root $own (printf "%s.env" $role.section) .name (ternary .value "(a reference)" (hasKey . "value"))) -}}
{{- end -}}
{{- include "skep.merge" (list $role (dict "files" $files "imports" $imports "own" $own)) -}}
{{- end -}}

{{/*
(root, value): expands Helm's templates in all texts, and gives JSON with the key `value`. Other
tools, such as Vault, have the same syntax. A text is Helm's if it uses Helm's objects or functions,
or begins with a literal, as an escaped template does.
*/}}
{{- define "skep.expand" -}}
{{- $root := first . }}{{ $value := last . }}{{ $result := $value -}}
{{- if contains "{{" (toJson $value) -}}
  {{- if kindIs "map" $value -}}
    {{- $result = dict -}}
    {{- range $key, $inner := $value }}{{ $_ := set $result $key (include "skep.expand" (list $root $inner) | fromJson).value }}{{ end -}}
  {{- else if kindIs "slice" $value -}}
    {{- $result = list -}}
    {{- range $value }}{{ $result = append $result (include "skep.expand" (list $root .) | fromJson).value }}{{ end -}}
  {{- else if or
    (regexMatch `\{\{([^}]*[^\w}])?(\.(Release|Values|Chart|Capabilities|Template|Files)|include|rand[A-Z]\w+|uuidv4)\b` $value)
    (regexMatch "^\\{\\{-?\\s*((printf?\\s+)?[\"`]|now\\b)" (regexFind `\{\{.*` $value)) -}}
    {{- $result = tpl $value $root -}}
  {{- end -}}
{{- end -}}
{{- dict "value" $result | toJson -}}
{{- end -}}

{{/* The same text for a key and for all spellings of its variable. */}}
{{- define "skep.squash" -}}
{{- regexReplaceAll "[^a-z0-9]" (lower .) "" -}}
{{- end -}}

{{/* (root, result, source, key, value): adds the leaves of a configuration by their squashed keys. */}}
{{- define "skep.flatten" -}}
{{- $root := first . }}{{ $result := index . 1 }}{{ $source := index . 2 }}{{ $key := index . 3 }}{{ $value := last . -}}
{{- if kindIs "map" $value -}}
  {{- range $child, $inner := $value -}}
    {{- include "skep.flatten" (list $root $result $source (printf "%s.%s" $key $child | trimPrefix ".") $inner) -}}
  {{- end -}}
{{- else if not (kindIs "invalid" $value) -}}
  {{- $text := ternary (join "," $value) (toString $value) (kindIs "slice" $value) -}}
  {{- $_ := set $result (include "skep.squash" $key) (dict "where" (printf "%s in %s" $key $source) "value" $text) -}}
{{- end -}}
{{- end -}}
