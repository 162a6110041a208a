//go:generate go test -run Reference|Generated -update .

package conf

// Document is one configuration as pure data. [Load] decodes it, fills in the defaults and checks it; other
// packages compile it into a snapshot.
//
// The strict decoder, the JSON Schema and docs/reference/settings.md follow from the types in the files document*.go. The comment
// above a field is the description that users read. If there is a default, the comment ends with a line that begins
// "Reason for the default:". The tags are:
//
//	yaml      the key
//	default   written as in a file; the description gets it, unless it has its own "Default:" or "Absent:"
//	need      "true": the key is required, unless the key in the tag or is given
//	enum      the allowed words, with | between them
//	min, max  the bounds of a number, a duration or a size
//	empty     a list without items is an error, with this hint
//	short     "true": a plain text in place of the mapping stands for this key
//	lines     "true": the text may have several lines
//	file      "true": the value names files; see [fileFinder]
//	soon      the setting is checked but has no effect yet; the description says so, and check and serve warn
type Document struct {
	// This process: its name, its data, and how it stops.
	Node Node `yaml:"node"`

	// The addresses that accept client traffic. Absent: one plain listener on :8080.
	// Reason for the default: a first try needs no privileged port and no certificate.
	Listeners []Listener `yaml:"listeners" empty:"add one, such as {address: \":8080\"}" default:"[{address: \":8080\"}]"`

	// The private listener: metrics, health checks and control.
	Admin Admin `yaml:"admin"`

	// The database of tenants, keys and policies. Absent: SQLite in node.data_dir; with a cluster, none.
	Store *Store `yaml:"store"`

	// An optional Redis, which stores the quotas of a cluster.
	Redis *Redis `yaml:"redis"`

	// Membership and gossip between nodes, which share quotas and bans.
	Cluster *Cluster `yaml:"cluster"`

	// Who may call: token issuers, API keys, the tenant header.
	Auth Auth `yaml:"auth"`

	// Files with your own CAs. All connections that sluice makes trust them beside those of the system, unless they
	// have a ca of their own: to issuers, ACME CAs, services, webhooks, mail servers, receivers of logs, Redis and the
	// database. Read at the start. Absent: only those of the system.
	TrustedCA OneOrMore `yaml:"trusted_ca" file:"true"`

	// Quotas, or lists of limits, by tier name. Absent: standard, premium and enterprise at 1,000, 5,000 and 10,000
	// requests an hour.
	// Reason for the default: three common sizes; your own tiers replace them all.
	Tiers map[string]Tier `yaml:"tiers" default:"{standard: {requests: 1000}, premium: {requests: 5000}, enterprise: {requests: 10000}}"`

	// Which rate limits apply to whom.
	Limits Limits `yaml:"limits"`

	// Upstream services by name.
	Services map[string]Service `yaml:"services"`

	// Services that decide whether a request may pass, by name.
	Authorizers map[string]Authorizer `yaml:"authorizers"`

	// Which requests go to which service. The most specific route applies; the order in the file does not matter.
	Routes []Route `yaml:"routes"`

	// An API and a page where tenants see their own limits, usage and requests, and manage their keys. Absent: none.
	SelfService *SelfService `yaml:"self_service"`

	// What requests may look like, on routes without their own accept. Absent: anything that is HTTP.
	Accept *Accept `yaml:"accept"`

	// Cross-origin rules for browsers, on routes without their own cors. Absent: the CORS headers of services are not
	// changed.
	CORS *CORS `yaml:"cors"`

	// Compression of responses, on routes without their own compress: on, off, or a mapping. Absent: responses are not
	// changed.
	Compress *Compress `yaml:"compress"`

	// Security headers on responses.
	Headers Headers `yaml:"headers"`

	// HTML files for sluice's own errors, by status or class: {404: missing.html, 5xx: trouble.html}. Browsers get them
	// when a person opens a page; other clients get problem+json. Absent: a built-in page.
	ErrorPage map[string]string `yaml:"error_pages" file:"true"`

	// The web application firewall and the address lists.
	WAF WAF `yaml:"waf"`

	// Access and payload logs.
	Logs Logs `yaml:"logs"`

	// Where the spans of requests are exported to.
	Traces *Traces `yaml:"traces"`

	// Conditions that raise an alert, and who is notified.
	Alerts Alerts `yaml:"alerts"`

	// Usage by tenant, key, route and endpoint for invoices, and its export to billing: on, off, or a mapping.
	Usage Usage `yaml:"usage"`

	// A webhook for the platform when a customer nears a limit, or an API key is about to expire. Absent: none.
	Notices *Notices `yaml:"notices"`

	// Further files with settings: a file, a folder, a pattern such as conf.d/*.yaml, or a list of them.
	Include OneOrMore `yaml:"include"` // nil after loading

	// Serve the Gateways and routes of a Kubernetes cluster, beside those of this file. Absent: no connection to
	// Kubernetes.
	Kubernetes *Kubernetes `yaml:"kubernetes"`

	file string
	hash string
	provenance
}

