//go:generate go test -run Reference|Generated -update .

package conf

// Document is one configuration as pure data. [Load] decodes it, fills in the defaults and checks it; other
// packages compile it into a snapshot.
//
// The tags define everything that is generated from these types: the strict decoder, the JSON Schema and
// docs/settings.md. `yaml` is the key, `doc` its description, `enum` the allowed words, and `need:"true"`
// marks a required key, unless the key in `or` is given.
// `soon` marks a setting that is accepted and checked but has no effect yet; the
// description says so, and check and serve warn when it is used. `min` and `max` bound a number, a duration or
// a size. `lines:"true"` lets a text have several lines. `file:"true"` marks names of files: see [fileFinder].
// `short:"true"` is the key that a plain text stands for, in place of a mapping. `default` is written as in a file, and
// `why` is its reason; the description ends with it, unless it has its own "Default:" or "Absent:". `empty` refuses a
// list without items, and is the hint.
type Document struct {
	Node      Node               `yaml:"node" doc:"This process: its name, its data, and how it stops."`
	Listeners []Listener         `yaml:"listeners" empty:"add one, such as {address: \":8080\"}" doc:"The addresses that accept client traffic. Absent: one plain listener on :8080." default:"[{address: \":8080\"}]" why:"a first try needs no privileged port and no certificate"`
	Admin     Admin              `yaml:"admin" doc:"The private listener: metrics, health checks and control."`
	Store     *Store             `yaml:"store" doc:"The database of tenants, keys and policies. Absent: SQLite in node.data_dir; with a cluster, none."`
	Redis     *Redis             `yaml:"redis" doc:"The authority that makes quotas exact across nodes."`
	Cluster   *Cluster           `yaml:"cluster" doc:"Membership and gossip between nodes, which share quotas and bans."`
	Auth      Auth               `yaml:"auth" doc:"Who may call: token issuers, API keys, the tenant header."`
	TrustedCA OneOrMore          `yaml:"trusted_ca" file:"true" doc:"Files with your own certificate authorities. All connections that sluice makes trust them beside those of the system, unless they have a ca of their own: to issuers, ACME authorities, services, webhooks, mail servers, receivers of logs, Redis and the database. Read at the start. Absent: only those of the system."`
	Tiers     map[string]Limit   `yaml:"tiers" doc:"Quotas by tier name. Absent: standard, premium and enterprise at 1,000, 5,000 and 10,000 requests an hour." default:"{standard: {requests: 1000}, premium: {requests: 5000}, enterprise: {requests: 10000}}" why:"three common sizes; your own tiers replace them all"`
	Limits    Limits             `yaml:"limits" doc:"Which limits apply to whom."`
	Services  map[string]Service `yaml:"services" doc:"Upstream services by name."`

	Authorizers map[string]Authorizer `yaml:"authorizers" doc:"Services that decide whether a request may pass, by name."`

	Routes    []Route           `yaml:"routes" doc:"Which requests go to which service. The most specific route applies; the order in the file does not matter."`
	Accept    *Accept           `yaml:"accept" doc:"What requests may look like, on routes without their own accept. Absent: anything that is HTTP."`
	CORS      *CORS             `yaml:"cors" doc:"Cross-origin rules for browsers, on routes without their own cors. Absent: the CORS headers of services are not changed."`
	Compress  *Compress         `yaml:"compress" doc:"Compression of responses, on routes without their own compress: on, off, or a mapping. Absent: responses are not changed."`
	Headers   Headers           `yaml:"headers" doc:"Security headers on responses."`
	ErrorPage map[string]string `yaml:"error_pages" file:"true" doc:"HTML files for sluice's own errors, by status or class: {404: missing.html, 5xx: trouble.html}. Browsers get them when a person opens a page; other clients get problem+json. Absent: a built-in page."`
	WAF       WAF               `yaml:"waf" doc:"The web application firewall and the address lists."`
	Logs      Logs              `yaml:"logs" doc:"Access and payload logs."`
	Traces    *Traces           `yaml:"traces" doc:"Where the spans of requests are exported to."`
	Alerts    Alerts            `yaml:"alerts" doc:"Conditions that raise an alert, and who is notified."`
	Usage     Usage             `yaml:"usage" doc:"Usage by tenant, key, route and endpoint for invoices, and its export to billing: on, off, or a mapping."`
	Include   OneOrMore         `yaml:"include" doc:"Further files with settings: a file, a folder, a pattern such as conf.d/*.yaml, or a list of them."` // nil after loading

	Kubernetes *Kubernetes `yaml:"kubernetes" doc:"Serve the Gateways and routes of a Kubernetes cluster, beside those of this file. Absent: no connection to Kubernetes."`

	file string
	hash string
	provenance
}

