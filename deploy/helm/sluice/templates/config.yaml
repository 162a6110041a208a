{{- if not .Values.existingConfigMap }}
# Changes reach the pods within about a minute, and apply without a restart.
{{- if include "sluice.trustsPrivate" . }}
# trusted_proxies are those that may set a client's address: the pods of the ingress controller. These are all private
# networks; use the pods' own network if you know it or it is a public one.
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
data:
  {{- include "sluice.files" . | nindent 2 }}
{{- else if or .Values.api .Values.apis }}
{{- fail "api has no effect with existingConfigMap, nor has apis. Put their files into that ConfigMap." }}
{{- end }}