// Node has the name of the process, its data directory and how it stops.
type Node struct {
	// Name in logs, metrics and the cluster. Default: the host name.
	Name string `yaml:"name"`

	// Directory for data that must survive a restart.
	// Reason for the default: next to the process, so that a first start needs no rights elsewhere.
	DataDir string `yaml:"data_dir" default:"./data"`

	// How long a process that was told to stop still accepts connections while /readyz already returns 503, so that
	// load balancers take it out before it refuses connections. Not used in upgrades.
	// Reason for the default: without a load balancer in front, a node can stop at once; otherwise use the time that
	// the balancer takes to notice.
	DrainDelay Duration `yaml:"drain_delay" default:"0s"`

	// How long requests in flight, WebSockets and event streams may continue after the process was told to stop or was
	// replaced by an upgrade.
	// Reason for the default: service managers wait at least this long; a transfer that takes longer is cut off.
	DrainTimeout Duration `yaml:"drain_timeout" default:"30s"`

	// How long a new process may take to become ready before the upgrade is abandoned.
	// Reason for the default: many times what a healthy start takes with certificates, key sets and caches; the old
	// process serves meanwhile.
	UpgradeTimeout Duration `yaml:"upgrade_timeout" default:"30s"`

	// Memory for all that the node holds for requests: bodies that are inspected, validated, metered or transformed,
	// copies for retries and mirrors, compressors, and HTTP/2 windows. When it is short, optional copies are skipped,
	// and then requests get 503. Absent: a third of GOMEMLIMIT, from 48MiB to 1GiB.
	RequestMemory Size `yaml:"request_memory" min:"8MiB"`
}

// Listener is one address that accepts client traffic.
type Listener struct {
	// host:port to listen on; an empty host means every address.
	Address string `yaml:"address" need:"true"`

	// Respond with a permanent redirect to HTTPS, unless one of trusted_proxies says that the request came by HTTPS.
	Redirect string `yaml:"redirect" enum:"https"`

	// Networks whose forwarding headers (trusted_headers) and PROXY protocol headers are trusted. Default: none.
	TrustedProxies []Prefix `yaml:"trusted_proxies"`

	// Which of these headers trusted_proxies write themselves. The others are ignored, because a proxy passes on what
	// the client sent in a header that it does not write. Absent: the first four are trusted, and X-Forwarded-For
	// before Forwarded.
	TrustedHeaders []string `yaml:"trusted_headers" enum:"X-Forwarded-For|X-Forwarded-Proto|X-Forwarded-Host|Forwarded|X-Real-IP|X-Client-IP|True-Client-IP|CF-Connecting-IP|Fastly-Client-IP|Fly-Client-IP|DO-Connecting-IP|X-Azure-SocketIP|X-Envoy-External-Address|CloudFront-Viewer-Address|CloudFront-Forwarded-Proto|X-Forwarded-Scheme|X-Forwarded-Ssl|Front-End-Https"`

	// How many addresses at the end of X-Forwarded-For are those of your own proxies, whatever they are: 1 behind
	// Google's load balancer, or behind a CDN and a balancer. Only if every request comes that way. Absent: none but
	// those in trusted_proxies.
	TrustedHops int `yaml:"trusted_hops" min:"0" max:"8"`

	// Connections from trusted_proxies must begin with a PROXY protocol header, version 1 or 2, which has the client's
	// address; those without one are closed. Other connections must not have one.
	ProxyProtocol bool `yaml:"proxy_protocol"`

	// Serve HTTP/3 on the same UDP port.
	HTTP3 bool `yaml:"http3" soon:"HTTP/1.1 and HTTP/2 are served"`

	// Serve TLS. Absent: plain HTTP.
	TLS *TLS `yaml:"tls"`

	// Has no effect: both values mean sluice's own server.
	// Reason for the default: there is one server.
	Engine string `yaml:"engine" enum:"auto|nethttp" default:"auto"`

	// What happens to a path with %2F or %5C, which some services read as a slash: same_route accepts it if the same
	// route matches either way, or one that has all rules of the other, and otherwise returns 400; refuse always
	// returns 400; keep matches and forwards it unchanged.
	// Reason for the default: GitLab, npm and others have such paths, and no service gets a path that belongs to
	// another route.
	EncodedSlash string `yaml:"encoded_slash" enum:"same_route|refuse|keep" default:"same_route"`

	// How long a client may take.
	Timeout ListenerTimeouts `yaml:"timeout"`

	// Largest size of request line and header together; larger ones get 431.
	// Reason for the default: tokens with many permissions fit, and a client that sends no body holds little memory.
	MaxHeader Size `yaml:"max_header" min:"1KiB" max:"16MiB" default:"64KiB"`

	// Lowest rate of a request body in bytes a second, on average over the time that sluice waits for it; slower ones
	// get 408. It also holds for a client that reads its response. Absent: 240B with timeout.body, else any rate.
	MinRate Size `yaml:"min_rate" min:"1B" max:"1MiB"`

	// Requests in flight on one HTTP/2 connection; the client's further ones wait. A gRPC client has one connection, on
	// which each open stream counts.
	// Reason for the default: as in nginx; each stream may hold 64KiB of a body that its service has not read.
	MaxStreams int `yaml:"max_streams" min:"1" max:"10000" default:"128"`

	// Limits on the number of connections.
	Connections ListenerConnections `yaml:"connections"`

	Gateway *GatewayPort `json:"-"` // nil: a listener of the file
}

