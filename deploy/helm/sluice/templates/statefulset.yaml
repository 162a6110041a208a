{{- $name := include "sluice.name" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  serviceName: {{ $name }}-gossip
  podManagementPolicy: Parallel # the first pods need each other to grant quotas
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {{- merge (include "sluice.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not .Values.existingConfigMap }}
        sluice/at-start: {{ include "sluice.atStart" . | quote }} # settings that need a restart
        {{- end }}
    spec:
      # More than drain_delay and drain_timeout together.
      terminationGracePeriodSeconds: {{ add .Values.drain.delaySeconds .Values.drain.timeoutSeconds 10 }}
      serviceAccountName: {{ include "sluice.serviceAccount" . }}
      automountServiceAccountToken: {{ (.Values.gatewayAPI).enabled | default false }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- $spread := list }}
      {{- range .Values.topologySpreadConstraints }}
      {{- $spread = append $spread (merge (deepCopy .) (dict "labelSelector" (dict "matchLabels" (dict "app" $name)))) }}
      {{- end }}
      topologySpreadConstraints: {{- toYaml $spread | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with index $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        - name: sluice
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: SLUICE_ADMIN_TOKEN, valueFrom: {secretKeyRef: {name: {{ include "sluice.secret" . }}, key: token}}}
            - {name: SLUICE_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: {{ include "sluice.secret" . }}, key: gossip}}}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            {{- range $port, $at := .Values.ports }}
            - {name: {{ $port }}, containerPort: {{ $at.containerPort }}}
            {{- end }}
            - {name: admin, containerPort: 9090}
          {{- with .Values.startupProbe }}
          startupProbe: {{- toYaml . | nindent 12 }}
          {{- end }}
          readinessProbe: {{- toYaml .Values.readinessProbe | nindent 12 }}
          livenessProbe: {{- toYaml .Values.livenessProbe | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            # The whole folder: with subPath, changes would not arrive.
            - {name: config, mountPath: /etc/sluice, readOnly: true}
            - {name: data, mountPath: /data}
            {{- if include "sluice.adminTLS" . }}
            - {name: admin-tls, mountPath: /etc/admin-tls, readOnly: true}
            {{- end }}
            {{- range $i, $secret := .Values.tlsSecrets }}
            - {name: tls-{{ $i }}, mountPath: /etc/tls/{{ $secret }}, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ .Values.existingConfigMap | default $name }}}}
        {{- if include "sluice.adminTLS" . }}
        - name: admin-tls
          secret:
            secretName: {{ include "sluice.secret" . }}
            items: [{key: admin.crt, path: admin.crt}, {key: admin.key, path: admin.key}]
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- range $i, $secret := .Values.tlsSecrets }}
        - {name: tls-{{ $i }}, secret: {secretName: {{ $secret }}}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  # Bans and the addresses of the other nodes.
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
