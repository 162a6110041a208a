# Three gateways that share quotas and bans by gossip. docs/guides/kubernetes.md explains them, and the Helm chart from which
# make chart writes this file (chart 36ab03832327a21d; its values are in values.yaml).
#
#   kubectl create secret generic sluice --from-literal=gossip="$(openssl rand -base64 32)" --from-literal=token="$(openssl rand -hex 24)"
#   kubectl apply -f sluice.yaml
#   kubectl set image statefulset/sluice sluice=REGISTRY/sluice:1.5.0     # an upgrade
#
# When you change replicas, change cluster.nodes, too.
---
# Source: sluice/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sluice
  labels:
    app: sluice
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # a pod that cannot start does not keep a machine from being drained
  selector:
    matchLabels: {app: sluice}

---
# Source: sluice/templates/config.yaml
# Changes reach the pods within about a minute, and apply without a restart.
# trusted_proxies are those that may set a client's address: the pods of the ingress controller. These are all private
# networks; use the pods' own network if you know it or it is a public one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: sluice
  labels:
    app: sluice
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
data:
  sluice.yaml: |
    admin:
      address: ${POD_IP}:9090
      token: ${SLUICE_ADMIN_TOKEN}
    cluster:
      bind: ${POD_IP}:7946
      join:
      - sluice-gossip:7946
      nodes: 3
      secret: ${SLUICE_GOSSIP_KEY}
    limits:
      anonymous:
        per: 1m
        requests: 600
    listeners:
    - address: :8080
      trusted_headers:
      - X-Forwarded-For
      - X-Forwarded-Proto
      trusted_proxies:
      - 10.0.0.0/8
      - 172.16.0.0/12
      - 192.168.0.0/16
      - 100.64.0.0/10
      - fc00::/7
    logs:
      payload:
        max_size: 256MiB
      security:
        max_size: 256MiB
    node:
      data_dir: /data
      drain_delay: 5s
      drain_timeout: 30s
    routes:
    - auth: none
      path: /*
      service: items
    services:
      items:
        upstreams:
        - http://items:8000

---
# Source: sluice/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: sluice
  labels:
    app: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/name: sluice
spec:
  type: ClusterIP
  selector: {app: sluice}
  ports:
    - name: http
      port: 80
      targetPort: http
---
# Source: sluice/templates/services.yaml
# The pods find each other through this service, ready or not. Prometheus finds them, too.
apiVersion: v1
kind: Service
metadata:
  name: sluice-gossip
  labels:
    app: sluice
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sluice}
  ports:
    - {name: gossip, port: 7946}
    - {name: admin, port: 9090}

---
# Source: sluice/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sluice
  labels:
    app: sluice
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
spec:
  replicas: 3
  serviceName: sluice-gossip
  podManagementPolicy: Parallel # the first pods need each other to grant quotas
  selector:
    matchLabels: {app: sluice}
  template:
    metadata:
      labels:
        app: sluice
        app.kubernetes.io/instance: sluice
        app.kubernetes.io/name: sluice
      annotations:
        sluice/at-start: "7861a65dafd3142b" # settings that need a restart
    spec:
      # More than drain_delay and drain_timeout together.
      terminationGracePeriodSeconds: 45
      serviceAccountName: default
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app: sluice
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app: sluice
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: sluice
          image: "sluice:latest"
          imagePullPolicy: IfNotPresent
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: SLUICE_ADMIN_TOKEN, valueFrom: {secretKeyRef: {name: sluice, key: token}}}
            - {name: SLUICE_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: sluice, key: gossip}}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 9090}
          startupProbe:
            failureThreshold: 600
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 1
            timeoutSeconds: 10
          readinessProbe:
            failureThreshold: 3
            httpGet:
              path: /readyz?exclude=draining
              port: admin
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 10
            timeoutSeconds: 10
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 500m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            # The whole folder: with subPath, changes would not arrive.
            - {name: config, mountPath: /etc/sluice, readOnly: true}
            - {name: data, mountPath: /data}
      volumes:
        - {name: config, configMap: {name: sluice}}
  # Bans and the addresses of the other nodes.
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