// ListenerConnections limits the number of connections.
type ListenerConnections struct {
	// Open connections; further ones are closed. Absent: three quarters of the files that the process may have open,
	// shared evenly among the listeners.
	Max int `yaml:"max" min:"1"`

	// Open connections from one client address (IPv6: from one /64). Connections from trusted_proxies count by the
	// address in their PROXY header, or not at all. Absent: 4096, and any number from the machine itself.
	PerAddress int `yaml:"per_address" min:"1"`
}

// ListenerTimeouts limits how long a slow or silent client can hold a connection.
type ListenerTimeouts struct {
	// Time for the TLS handshake, the request line and the header.
	// Reason for the default: as long as nginx waits; small devices need many seconds for a TLS handshake.
	Header Duration `yaml:"header" min:"1ms" default:"60s"`

	// How long sluice waits for a body before min_rate applies. Absent: 10s with min_rate.
	Body Duration `yaml:"body" min:"1ms"`

	// How long one write of a response may wait for a client that does not read.
	// Reason for the default: a client that has lost its network comes back within that, or not at all.
	Write Duration `yaml:"write" min:"1ms" default:"60s"`

	// How long a kept-alive connection may wait for its next request.
	// Reason for the default: longer than the 60s of common load balancers, so that they close connections before
	// sluice does.
	Idle Duration `yaml:"idle" min:"1ms" default:"75s"`
}

// TLS has the certificates of a listener and its oldest TLS version.
type TLS struct {
	// Certificate and key files. The name that the client asks for (SNI) selects one; without a name, the first is
	// used.
	Certificates []Certificate `yaml:"certificates"`

	// Obtain and renew certificates by ACME. A file in certificates takes precedence for its names.
	ACME *ACME `yaml:"acme"`

	// Oldest TLS version accepted.
	// Reason for the default: RFC 8996 forbids older ones; 1.3 alone still shuts out some clients.
	MinVersion string `yaml:"min_version" enum:"1.2|1.3" default:"\"1.2\""`

	// Also accept old clients: cipher suites of TLS 1.2 with RSA key exchange or CBC. Clients that have better ones
	// still use those.
	Legacy bool `yaml:"legacy"`

	// Ask clients for certificates (mTLS). Absent: none.
	Client *ClientTLS `yaml:"client"`
}

// ClientTLS says which certificates of clients a listener accepts, and whom they name.
type ClientTLS struct {
	// PEM file with the CAs that issue the certificates; reloaded when it changes.
	CA string `yaml:"ca" file:"true" need:"true"`

	// File with their revocation lists, in PEM, or with one in DER; reloaded when it changes.
	CRL string `yaml:"crl" file:"true"`

	// required: clients without a certificate cannot connect; optional: they can. A wrong certificate is always
	// rejected.
	// Reason for the default: whoever asks for certificates usually wants nobody without one.
	Mode string `yaml:"mode" enum:"required|optional" default:"required"`

	// Field of the certificate that names the tenant. Absent: the certificate names none.
	Tenant string `yaml:"tenant" enum:"common_name|organization|organizational_unit|dns|email|uri"`

	// Field of the certificate that names the caller. With tenant or subject, the certificate is a credential like a
	// token; without both, it only admits the connection.
	Subject string `yaml:"subject" enum:"common_name|organization|organizational_unit|dns|email|uri"`
}

