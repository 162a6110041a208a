# Values that use every part of the chart, for make chart.
image: {repository: registry.example/sluice, tag: 1.5.0, pullPolicy: Always}
imagePullSecrets: [{name: registry}]
config:
  listeners:
    - {address: "127.0.0.1:8080", redirect: https}
    - address: ":8443"
      tls: {certificates: [{cert: /etc/tls/api.example.com/tls.crt, key: /etc/tls/api.example.com/tls.key}]}
  store: {url: "${DATABASE_URL}"}
  redis: {addresses: ["${REDIS_ADDRESS}"], password: "${REDIS_PASSWORD}"}
  waf: {mode: off}
  routes: [{path: /old, redirect: /new}]
  tests: [{request: GET /old, expect: 307}]
api: |
  services: {api: {upstreams: ["http://items:8000"]}}
apis:
  billing: |
    services: {billing: {upstreams: ["http://billing:8000"]}}
check: {enabled: true}
extraEnv: [{name: DATABASE_URL, valueFrom: {secretKeyRef: {name: postgres, key: url}}}]
envFrom: [{secretRef: {name: redis}}]
tlsSecrets: [api.example.com]
extraVolumes: [{name: pages, configMap: {name: pages}}]
extraVolumeMounts: [{name: pages, mountPath: /etc/pages}]
ports:
  http: {port: 80, containerPort: 8080}
  https: {port: 443, containerPort: 8443, nodePort: 30443}
service:
  type: LoadBalancer
  annotations: {example.com/kind: network}
  labels: {team: platform}
  loadBalancerClass: example.com/network
  loadBalancerSourceRanges: [198.51.100.0/24]
ingress:
  enabled: true
  className: example
  annotations: {cert-manager.io/cluster-issuer: letsencrypt}
  hosts: [api.example.com, "*.example.org"]
  tls: [{hosts: [api.example.com], secretName: api}]
gatewayAPI: {enabled: true, className: public, service: {annotations: {example.com/kind: network}}}
persistence: {storageClass: fast, size: 10Gi}
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: edge, operator: Exists, effect: NoSchedule}]
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: sluice}}}
priorityClassName: system-cluster-critical
podAnnotations: {example.com/owner: platform}
podLabels: {team: platform}
serviceAccount: {create: true, annotations: {example.com/role: gateway}}
autoscaling: {enabled: true}
networkPolicy: {enabled: true, from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress}}}]}
serviceMonitor: {enabled: true, labels: {release: prometheus}}
prometheusRule: {enabled: true, labels: {release: prometheus}}
dashboards: {enabled: true, annotations: {grafana_folder: sluice}}
