//go:generate go test -run Reference|Generated -update .

package conf

// Document is one configuration as pure data. [Load] decodes it, fills in the defaults and checks it; other
// packages compile it into a snapshot.
//
// The strict decoder, the JSON Schema and the manual's tables of settings follow from the types in the files
// document*.go. The comment above a field is the description that users read. A last sentence that begins "Absent:" or
// "Default:" fills the table's column of defaults. If the tag has a default, the comment ends with a line that begins
// "Reason for the default:". The tags are:
//
//	yaml      the key
//	default   written as in a file; the description gets it, unless it has its own "Default:" or "Absent:"
//	need      "true": the key is required, unless the key in the tag or is given
//	enum      the allowed words, with | between them; one that ends in :NAME stands for any name
//	min, max  the bounds of a number, a duration or a size
//	empty     a list without items is an error, with this hint
//	short     "true": a plain text in place of the mapping stands for this key
//	lines     "true": the text may have several lines
//	file      "true": the value names files, which a reload reads again; "start": only a new process reads them
//	optout    the value that means the same as no value, and says that this is meant; see opt_out.go
//	retired   "true": the setting has no effect. Files may have it, but the manual, hints and editors do not offer it
type Document struct {
	// The node's name, data directory, memory and shutdown.
	Node Node `yaml:"node"`

	// The addresses that accept client traffic. Absent: one plain listener on :8080.
	Listeners []Listener `yaml:"listeners" empty:"add one, such as {address: \":8080\"}" default:"[{address: \":8080\"}]"`

	// The private listener for the admin API, the admin UI, metrics and health checks.
	Admin Admin `yaml:"admin"`

	// The database of tenants, keys and policies. Absent: SQLite in node.data_dir; with a cluster, none.
	Store *Store `yaml:"store"`

	// An optional Redis, which stores the quotas of a cluster.
	Redis *Redis `yaml:"redis"`

	// Membership and gossip between nodes, which share quotas and bans.
	Cluster *Cluster `yaml:"cluster"`

	// Authentication: token issuers, browser login, API keys and the tenant header.
	Auth Auth `yaml:"auth"`

	// PEM files with your own CAs, read at the start. Outgoing connections trust them in addition to the system's CAs,
	// unless they have their own ca setting. This covers issuers, ACME CAs, services, webhooks, mail servers, log
	// receivers, Redis and the database. Absent: only the system's CAs.
	TrustedCA OneOrMore `yaml:"trusted_ca" file:"start"`

	// Quotas, or lists of limits, by tier name. Absent: standard, premium and enterprise at 1,000, 5,000 and 10,000
	// requests an hour.
	// Reason for the default: three common sizes; your own tiers replace them all.
	Tiers map[string]Tier `yaml:"tiers" default:"{standard: {requests: 1000}, premium: {requests: 5000}, enterprise: {requests: 10000}}"`

	// The default tier, rate limits for anonymous callers and addresses, and the behaviour in a fault.
	Limits Limits `yaml:"limits"`

	// Upstream services by name.
	Services map[string]Service `yaml:"services"`

	// External authorization services by name, such as OPA or a forward auth server.
	Authorizers map[string]Authorizer `yaml:"authorizers"`

	// The routes, which send requests to services. The most specific route applies; the order in the file does not
	// matter.
	Routes []Route `yaml:"routes"`

	// An API and a page where tenants see their own limits, usage and requests, and manage their keys. Absent: none.
	SelfService *SelfService `yaml:"self_service"`

	// Limits on the content type, size and encoding of requests, for routes without their own accept. Absent: any valid
	// HTTP.
	Accept *Accept `yaml:"accept"`

	// CORS rules for routes without their own cors. Absent: the services' CORS headers pass unchanged.
	CORS *CORS `yaml:"cors"`

	// Response compression for routes without their own compress: on, off, or a mapping. Absent: off.
	Compress *Compress `yaml:"compress"`

	// Security headers on responses.
	Headers Headers `yaml:"headers"`

	// HTML files for sluice's own errors, by status or class: {404: missing.html, 5xx: trouble.html}. Only page loads
	// in a browser get them; other clients get JSON. Absent: a built-in page.
	ErrorPage map[string]string `yaml:"error_pages" file:"true"`

	// The JSON of sluice's own errors on the traffic listeners, with the fields of the problem document as
	// placeholders: {status: "{status}", message: "{detail}"}. Absent: problem+json.
	ErrorBody ErrorBody `yaml:"error_body"`

	// The web application firewall, bans and address lists.
	WAF WAF `yaml:"waf"`

	// The operational, access, security and payload logs.
	Logs Logs `yaml:"logs"`

	// Export of traces to an OpenTelemetry collector.
	Traces *Traces `yaml:"traces"`

	// Alert rules and their receivers.
	Alerts Alerts `yaml:"alerts"`

	// Usage by tenant, key, route and endpoint for invoices, and its export to billing: on, off, or a mapping.
	Usage Usage `yaml:"usage"`

	// A webhook that is called when a tenant nears a limit, or an API key is about to expire. Absent: none.
	Notices *Notices `yaml:"notices"`

	// More configuration files: a file, a folder, a pattern such as conf.d/*.yaml, or a list of them.
	Include OneOrMore `yaml:"include"` // nil after loading

	// Serve the Gateways and routes of a Kubernetes cluster, in addition to those of this file. Absent: none.
	Kubernetes *Kubernetes `yaml:"kubernetes"`

	// Requests, and what must happen to them. A file that fails one is rejected by check, a reload and an upgrade.
	Tests []Test `yaml:"tests"`

	file string
	hash string
	provenance
}