// Certificate is a PEM certificate chain and its key, reloaded when the files change.
type Certificate struct {
	// PEM file with the certificate and its chain.
	Cert string `yaml:"cert" file:"true" need:"true"`

	// PEM file with the private key.
	Key string `yaml:"key" file:"true" need:"true"`
}

// Admin is the private listener.
type Admin struct {
	// host:port for metrics, health checks and control.
	// Reason for the default: only this machine has control until you decide otherwise.
	Address string `yaml:"address" default:"127.0.0.1:9090"`

	// Public names by which the admin listener is reached, such as sluice.example.com or *.ops.example.com. IP
	// addresses, the name in address, names without a dot and private ones (.local, .internal, .svc) need not be
	// listed.
	Hosts []string `yaml:"hosts"`

	// Public URL of the admin UI, such as https://sluice.example.com; alerts link to it. Its name need not be in hosts.
	URL string `yaml:"url"`

	// Bearer token of the bootstrap operator. Absent: sluice makes one at the first start and keeps it in
	// DATA_DIR/admin.token, which only the owner can read.
	Token Secret `yaml:"token"`

	// OpenID Connect provider whose access tokens identify operators, in addition to the token.
	OIDC *AdminOIDC `yaml:"oidc"`

	// The audit log of what operators did.
	Audit AdminAudit `yaml:"audit"`

	// How long operators stay signed in to the admin UI.
	Session AdminSession `yaml:"session"`

	// Serve TLS with this certificate, which is reloaded when its files change. Without TLS, other machines then get
	// only /healthz, /readyz and /metrics. Absent: plain HTTP.
	TLS *Certificate `yaml:"tls"`

	// Networks of proxies in front of the admin listener. Their X-Forwarded-For names the operator's address, for the
	// audit log and the limit on wrong tokens. Absent: none.
	TrustedProxies []Prefix `yaml:"trusted_proxies"`
}

// AdminSession bounds the sessions of the admin UI.
type AdminSession struct {
	// How long a session lasts while the operator does not use the page.
	// Reason for the default: after that time without use, the operator has probably left.
	IdleTimeout Duration `yaml:"idle_timeout" min:"1m" max:"7d" default:"1h"`

	// How long a session lasts at most.
	// Reason for the default: one sign-in for the longest shift.
	MaxAge Duration `yaml:"max_age" min:"1m" max:"30d" default:"12h"`
}

// AdminAudit has the settings of the audit log, which is in the database.
type AdminAudit struct {
	// How long entries are kept in the database.
	// Reason for the default: a month can be compared with the same month of the year before.
	Keep Duration `yaml:"keep" min:"1d" max:"36500d" default:"400d"`
}

// AdminOIDC is the identity provider of operators.
type AdminOIDC struct {
	// Issuer URL.
	Issuer string `yaml:"issuer" need:"true"`

	// Client id of the admin UI. The provider must know ADMIN/ui/signin as a redirect (callback) URL of this client.
	ClientID string `yaml:"client_id" need:"true"`

	// Secret of that client. Absent: it is a public client, which the provider verifies by PKCE alone.
	ClientSecret Secret `yaml:"client_secret"`

	// Scopes that the login asks for in addition to openid. Absent: profile and email.
	Scopes OneOrMore `yaml:"scopes"`

	// Value that must be in the aud claim. Absent: client_id.
	Audience string `yaml:"audience"`

	// Claim that lists the operator's roles: viewer, operator or admin, with or without the prefix sluice:. The roles
	// of several claims are combined. Absent: permissions.
	RolesClaim OneOrMore `yaml:"roles_claim"`

	// Claim that names the operator in the audit log, such as email. People must not be able to change it themselves.
	// Absent: sub.
	NameClaim string `yaml:"name_claim"`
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
	// Reason for the default: the usual port of the gossip library.
	Bind string `yaml:"bind" default:"0.0.0.0:7946"`

	// IP address, with or without a port, at which other nodes reach this one. Absent: the bound address, or that of
	// the default route.
	Advertise string `yaml:"advertise"`

	// Addresses or DNS names of other nodes.
	Join []string `yaml:"join"`

	// Key that encrypts and authenticates gossip: 16, 24 or 32 bytes, base64.
	Secret Secret `yaml:"secret" need:"true"`

	// Further keys that are accepted from other nodes while keys are changed; at most two.
	AcceptSecrets []Secret `yaml:"accept_secrets"`

	// Name of the cluster; nodes with another label are rejected.
	// Reason for the default: keeps other users of the gossip library on the network apart.
	Label string `yaml:"label" default:"sluice"`

	// How many nodes the cluster has. A node that has just started does not become the owner of quotas before it sees
	// more than half of them. Absent: as many as it sees, which is right unless nodes start while they cannot see each
	// other.
	Nodes int `yaml:"nodes" min:"1"`
}

