# Three gateways that share quotas and bans by gossip. A rolling update replaces one after the other
# without a failed request: a pod that is stopping still accepts connections for node.drain_delay, while
# Kubernetes removes it from the service, and then finishes its requests.
#
#   kubectl create secret generic sluice --from-literal=gossip="$(openssl rand -base64 32)" --from-literal=token="$(openssl rand -hex 24)"
#   kubectl apply -f sluice.yaml
#   kubectl set image statefulset/sluice sluice=REGISTRY/sluice:1.5.0     # an upgrade
apiVersion: v1
kind: ConfigMap
metadata: {name: sluice}
data:
  sluice.yaml: |
    node: {data_dir: /data, drain_delay: 5s, drain_timeout: 30s}
    listeners:
      - address: ":8080"
        # Proxies that may set a client's address: the pods of the ingress controller. These are all private
        # networks; use the pods' own network if you know it or it is a public one.
        trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
        trusted_headers: [X-Forwarded-For, X-Forwarded-Proto]
    admin: {address: "${POD_IP}:9090", token: "${SLUICE_ADMIN_TOKEN}"}
    # The same number as replicas.
    cluster: {bind: "${POD_IP}:7946", join: ["sluice-gossip:7946"], secret: "${SLUICE_GOSSIP_KEY}", nodes: 3}
    services: {items: {upstreams: ["http://items:8000"]}}
    routes: [{path: /*, service: items, auth: none}]
    limits: {anonymous: {requests: 600, per: 1m}}     # each client address
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sluice, labels: {app: sluice}}
spec:
  replicas: 3
  serviceName: sluice-gossip
  podManagementPolicy: Parallel             # the first pods need each other to grant quotas
  selector: {matchLabels: {app: sluice}}
  template:
    metadata: {labels: {app: sluice}}
    spec:
      terminationGracePeriodSeconds: 45     # more than drain_delay and drain_timeout together
      securityContext:
        {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: sluice}}}
      containers:
        - name: sluice
          image: sluice:latest              # built from deploy/container/Dockerfile
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: SLUICE_ADMIN_TOKEN, valueFrom: {secretKeyRef: {name: sluice, key: token}}}
            - {name: SLUICE_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: sluice, key: gossip}}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 9090}
          # One slow response changes nothing. A pod that stops is removed at once, whatever its probe
          # returns.
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 3}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
          resources: {requests: {cpu: 500m, memory: 128Mi}, limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            # The whole folder: with subPath, changes would not arrive.
            - {name: config, mountPath: /etc/sluice, readOnly: true}
            - {name: data, mountPath: /data}
      volumes:
        - {name: config, configMap: {name: sluice}}
  # Bans and the addresses of the other nodes. Without a StorageClass, use a volume {name: data, emptyDir:
  # {}} above; then bans last as long as one of the pods.
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: sluice}
spec:
  selector: {app: sluice}
  ports: [{name: http, port: 80, targetPort: http}]
---
# The gateways find each other through this service, ready or not.
apiVersion: v1
kind: Service
metadata: {name: sluice-gossip}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sluice}
  ports: [{name: gossip, port: 7946}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: sluice}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: sluice}}