// Node has the name of the process, its data directory and how it stops.
type Node struct {
	// Name in logs, metrics and the cluster. Default: the host name.
	Name string `yaml:"name"`

	// Directory for data that must survive a restart.
	DataDir string `yaml:"data_dir" default:"./data"`

	// How long a stopping process still accepts connections while /readyz returns 503. This gives load balancers time
	// to remove the node, so set it to the time that yours needs. Upgrades do not use it.
	// Reason for the default: without a load balancer in front, a node can stop at once.
	DrainDelay Duration `yaml:"drain_delay" default:"0s"`

	// How long requests in flight, WebSockets and event streams may continue after a stop or an upgrade. Longer ones
	// are cut off. Unless you write this setting, an upgrade gives requests and downloads up to an hour.
	// Reason for the default: service managers wait at least this long.
	DrainTimeout Duration `yaml:"drain_timeout" default:"30s"`

	// How long a new process may take to become ready before the upgrade is abandoned. The old process serves
	// meanwhile.
	// Reason for the default: a healthy start takes a fraction of this, even with a million tenants.
	UpgradeTimeout Duration `yaml:"upgrade_timeout" default:"2m"`

	// Total memory for requests: bodies that are inspected, validated, metered or transformed, copies for retries and
	// mirrors, compressors, and HTTP/2 windows. sluice uses less if the memory limit leaves less. When it runs low, sluice
	// first skips optional copies, then ends the slowest uploads, and then rejects requests with 503. Absent: 1GiB.
	RequestMemory Size `yaml:"request_memory" min:"8MiB"`
}

// Store is the SQL database.
type Store struct {
	// sqlite://FILE or postgres://… The nodes of a cluster need PostgreSQL, or can share one file when they are on one
	// machine.
	URL Secret `yaml:"url" need:"true"`
}

// Cluster is the gossip between nodes.
type Cluster struct {
	// host:port for gossip, TCP and UDP.
	Bind string `yaml:"bind" default:"0.0.0.0:7946"`

	// IP address, with or without a port, at which other nodes reach this one. Absent: the bound address, or the
	// address of the default route.
	Advertise string `yaml:"advertise"`

	// Addresses or DNS names of other nodes.
	Join []string `yaml:"join"`

	// Key that encrypts and authenticates gossip: 16, 24 or 32 bytes, base64.
	Secret Secret `yaml:"secret" need:"true"`

	// Up to two more keys that are accepted from other nodes during a key rotation.
	AcceptSecrets []Secret `yaml:"accept_secrets"`

	// Name of the cluster; nodes with another label are rejected.
	// Reason for the default: it keeps out other programs on the network that use the same gossip library.
	Label string `yaml:"label" default:"sluice"`

	// Expected number of nodes. A starting node does not become the owner of quotas until it sees more than half of
	// them. Set it if nodes may start while they cannot reach each other. Absent: the number of nodes that it sees.
	Nodes int `yaml:"nodes" min:"1"`
}

// OneOrMore is a list of names that may be written as one name.
type OneOrMore []string
