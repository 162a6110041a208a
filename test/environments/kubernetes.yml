channels: [conda-forge]
dependencies: [etcd, kubernetes, kubernetes-helm]