// Node has the name of the process, its data directory and how it stops.
type Node struct {
	Name           string   `yaml:"name" doc:"Name in logs, metrics and the cluster. Default: the host name."`
	DataDir        string   `yaml:"data_dir" doc:"Directory for data that must survive a restart." default:"./data" why:"next to the process, so that a first start needs no rights elsewhere"`
	DrainDelay     Duration `yaml:"drain_delay" doc:"How long a process that was told to stop still accepts connections while /readyz already answers 503, so that load balancers take it out before it refuses connections. Not used in upgrades." default:"0s" why:"without a load balancer in front, a node can stop at once; otherwise use the time that the balancer takes to notice"`
	DrainTimeout   Duration `yaml:"drain_timeout" doc:"How long requests in flight, WebSockets and event streams may continue after the process was told to stop or was replaced by an upgrade." default:"30s" why:"service managers wait at least this long; a transfer that takes longer is cut off"`
	UpgradeTimeout Duration `yaml:"upgrade_timeout" doc:"How long a new process may take to become ready before the upgrade is abandoned." default:"30s" why:"many times what a healthy start takes with certificates, key sets and caches; the old process serves meanwhile"`
}

// Listener is one address that accepts client traffic.
type Listener struct {
	Address        string              `yaml:"address" need:"true" doc:"host:port to listen on; an empty host means every address."`
	Redirect       string              `yaml:"redirect" enum:"https" doc:"Answer with a permanent redirect to HTTPS, unless one of trusted_proxies says that the request came by HTTPS."`
	TrustedProxies []Prefix            `yaml:"trusted_proxies" doc:"Networks whose forwarding headers (trusted_headers) and PROXY protocol headers are trusted. Default: none."`
	TrustedHeaders []string            `yaml:"trusted_headers" enum:"X-Forwarded-For|X-Forwarded-Proto|X-Forwarded-Host|Forwarded|X-Real-IP|X-Client-IP|True-Client-IP|CF-Connecting-IP|Fastly-Client-IP|Fly-Client-IP|DO-Connecting-IP|X-Azure-SocketIP|X-Envoy-External-Address|CloudFront-Viewer-Address|CloudFront-Forwarded-Proto|X-Forwarded-Scheme|X-Forwarded-Ssl|Front-End-Https" doc:"Which of these headers trusted_proxies write themselves. The others are ignored, because a proxy passes on what the client sent in a header that it does not write. Absent: the first four are trusted, and X-Forwarded-For before Forwarded."`
	TrustedHops    int                 `yaml:"trusted_hops" min:"0" max:"8" doc:"How many addresses at the end of X-Forwarded-For are those of your own proxies, whatever they are: 1 behind Google's load balancer, or behind a CDN and a balancer. Only if every request comes that way. Absent: none but those in trusted_proxies."`
	ProxyProtocol  bool                `yaml:"proxy_protocol" doc:"Connections from trusted_proxies must begin with a PROXY protocol header, version 1 or 2, which has the client's address; those without one are closed. Other connections must not have one."`
	HTTP3          bool                `yaml:"http3" doc:"Serve HTTP/3 on the same UDP port." soon:"HTTP/1.1 and HTTP/2 are served"`
	TLS            *TLS                `yaml:"tls" doc:"Serve TLS. Absent: plain HTTP."`
	Engine         string              `yaml:"engine" enum:"auto|nethttp" doc:"Without effect: both words mean sluice's own server." default:"auto" why:"there is one server"`
	EncodedSlash   string              `yaml:"encoded_slash" enum:"same_route|refuse|keep" doc:"What happens to a path with %2F or %5C, which some services read as a slash: same_route accepts it if the same route matches either way, or one that has all rules of the other, and otherwise answers 400; refuse always answers 400; keep matches and forwards it unchanged." default:"same_route" why:"GitLab, npm and others have such paths, and no service gets a path that belongs to another route"`
	Timeout        ListenerTimeouts    `yaml:"timeout" doc:"How long a client may take."`
	MaxHeader      Size                `yaml:"max_header" min:"1KiB" max:"16MiB" doc:"Largest size of request line and header together; larger ones get 431." default:"64KiB" why:"tokens with many permissions fit, and a client that sends no body holds little memory"`
	MinRate        Size                `yaml:"min_rate" min:"1B" max:"1MiB" doc:"Lowest rate of a request body in bytes a second, on average over the time that sluice waits for it; slower ones get 408. It also holds for a client that reads its response. Absent: 240B with timeout.body, else any rate."`
	Connections    ListenerConnections `yaml:"connections" doc:"Limits on the number of connections."`

	Gateway *GatewayPort `json:"-"` // nil: a listener of the file
}

