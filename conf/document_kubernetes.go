package conf

// Kubernetes makes sluice a controller of the Gateway API.
type Kubernetes struct {
	// Labels of sluice's own pods, by which the Service of each Gateway selects them.
	Pods map[string]string `yaml:"pods" need:"true"`

	// The controllerName of the GatewayClasses that sluice serves. Each installation in a cluster needs its own.
	// Reason for the default: the name in the chart's GatewayClass.
	Controller string `yaml:"controller" default:"sluice.dev/gateway-controller"`

	// Namespace of sluice's pods, in which it keeps a Lease and a Service for each Gateway. Absent: the service
	// account's namespace.
	Namespace string `yaml:"namespace"`

	// URL of the API server. Absent: the API server of the pod's cluster.
	URL string `yaml:"url"`

	// File with the token for the API server; read again for each request. Absent: the service account's token.
	TokenFile string `yaml:"token_file" file:"true"`

	// PEM file with the CAs that verify the API server. Absent: the service account's CA.
	CA string `yaml:"ca" file:"start"`

	// IP address on which the ports of Gateways are opened. Absent: every address.
	Bind string `yaml:"bind"`

	// Memory limit for the routes, backends and CAs of one namespace, by sluice's estimate. Above it, the namespace's
	// newest routes are not accepted. The namespace's objects may take half as much.
	// Reason for the default: 5,000 routes with a Service each fit, in a pod with the chart's 512 MiB.
	NamespaceMemory Size `yaml:"namespace_memory" min:"1MiB" default:"64MiB"`

	// Namespaces whose routes have visitors: tenant, so that requests without a credential count for the tenant that
	// owns the domain. List only namespaces that you trust, because any namespace can write a route for any host.
	// Absent: none.
	ChargeDomains []string `yaml:"charge_domains"`

	// The Service that sluice makes for each Gateway.
	Service GatewayService `yaml:"service"`
}

// GatewayService says how Gateways are reached.
type GatewayService struct {
	// Type of the Service. The Gateway's address is that of the load balancer, or else the cluster IP.
	Type string `yaml:"type" enum:"LoadBalancer|NodePort|ClusterIP" default:"LoadBalancer"`

	// The externalTrafficPolicy. Local preserves client addresses, and sends connections only to machines that run a
	// sluice pod.
	// Reason for the default: it works with every load balancer.
	ExternalTrafficPolicy string `yaml:"external_traffic_policy" enum:"Cluster|Local" default:"Cluster"`

	// The loadBalancerClass: which of the cluster's load balancers serves the Gateways. Kubernetes does not let it
	// change in a Service that exists. Absent: the cluster's default.
	LoadBalancerClass string `yaml:"load_balancer_class"`

	// The loadBalancerSourceRanges: networks of the clients that the load balancer admits. Absent: all.
	LoadBalancerSourceRanges []Prefix `yaml:"load_balancer_source_ranges"`

	// The ipFamilyPolicy: whether a Gateway gets addresses of both IPv4 and IPv6. Absent: the cluster's first family.
	IPFamilyPolicy string `yaml:"ip_family_policy" enum:"SingleStack|PreferDualStack|RequireDualStack"`

	// Annotations of the Service, such as those for a cloud's load balancer. A Gateway cannot replace them.
	Annotations map[string]string `yaml:"annotations"`
}
