# The image that docker build (deploy/container/Dockerfile) or make dist makes. An empty tag means appVersion.
image:
  repository: sluice
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

replicas: 3

# The content of sluice.yaml, as a mapping or as text (--set-file config=sluice.yaml). Without listeners, there is one
# on port 8080. One on 127.0.0.1, such as sluice init writes, is opened to the network. The chart sets the addresses of
# admin and cluster, and the name, folder and drain times of node. --set-file replaces a mapping in your values.
config:
#  services:
#    items: {upstreams: ["http://items:8000"]}
#  routes:
#    - {path: /items/*, service: items, auth: none}

# The text of the api.yaml of sluice init (--set-file api=api.yaml), which config then includes. extraEnv must set its
# ISSUER, AUDIENCE and SERVICE_URL, because their defaults are those of development.
api: ""
# The files of further services, by name (--set-file apis.billing=api-billing.yaml). extraEnv must set the variable of
# each, such as BILLING_URL.
apis: {}

# Serve the Gateways of a class, with their HTTPRoutes and GRPCRoutes. Install the definitions of the Gateway API first.
# templates/gatewayapi.yaml lists the rights that the pods get.
gatewayAPI:
  enabled: false
  className: sluice # each release needs its own
  policyCRD: true # the definition of RoutePolicy; only one release can own it
  # Each Gateway gets a Service. With Local, clients keep their addresses.
  service:
    type: LoadBalancer
    externalTrafficPolicy: Local
    annotations: {}
    # loadBalancerClass: example.com/internal
    # loadBalancerSourceRanges: [192.0.2.0/24]
    # ipFamilyPolicy: PreferDualStack

# A ConfigMap with the key sluice.yaml, in place of config. The chart changes nothing in it: start with the one that it
# writes.
existingConfigMap: ""

# Before an upgrade changes anything, a Job runs sluice check with the new image and configuration, and so its tests.
check:
  enabled: false

# A Secret with the keys gossip (32 bytes in base64) and token (the operator's). Without it, the chart makes one and
# keeps its content. Tools that only render the chart, such as Argo CD, need one of your own.
existingSecret: ""

# Whether other pods must call the admin API with TLS. The certificate is admin.crt, with admin.key, in the Secret above.
# Absent: true for a new release without existingSecret.
# adminTLS: true

# Networks whose X-Forwarded-For the default listener trusts, such as that of an ingress controller's pods. Absent: none
# for a new release without existingSecret and ingress; else all private networks, if the service is a ClusterIP.
# trustedProxies: [10.244.0.0/16]

# More variables for ${NAME} in the configuration, such as the URL of PostgreSQL or the password of Redis.
extraEnv: [] # [{name: DATABASE_URL, valueFrom: {secretKeyRef: {name: postgres, key: url}}}]
envFrom: [] # [{secretRef: {name: sluice-env}}]

# Secrets of the type kubernetes.io/tls. The files of NAME are /etc/tls/NAME/tls.crt and tls.key.
tlsSecrets: []
extraVolumes: []
extraVolumeMounts: []

# Ports of the service, and those of config.listeners to which they lead.
ports:
  http: {port: 80, containerPort: 8080}
#  https: {port: 443, containerPort: 8443}

# All other keys of a Service's spec are allowed, too, such as loadBalancerClass. Clients keep their addresses, because
# externalTrafficPolicy is Local unless you set it.
service:
  type: ClusterIP
  annotations: {}
  labels: {}

# An Ingress that leads all paths of its hosts to the first port, for a cluster that has an ingress controller already.
# sluice needs none. Without hosts, it takes the requests of every host.
ingress:
  enabled: false
  className: ""
  annotations: {}
  hosts: [] # [api.example.com]
  tls: [] # [{hosts: [api.example.com], secretName: api}]

# A pod that stops accepts connections for delaySeconds, while Kubernetes and load balancers take it out. Requests then
# have timeoutSeconds to finish.
drain:
  delaySeconds: 5
  timeoutSeconds: 30

# sluice collects garbage early enough to stay below 80 % of the memory limit.
resources:
  requests: {cpu: 500m, memory: 128Mi}
  limits: {memory: 512Mi}

# A volume for each pod, with bans, certificates of ACME and the addresses of the other pods. Without volumes, they last as
# long as one of the pods. An empty storageClass means the default one. Kubernetes rejects changes of these values later.
# The security log and the payload log may each fill a quarter of it, up to 1 GiB, unless config sets their file or max_size.
persistence:
  enabled: true
  storageClass: ""
  size: 1Gi

# One slow response changes nothing. A pod that stops is taken out at once, whatever its probe returns. Its probe must go on
# passing: otherwise kube-proxy drops the connections that a load balancer still sends to its machine.
readinessProbe:
  httpGet: {path: "/readyz?exclude=draining", port: admin}
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 3
# A pod has ten minutes to read its data before /healthz responds. Loading the policies comes after that, and may take
# longer: the pod is alive meanwhile, but not ready.
startupProbe:
  httpGet: {path: /healthz, port: admin}
  periodSeconds: 1
  timeoutSeconds: 10
  failureThreshold: 600
livenessProbe:
  httpGet: {path: /healthz, port: admin}
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6

# The chart adds the labelSelector.
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

podAnnotations: {}
podLabels: {}

# Only with gatewayAPI do the pods get a token. Then the chart makes an account, unless you name one.
serviceAccount:
  create: false
  name: ""
  annotations: {}

# Both satisfy the Pod Security Standard "restricted".
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

autoscaling:
  enabled: false
  minReplicas: 3
  maxReplicas: 10
  targetCPUUtilizationPercentage: 70
  # Each pod hands its quotas over before the next one goes.
  behavior: {scaleDown: {policies: [{type: Pods, value: 1, periodSeconds: 60}]}}

# Who reaches the ports, in the words of a NetworkPolicy. Gossip is open only between the pods. An empty list admits
# everybody.
networkPolicy:
  enabled: false
  from: []
  adminFrom: [{namespaceSelector: {}}] # all pods of the Kubernetes cluster

# For the Prometheus Operator and the dashboards' sidecar of Grafana. Set the labels by which yours choose objects,
# such as {release: kube-prometheus-stack}.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}
dashboards:
  enabled: false
  labels: {grafana_dashboard: "1"}
  annotations: {}

# The name of all objects. The default is the release's name, with "-sluice" unless it has the word.
fullnameOverride: ""