// ListenerConnections limits the number of connections.
type ListenerConnections struct {
	Max        int `yaml:"max" min:"1" doc:"Open connections; further ones are closed. Absent: three quarters of the files that the process may have open, shared evenly among the listeners."`
	PerAddress int `yaml:"per_address" min:"1" doc:"Open connections from one client address (IPv6: from one /64). Connections from trusted_proxies count by the address in their PROXY header, or not at all. Absent: 4096, and any number from the machine itself."`
}

// ListenerTimeouts limits how long a slow or silent client can hold a connection.
type ListenerTimeouts struct {
	Header Duration `yaml:"header" min:"1ms" doc:"Time for the TLS handshake, the request line and the header." default:"60s" why:"as long as nginx waits; small devices need many seconds for a TLS handshake"`
	Body   Duration `yaml:"body" min:"1ms" doc:"How long sluice waits for a body before min_rate applies. Absent: 10s with min_rate."`
	Write  Duration `yaml:"write" min:"1ms" doc:"How long one write of a response may wait for a client that does not read." default:"60s" why:"a client that has lost its network comes back within that, or not at all"`
	Idle   Duration `yaml:"idle" min:"1ms" doc:"How long a kept-alive connection may wait for its next request." default:"75s" why:"longer than the 60s of common load balancers, so that they close connections before sluice does"`
}

// TLS has the certificates of a listener and its oldest TLS version.
type TLS struct {
	Certificates []Certificate `yaml:"certificates" doc:"Certificate and key files. The name that the client asks for (SNI) selects one; without a name, the first is used."`
	ACME         *ACME         `yaml:"acme" doc:"Obtain and renew certificates by ACME. For a name that certificates have, too, those are used."`
	MinVersion   string        `yaml:"min_version" enum:"1.2|1.3" doc:"Oldest TLS version accepted." default:"\"1.2\"" why:"RFC 8996 forbids older ones; 1.3 alone still shuts out some clients"`
	Legacy       bool          `yaml:"legacy" doc:"Also accept old clients: cipher suites of TLS 1.2 with RSA key exchange or CBC. Clients that have better ones still use those."`
	Client       *ClientTLS    `yaml:"client" doc:"Ask clients for certificates (mTLS). Absent: none."`
}

// ClientTLS says which certificates of clients a listener accepts, and whom they name.
type ClientTLS struct {
	CA      string `yaml:"ca" file:"true" need:"true" doc:"PEM file with the authorities that issue the certificates; reloaded when it changes."`
	CRL     string `yaml:"crl" file:"true" doc:"File with their revocation lists, in PEM, or with one in DER; reloaded when it changes."`
	Mode    string `yaml:"mode" enum:"required|optional" doc:"required: clients without a certificate cannot connect; optional: they can. A wrong certificate is always refused." default:"required" why:"whoever asks for certificates usually wants nobody without one"`
	Tenant  string `yaml:"tenant" enum:"common_name|organization|organizational_unit|dns|email|uri" doc:"Field of the certificate that names the tenant. Absent: the certificate names none."`
	Subject string `yaml:"subject" enum:"common_name|organization|organizational_unit|dns|email|uri" doc:"Field of the certificate that names the caller. With tenant or subject, the certificate is a credential like a token; without both, it only admits the connection."`
}

// Certificate is a PEM certificate chain and its key, reloaded when the files change.
type Certificate struct {
	Cert string `yaml:"cert" file:"true" need:"true" doc:"PEM file with the certificate and its chain."`
	Key  string `yaml:"key" file:"true" need:"true" doc:"PEM file with the private key."`
}