// Auth says which credentials are accepted.
type Auth struct {
	// Token issuers.
	Issuers []Issuer `yaml:"issuers"`

	// Applications by name whose users log in at the gateway with their browsers.
	Logins map[string]Login `yaml:"logins" json:",omitempty"`

	// Keys for external integrations.
	APIKeys *APIKeys `yaml:"api_keys"`

	// Whether a header may name the tenant.
	TenantHeader TenantHeader `yaml:"tenant_header"`

	// Permission that exempts its holder from rate limits. Absent: nobody is exempt.
	SuperAdminPermission string `yaml:"super_admin_permission"`

	// How many verified tokens are cached.
	// Reason for the default: for most platforms, all callers of an hour.
	CacheTokens int `yaml:"cache_tokens" min:"0" default:"100000"`

	// What happens to a WebSocket or an event stream when the token that it began with expires: end closes it; keep
	// leaves it open until one side closes it.
	// Reason for the default: a token's permissions end with it; clients open the stream again with their next one.
	ExpiredStreams string `yaml:"expired_streams" enum:"end|keep" default:"end"`
}

// Issuer is one OpenID Connect or OAuth 2.0 provider, such as an Auth0 tenant.
type Issuer struct {
	// Exact value of the iss claim, including the trailing slash of Auth0's. {tenantid} in an issuer of Entra ID stands
	// for every organization.
	Issuer string `yaml:"issuer" need:"true"`

	// Value that must be in the aud claim, or, in a token without aud such as those of Cognito, in client_id or azp.
	Audience string `yaml:"audience" need:"true"`

	// URL of the keys: https, http or file:///… Absent: the one in the issuer's .well-known/openid-configuration, or
	// else its .well-known/jwks.json.
	JWKSURL string `yaml:"jwks_url"`

	// Accepted signature algorithms.
	// Reason for the default: what identity providers sign with; add others only when you know why.
	Algorithms []string `yaml:"algorithms" empty:"remove the key for RS256, ES256 and EdDSA" default:"[RS256, ES256, EdDSA]"`

	// Claim with the tenant. It is first looked up as a literal name, then as a dotted path, in which * is the only
	// member of an object.
	// Reason for the default: where Auth0 puts the organization.
	TenantClaim string `yaml:"tenant_claim" default:"org_id"`

	// Claim with the tier. Absent: the default tier.
	TierClaim string `yaml:"tier_claim"`

	// Claim with the permissions, a list or a space-separated text. The permissions of several claims, such as [scp,
	// roles], are combined.
	// Reason for the default: where Auth0 puts the permissions.
	PermissionsClaim OneOrMore `yaml:"permissions_claim" default:"permissions"`

	// Clock difference allowed in exp and nbf.
	// Reason for the default: clocks with NTP differ by less than a second, but those of virtual machines that were
	// resumed by more.
	Leeway Duration `yaml:"leeway" max:"10m" default:"30s"`
}

// OneOrMore is a list of names that may be written as one name.
type OneOrMore []string

// APIKeys says how clients send API keys.
type APIKeys struct {
	// Header that carries the key.
	// Reason for the default: the usual name.
	Header string `yaml:"header" default:"X-API-Key"`

	// Prefix of every key.
	// Reason for the default: secret scanners find a leaked key by it.
	Prefix string `yaml:"prefix" default:"slc"`
}

// TenantHeader says whether a header may name the tenant of a request.
type TenantHeader struct {
	// Name of the header, to services and from trusted proxies.
	// Reason for the default: the usual name.
	Name string `yaml:"name" default:"X-Tenant-ID"`

	// Whose header names the tenant when the credential names none. A request whose header contradicts its token is
	// rejected.
	// Reason for the default: a header is not a credential.
	Trust string `yaml:"trust" enum:"never|trusted_proxies" default:"never"`
}
