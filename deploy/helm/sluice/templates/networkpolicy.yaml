{{- if .Values.networkPolicy.enabled }}
{{- $name := include "sluice.name" . }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {app: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range $port, $_ := .Values.ports }}
        - {port: {{ $port }}}
        {{- end }}
        {{- if (.Values.gatewayAPI).enabled }}
        - {port: 10000, endPort: 29999} # where the Services of Gateways lead
        {{- end }}
      {{- with .Values.networkPolicy.from }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - {port: 7946, protocol: TCP}
        - {port: 7946, protocol: UDP}
      from:
        - podSelector: {matchLabels: {app: {{ $name }}}}
    # The probes of Kubernetes are always admitted.
    - ports:
        - {port: admin}
      {{- with .Values.networkPolicy.adminFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