// Admin is the private listener.
type Admin struct {
	Address string       `yaml:"address" doc:"host:port for metrics, health checks and control." default:"127.0.0.1:9090" why:"only this machine has control until you decide otherwise"`
	Hosts   []string     `yaml:"hosts" doc:"Public names by which the admin listener is reached, such as sluice.example.com or *.ops.example.com. IP addresses, the name in address, names without a dot and private ones (.local, .internal, .svc) need not be listed."`
	URL     string       `yaml:"url" doc:"Public URL of the web page, such as https://sluice.example.com; alerts link to it. Its name need not be in hosts."`
	Token   Secret       `yaml:"token" doc:"Bearer token of the bootstrap operator. Absent: sluice makes one at the first start and keeps it in DATA_DIR/admin.token, which only the owner can read."`
	OIDC    *AdminOIDC   `yaml:"oidc" doc:"OpenID Connect provider whose access tokens identify operators, in addition to the token."`
	Audit   AdminAudit   `yaml:"audit" doc:"The audit log of what operators did."`
	Session AdminSession `yaml:"session" doc:"How long operators stay signed in to the web page."`

	TLS            *Certificate `yaml:"tls" doc:"Serve TLS with this certificate, which is reloaded when its files change. Without TLS, other machines then get only /healthz, /readyz and /metrics. Absent: plain HTTP."`
	TrustedProxies []Prefix     `yaml:"trusted_proxies" doc:"Networks of proxies in front of the admin listener. Their X-Forwarded-For names the operator's address, for the audit log and the limit on wrong tokens. Absent: none."`
}

// AdminSession bounds the sessions of the web page.
type AdminSession struct {
	IdleTimeout Duration `yaml:"idle_timeout" min:"1m" max:"7d" doc:"How long a session lasts while the operator does not use the page." default:"1h" why:"after that time without use, the operator has probably left"`
	MaxAge      Duration `yaml:"max_age" min:"1m" max:"30d" doc:"How long a session lasts at most." default:"12h" why:"one sign-in for the longest shift"`
}

// AdminAudit has the settings of the audit log, which is in the database.
type AdminAudit struct {
	Keep Duration `yaml:"keep" min:"1d" max:"36500d" doc:"How long entries are kept in the database." default:"400d" why:"a month can be compared with the same month of the year before"`
}

// AdminOIDC is the identity provider of operators.
type AdminOIDC struct {
	Issuer       string    `yaml:"issuer" need:"true" doc:"Issuer URL."`
	ClientID     string    `yaml:"client_id" need:"true" doc:"Client id of the web page. The provider must know ADMIN/ui/signin as a redirect (callback) URL of this client."`
	ClientSecret Secret    `yaml:"client_secret" doc:"Secret of that client. Absent: it is a public client, which the provider verifies by PKCE alone."`
	Scopes       OneOrMore `yaml:"scopes" doc:"Scopes that the login asks for in addition to openid. Absent: profile and email."`
	Audience     string    `yaml:"audience" doc:"Value that must be in the aud claim. Absent: client_id."`
	RolesClaim   OneOrMore `yaml:"roles_claim" doc:"Claim that lists the operator's roles: viewer, operator or admin, with or without the prefix sluice:. The roles of several claims are combined. Absent: permissions."`
	NameClaim    string    `yaml:"name_claim" doc:"Claim that names the operator in the audit log, such as email. People must not be able to change it themselves. Absent: sub."`
}

// Store is the SQL database.
type Store struct {
	URL Secret `yaml:"url" need:"true" doc:"sqlite://FILE or postgres://… The nodes of a cluster need PostgreSQL, or can share one file when they are on one machine."`
}

