{{/* Pods get labels that are longer than the StatefulSet's name. */}}
{{- define "sluice.name" -}}
{{- $name := ternary .Release.Name (printf "%s-sluice" .Release.Name) (contains "sluice" .Release.Name) }}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "sluice.labels" -}}
app: {{ include "sluice.name" . }}
app.kubernetes.io/name: sluice
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "sluice.secret" -}}
{{ .Values.existingSecret | default (include "sluice.name" .) }}
{{- end }}

{{/* The rights of the Gateway API never go to the account "default", which other pods have, too. */}}
{{- define "sluice.makesAccount" -}}
{{ if or .Values.serviceAccount.create (and (.Values.gatewayAPI).enabled (not .Values.serviceAccount.name)) }}yes{{ end }}
{{- end }}

{{- define "sluice.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary "default" (include "sluice.name" .) (empty (include "sluice.makesAccount" .))) }}
{{- end }}

{{/* Each class has a controller of its own, so that two releases do not serve the same Gateways. */}}
{{- define "sluice.controller" -}}
sluice.dev/{{ ternary "gateway-controller" .Values.gatewayAPI.className (eq .Values.gatewayAPI.className "sluice") }}
{{- end }}

{{/* Not empty when only an ingress and other pods can connect. Gateways take their settings from the first listener. */}}
{{- define "sluice.internal" -}}
{{- $gateways := and (.Values.gatewayAPI).enabled (ne .Values.gatewayAPI.service.type "ClusterIP") }}
{{- if and (eq .Values.service.type "ClusterIP") (not $gateways) }}yes{{ end }}
{{- end }}

{{/* The files that the configuration includes, as a JSON object of their texts by name. */}}
{{- define "sluice.apis" -}}
{{- $files := dict }}
{{- with .Values.api }}{{ $_ := set $files "api.yaml" . }}{{ end }}
{{- range $name, $text := .Values.apis }}{{ $_ := set $files (printf "api-%s.yaml" $name) $text }}{{ end }}
{{- toJson $files }}
{{- end }}

{{/* The configuration that was given, with what only the chart knows. */}}
{{- define "sluice.config" -}}
{{- $given := .Values.config | default dict | deepCopy }}
{{- if kindIs "string" $given }}
  {{- $given = fromYaml $given }}
  {{- with $given.Error }}{{ fail (printf "config is not YAML; sluice check FILE shows where: %s" .) }}{{ end }}
{{- end }}
{{- include "sluice.checkAPI" . }}
{{- range $file, $text := include "sluice.apis" . | fromJson }}
  {{- $includes := ternary $given.include (compact (list $given.include)) (kindIs "slice" $given.include) }}
  {{- $_ := set $given "include" (append $includes $file | uniq) }}
{{- end }}
{{- $_ := unset ($given.node | default dict) "name" }}{{/* each pod has its own */}}
{{- $listener := dict "address" ":8080" }}
{{- $private := list "10.0.0.0/8" "172.16.0.0/12" "192.168.0.0/16" "100.64.0.0/10" "fc00::/7" }}
{{- with ternary .Values.trustedProxies $private (empty (include "sluice.trustsPrivate" .)) }}
  {{- $_ := set $listener "trusted_proxies" . }}
  {{- $_ := set $listener "trusted_headers" (list "X-Forwarded-For" "X-Forwarded-Proto") }}
{{- end }}
{{- range $given.listeners }}
  {{- /* Nobody reaches a pod's loopback interface, on which sluice init lets the gateway listen. */}}
  {{- if and (kindIs "map" .) (regexMatch "^(127[.]|localhost:|\\[::1\\]:)" (toString .address)) }}
    {{- $_ := merge (set . "address" (regexReplaceAll "^.*:" .address ":")) $listener }}
  {{- end }}
{{- end }}
{{- $defaults := dict "listeners" (list $listener) "admin" (dict "token" "${SLUICE_ADMIN_TOKEN}") }}
{{- if include "sluice.adminTLS" . }}
  {{- $_ := set $defaults.admin "tls" (dict "cert" "/etc/admin-tls/admin.crt" "key" "/etc/admin-tls/admin.key") }}
{{- end }}
{{- /* By default, each of these logs may grow to 1 GiB. helm upgrade cannot resize a volume that they have filled. */}}
{{- $size := toString .Values.persistence.size }}
{{- $unitMiB := get (dict "Mi" 1 "M" 0.95 "Gi" 1024 "G" 953) (regexFind "[A-Za-z]*$" $size) | default 0 }}
{{- $quarterMiB := divf (mulf (regexFind "^[0-9.]*" $size) $unitMiB) 4 | int }}
{{- if and .Values.persistence.enabled (gt $quarterMiB 0) (lt $quarterMiB 1024) }}
  {{- range $log := list "security" "payload" }}
    {{- if not (get (get ($given.logs | default dict) $log | default dict) "file") }}
      {{- $_ := merge $defaults (dict "logs" (dict $log (dict "max_size" (printf "%dMiB" $quarterMiB)))) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* sluice init puts the access log beside the configuration, where a pod cannot write. */}}
{{- if and .Values.api (eq (toString (($given.logs).access).file) "data/access.log") }}
  {{- $_ := set $given.logs.access "file" "/data/access.log" }}
  {{- $_ := merge $given.logs.access (dict "max_size" (printf "%dMiB" (min 1024 ($quarterMiB | default 1024)))) }}
{{- end }}
{{- $own := dict "admin" (dict "address" "${POD_IP}:9090") "node" (dict
  "data_dir" "/data"
  "drain_delay" (printf "%ds" (int .Values.drain.delaySeconds))
  "drain_timeout" (printf "%ds" (int .Values.drain.timeoutSeconds))) }}
{{- $nodes := ternary .Values.autoscaling.minReplicas .Values.replicas .Values.autoscaling.enabled | int }}
{{- if or (gt $nodes 1) .Values.autoscaling.enabled $given.cluster }}
  {{- $_ := set $own "cluster" (dict
    "bind" "${POD_IP}:7946"
    "join" (list (printf "%s-gossip:7946" (include "sluice.name" .)))
    "secret" "${SLUICE_GOSSIP_KEY}"
    "nodes" $nodes) }}
{{- end }}
{{- if (.Values.gatewayAPI).enabled }}
  {{- $service := pick .Values.gatewayAPI.service "type" "annotations" }}
  {{- if ne $service.type "ClusterIP" }}
    {{- $_ := set $service "external_traffic_policy" .Values.gatewayAPI.service.externalTrafficPolicy }}
  {{- end }}
  {{- range $key, $value := pick .Values.gatewayAPI.service "loadBalancerClass" "loadBalancerSourceRanges" "ipFamilyPolicy" }}
    {{- $_ := set $service (snakecase $key) $value }}
  {{- end }}
  {{- $_ := set $own "kubernetes" (dict
    "controller" (include "sluice.controller" .)
    "pods" (dict "app" (include "sluice.name" .))
    "service" $service) }}
{{- end }}
{{- toYaml (mergeOverwrite $defaults $given $own) }}
{{- end }}

{{/* The data of the ConfigMap. */}}
{{- define "sluice.files" -}}
sluice.yaml: |
  {{- include "sluice.config" . | nindent 2 }}
{{- range $file, $text := include "sluice.apis" . | fromJson }}
{{ $file }}: {{ toJson $text }}
{{- end }}
{{- end }}

{{/* A hash of the settings that apply only when a pod starts. */}}
{{- define "sluice.atStart" -}}
{{- $config := include "sluice.config" . | fromYaml }}
{{- range include "sluice.apis" . | fromJson }}{{ $_ := merge $config (fromYaml .) }}{{ end }}
{{- $parts := list
  (pick $config "admin" "kubernetes" "redis" "store" "traces")
  (omit ($config.cluster | default dict) "nodes")
  (omit ($config.logs | default dict) "level")
  (pick ($config.limits | default dict) "durable" "key" "partition") }}
{{- toJson $parts | sha256sum | trunc 16 }}
{{- end }}
