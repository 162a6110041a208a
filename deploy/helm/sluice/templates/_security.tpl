{{/*
Not empty for a release that gets the closed defaults: TLS for the admin API, and no trust in other pods. A release
that was installed without them must go on working, and its Secret has no mark. With existingSecret nobody can tell,
because tools that only render the chart take every upgrade for an installation.
*/}}
{{- define "sluice.closedDefaults" -}}
{{- if not .Values.existingSecret }}
  {{- $old := lookup "v1" "Secret" .Release.Namespace (include "sluice.name" .) }}
  {{- if or (not $old) (dig "metadata" "annotations" "sluice/defaults" "" $old) }}yes{{ end }}
{{- end }}
{{- end }}

{{- define "sluice.adminTLS" -}}
{{- if kindIs "bool" .Values.adminTLS }}{{ if .Values.adminTLS }}yes{{ end }}
{{- else }}{{ include "sluice.closedDefaults" . }}{{ end }}
{{- end }}

{{/* Not empty when all private networks may set a client's address, because nobody has said where the proxies are. */}}
{{- define "sluice.trustsPrivate" -}}
{{- if and (not (kindIs "slice" .Values.trustedProxies)) (include "sluice.internal" .) }}
  {{- if or .Values.ingress.enabled (not (include "sluice.closedDefaults" .)) }}yes{{ end }}
{{- end }}
{{- end }}

{{/*
The variables whose defaults in .text would apply, because .env gives them no value. sluice init writes those of
development there, so the pods would accept development's tokens. .urls has the variables of further services.
*/}}
{{- define "sluice.defaulted" -}}
{{- $names := list }}
{{- range $name := concat (list "ISSUER" "AUDIENCE" "SERVICE_URL") (.urls | default list) | uniq }}
  {{- if regexMatch (printf "(?m)^[^#\n]*[$][{](env:)?%s:-" $name) $.text }}{{ $names = append $names $name }}{{ end }}
{{- end }}
{{- range .env }}
  {{- if or .valueFrom (and .value (not (contains "YOUR-" (toString .value)))) }}{{ $names = without $names .name }}{{ end }}
{{- end }}
{{- join ", " $names }}
{{- end }}

{{/* Fails if the pods would use the defaults in the files of sluice init. */}}
{{- define "sluice.checkAPI" -}}
{{- range $file, $text := include "sluice.apis" . | fromJson }}
  {{- $urls := list }}
  {{- if ne $file "api.yaml" }}
    {{- range regexFindAll "\\w+_URL:-[^}]" $text -1 }}{{ $urls = append $urls (splitList ":" . | first) }}{{ end }}
  {{- end }}
  {{- with include "sluice.defaulted" (dict "text" $text "env" $.Values.extraEnv "urls" $urls) }}
    {{- fail (printf "Set %s in extraEnv, or the pods would use the values of development from %s." . $file) }}
  {{- end }}
{{- end }}
{{- end }}