// Cluster is the gossip between nodes.
type Cluster struct {
	Bind          string   `yaml:"bind" doc:"host:port for gossip, TCP and UDP." default:"0.0.0.0:7946" why:"the usual port of the gossip library"`
	Advertise     string   `yaml:"advertise" doc:"IP address, with or without a port, at which other nodes reach this one. Absent: the bound address, or that of the default route."`
	Join          []string `yaml:"join" doc:"Addresses or DNS names of other nodes."`
	Secret        Secret   `yaml:"secret" need:"true" doc:"Key that encrypts and authenticates gossip: 16, 24 or 32 bytes, base64."`
	AcceptSecrets []Secret `yaml:"accept_secrets" doc:"Further keys that are accepted from other nodes while keys are changed; at most two."`
	Label         string   `yaml:"label" doc:"Name of the cluster; nodes with another label are refused." default:"sluice" why:"keeps other users of the gossip library on the network apart"`
	Nodes         int      `yaml:"nodes" min:"1" doc:"How many nodes the cluster has. A node that has just started does not become the owner of quotas before it sees more than half of them. Absent: as many as it sees, which is right unless nodes start while they cannot see each other."`
}

// Auth says which credentials are accepted.
type Auth struct {
	Issuers              []Issuer         `yaml:"issuers" doc:"Token issuers."`
	Logins               map[string]Login `yaml:"logins" json:",omitempty" doc:"Applications by name whose users log in at the gateway with their browsers."`
	APIKeys              *APIKeys         `yaml:"api_keys" doc:"Keys for external integrations."`
	TenantHeader         TenantHeader     `yaml:"tenant_header" doc:"Whether a header may name the tenant."`
	SuperAdminPermission string           `yaml:"super_admin_permission" doc:"Permission that exempts its holder from limits. Absent: nobody is exempt."`
	CacheTokens          int              `yaml:"cache_tokens" min:"0" doc:"How many verified tokens are cached." default:"100000" why:"for most platforms, all callers of an hour"`
	ExpiredStreams       string           `yaml:"expired_streams" enum:"end|keep" doc:"What happens to a WebSocket or an event stream when the token that it began with expires: end closes it; keep leaves it open until one side closes it." default:"end" why:"a token's permissions end with it; clients open the stream again with their next one"`
}

// Issuer is one OpenID Connect or OAuth 2.0 authority, such as an Auth0 tenant.
type Issuer struct {
	Issuer           string    `yaml:"issuer" need:"true" doc:"Exact value of the iss claim, including the final slash of Auth0's. {tenantid} in an issuer of Entra ID stands for every organization."`
	Audience         string    `yaml:"audience" need:"true" doc:"Value that must be in the aud claim, or, in a token without aud such as those of Cognito, in client_id or azp."`
	JWKSURL          string    `yaml:"jwks_url" doc:"URL of the keys: https, http or file:///… Absent: the one in the issuer's .well-known/openid-configuration, or else its .well-known/jwks.json."`
	Algorithms       []string  `yaml:"algorithms" empty:"remove the key for RS256, ES256 and EdDSA" doc:"Accepted signature algorithms." default:"[RS256, ES256, EdDSA]" why:"what identity providers sign with; add others only when you know why"`
	TenantClaim      string    `yaml:"tenant_claim" doc:"Claim with the tenant. It is first looked up as a literal name, then as a dotted path, in which * is the only member of an object." default:"org_id" why:"where Auth0 puts the organization"`
	TierClaim        string    `yaml:"tier_claim" doc:"Claim with the tier. Absent: the default tier."`
	PermissionsClaim OneOrMore `yaml:"permissions_claim" doc:"Claim with the permissions, a list or a space-separated text. The permissions of several claims, such as [scp, roles], are combined." default:"permissions" why:"where Auth0 puts the permissions"`
	Leeway           Duration  `yaml:"leeway" max:"10m" doc:"Clock difference allowed in exp and nbf." default:"30s" why:"clocks with NTP differ by less than a second, but those of virtual machines that were resumed by more"`
}

// OneOrMore is a list of names that may be written as one name.
type OneOrMore []string

// APIKeys says how clients send API keys.
type APIKeys struct {
	Header string `yaml:"header" doc:"Header that carries the key." default:"X-API-Key" why:"the usual name"`
	Prefix string `yaml:"prefix" doc:"Prefix of every key." default:"slc" why:"secret scanners find a leaked key by it"`
}

// TenantHeader says whether a header may name the tenant of a request.
type TenantHeader struct {
	Name  string `yaml:"name" doc:"Name of the header, to services and from trusted proxies." default:"X-Tenant-ID" why:"the usual name"`
	Trust string `yaml:"trust" enum:"never|trusted_proxies" doc:"Whose header names the tenant when the credential names none. A request whose header contradicts its token is refused." default:"never" why:"a header is not a credential"`
}
