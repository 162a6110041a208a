{{- if not .Values.existingSecret }}
{{- $name := include "sluice.name" . }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep # like the pods' volumes, which have a key derived from it
    {{- if include "sluice.closedDefaults" . }}
    sluice/defaults: closed
    {{- end }}
data:
  gossip: {{ $old.gossip | default (randBytes 32 | b64enc) }}
  token: {{ $old.token | default (randAlphaNum 48 | b64enc) }}
  {{- if index $old "admin.crt" }}
  admin.crt: {{ index $old "admin.crt" }}
  admin.key: {{ index $old "admin.key" }}
  {{- else if include "sluice.adminTLS" . }}
  {{- $names := list "localhost" }}
  {{- range $end := list "" (print "." .Release.Namespace) (print "." .Release.Namespace ".svc") (print "." .Release.Namespace ".svc.cluster.local") }}
  {{- $names = concat $names (list (print $name "-gossip" $end) (print "*." $name "-gossip" $end)) }}
  {{- end }}
  {{- $made := genSelfSignedCert (print $name "-gossip") (list "127.0.0.1") $names 3650 }}
  admin.crt: {{ $made.Cert | b64enc }}
  admin.key: {{ $made.Key | b64enc }}
  {{- end }}
{{- end }}
