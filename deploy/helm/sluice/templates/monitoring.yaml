{{- $name := include "sluice.name" . }}
{{- $labels := include "sluice.labels" . | fromYaml }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge (deepCopy $labels) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name # the rules and the dashboards expect the job sluice
  selector:
    matchLabels: {app: {{ $name }}}
  endpoints:
    - port: admin
      interval: {{ .Values.serviceMonitor.interval }}
      honorLabels: true # the operator's label service would replace ours, by which rules and dashboards group
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance} # it stays when the pod's address changes
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- merge (deepCopy $labels) .Values.prometheusRule.labels | toYaml | nindent 4 }}
spec:
  {{- .Files.Get "files/rules.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.dashboards.enabled }}
{{- range $path, $content := .Files.Glob "files/grafana/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-{{ base $path | trimSuffix ".json" }}
  labels: {{- merge (deepCopy $labels) $.Values.dashboards.labels | toYaml | nindent 4 }}
  {{- with $.Values.dashboards.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  sluice-{{ base $path }}: |
    {{- $content | toString | nindent 4 }}
{{- end }}
{{- end }}
