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
//	file      "true": the value names files; see [fileFinder]
//	soon      the setting is checked but has no effect yet; the description says so, and check and serve warn
type Document struct {
	// The node's name, data directory, memory and shutdown.
	Node Node `yaml:"node"`

	// The addresses that accept client traffic. Absent: one plain listener on :8080.
	// Reason for the default: you can try it without a privileged port or a certificate.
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
	TrustedCA OneOrMore `yaml:"trusted_ca" file:"true"`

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
	// in a browser get them; other clients get problem+json. Absent: a built-in page.
	ErrorPage map[string]string `yaml:"error_pages" file:"true"`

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
	// Reason for the default: a first start needs no permissions outside the working directory.
	DataDir string `yaml:"data_dir" default:"./data"`

	// How long a stopping process still accepts connections while /readyz returns 503. This gives load balancers time
	// to remove the node, so set it to the time that yours needs. Upgrades do not use it.
	// Reason for the default: without a load balancer in front, a node can stop at once.
	DrainDelay Duration `yaml:"drain_delay" default:"0s"`

	// How long requests in flight, WebSockets and event streams may continue after a shutdown or an upgrade. Longer
	// ones are cut off.
	// Reason for the default: service managers wait at least this long.
	DrainTimeout Duration `yaml:"drain_timeout" default:"30s"`

	// How long a new process may take to become ready before the upgrade is abandoned. The old process serves
	// meanwhile.
	// Reason for the default: a healthy start takes a fraction of this, also with a million tenants.
	UpgradeTimeout Duration `yaml:"upgrade_timeout" default:"2m"`

	// Total memory for requests: bodies that are inspected, validated, metered or transformed, copies for retries and
	// mirrors, compressors, and HTTP/2 windows. sluice uses less if the memory limit leaves less. When it runs low, sluice
	// first skips optional copies, then ends the slowest uploads, and then rejects requests with 503. Absent: 1GiB.
	RequestMemory Size `yaml:"request_memory" min:"8MiB"`
}

// Listener is one address that accepts client traffic.
type Listener struct {
	// host:port to listen on; an empty host means every address.
	Address string `yaml:"address" need:"true"`

	// Redirect requests permanently to HTTPS, unless a trusted proxy reports that the client used HTTPS.
	Redirect string `yaml:"redirect" enum:"https"`

	// Networks whose forwarding headers (trusted_headers) and PROXY protocol headers are trusted. Default: none.
	TrustedProxies []Prefix `yaml:"trusted_proxies"`

	// The forwarding headers that your trusted proxies set. sluice ignores the others, because a client could have
	// forged them. Absent: the first four, with X-Forwarded-For preferred to Forwarded.
	TrustedHeaders []string `yaml:"trusted_headers" enum:"X-Forwarded-For|X-Forwarded-Proto|X-Forwarded-Host|Forwarded|X-Real-IP|X-Client-IP|True-Client-IP|CF-Connecting-IP|Fastly-Client-IP|Fly-Client-IP|DO-Connecting-IP|X-Azure-SocketIP|X-Envoy-External-Address|CloudFront-Viewer-Address|CloudFront-Forwarded-Proto|X-Forwarded-Scheme|X-Forwarded-Ssl|Front-End-Https"`

	// Number of addresses at the end of X-Forwarded-For that belong to your own proxies, whatever their values. Use 1
	// behind Google's load balancer, or behind a CDN and a load balancer. Set it only if every request takes that path.
	// Absent: only addresses in trusted_proxies are skipped.
	TrustedHops int `yaml:"trusted_hops" min:"0" max:"8"`

	// Require a PROXY protocol header (version 1 or 2) from trusted_proxies, and take the client's address from it.
	// Their connections are closed if they lack the header. Other connections must not send it.
	ProxyProtocol bool `yaml:"proxy_protocol"`

	// Serve HTTP/3 on the same UDP port.
	HTTP3 bool `yaml:"http3" soon:"HTTP/1.1 and HTTP/2 are served"`

	// Serve TLS. Absent: plain HTTP.
	TLS *TLS `yaml:"tls"`

	// Has no effect. Both values select sluice's own HTTP server.
	// Reason for the default: there is one server.
	Engine string `yaml:"engine" enum:"auto|nethttp" default:"auto"`

	// Handling of %2F and %5C in a path, which some services decode to a slash. same_route accepts the path if both
	// readings match the same route, or if one route has all rules of the other, and otherwise returns 400. refuse
	// always returns 400. keep matches and forwards the path unchanged.
	// Reason for the default: GitLab, npm and others have such paths, and no service gets a path that belongs to
	// another route.
	EncodedSlash string `yaml:"encoded_slash" enum:"same_route|refuse|keep" default:"same_route"`

	// Timeouts for slow and idle clients.
	Timeout ListenerTimeouts `yaml:"timeout"`

	// Largest size of request line and header together; larger ones get 431.
	// Reason for the default: tokens with many permissions fit, and a client that sends no body holds little memory.
	MaxHeader Size `yaml:"max_header" min:"1KiB" max:"16MiB" default:"64KiB"`

	// Minimum rate of a request body in bytes per second, averaged over the time that sluice waits for it. Slower
	// requests get 408. The same rate applies to a client that reads a response. Absent: 240B if timeout.body is set,
	// otherwise none.
	MinRate Size `yaml:"min_rate" min:"1B" max:"1MiB"`

	// Maximum concurrent streams on one HTTP/2 connection; more requests wait. A gRPC client uses one connection, so
	// each of its open streams counts.
	// Reason for the default: as in nginx; each stream can buffer 64KiB of a body that the service has not read.
	MaxStreams int `yaml:"max_streams" min:"1" max:"10000" default:"128"`

	// Limits on the number of connections.
	Connections ListenerConnections `yaml:"connections"`

	Gateway *GatewayPort `json:"-"` // nil: a listener of the file
}

// ListenerConnections limits the number of connections.
type ListenerConnections struct {
	// Maximum open connections; more are closed. Absent: three quarters of the open file limit, divided among the
	// listeners.
	Max int `yaml:"max" min:"1"`

	// Maximum open connections from one client address (IPv6: one /64). Connections from trusted_proxies count by the
	// address in their PROXY header, and are exempt without one. Absent: 4096; unlimited from the same machine.
	PerAddress int `yaml:"per_address" min:"1"`
}

// ListenerTimeouts limits how long a slow or silent client can hold a connection.
type ListenerTimeouts struct {
	// Time for the TLS handshake, the request line and the header.
	// Reason for the default: as long as nginx waits; small devices need many seconds for a TLS handshake.
	Header Duration `yaml:"header" min:"1ms" default:"60s"`

	// Grace period before min_rate applies to a body; setting it turns min_rate on. Absent: 10s if min_rate is set.
	Body Duration `yaml:"body" min:"1ms"`

	// How long one write of a response may wait for a client that does not read.
	// Reason for the default: a client that has lost its network rarely returns later.
	Write Duration `yaml:"write" min:"1ms" default:"60s"`

	// How long a kept-alive connection may wait for its next request.
	// Reason for the default: longer than the 60s of common load balancers, so that they close connections before
	// sluice does.
	Idle Duration `yaml:"idle" min:"1ms" default:"75s"`
}

// TLS has the certificates of a listener and its oldest TLS version.
type TLS struct {
	// Certificate and key files. sluice selects one by the client's server name (SNI). A client without SNI gets the
	// first.
	Certificates []Certificate `yaml:"certificates"`

	// Obtain and renew certificates by ACME. A file in certificates takes precedence for its names.
	ACME *ACME `yaml:"acme"`

	// Oldest TLS version accepted.
	// Reason for the default: RFC 8996 forbids older versions, and some clients still lack 1.3.
	MinVersion string `yaml:"min_version" enum:"1.2|1.3" default:"\"1.2\""`

	// Also accept old clients, with TLS 1.2 cipher suites that use RSA key exchange or CBC. Modern clients still use
	// stronger ones.
	Legacy bool `yaml:"legacy"`

	// Ask clients for certificates (mTLS). Absent: none.
	Client *ClientTLS `yaml:"client"`
}

// ClientTLS says which certificates of clients a listener accepts, and whom they name.
type ClientTLS struct {
	// PEM file with the CAs that issue the certificates; reloaded when it changes.
	CA string `yaml:"ca" file:"true" need:"true"`

	// File with certificate revocation lists: several in PEM, or one in DER. It is reloaded when it changes.
	CRL string `yaml:"crl" file:"true"`

	// Whether a client needs a certificate to connect. An invalid certificate is rejected in both modes.
	// Reason for the default: mTLS is usually meant to keep other clients out.
	Mode string `yaml:"mode" enum:"required|optional" default:"required"`

	// Certificate field that names the tenant. Absent: none.
	Tenant string `yaml:"tenant" enum:"common_name|organization|organizational_unit|dns|email|uri"`

	// Certificate field that names the caller. If tenant or subject is set, the certificate is a credential like a
	// token. If neither is set, it only admits the connection.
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
	// host:port for the admin API, the admin UI, metrics and health checks.
	// Reason for the default: other machines cannot reach it until you decide so.
	Address string `yaml:"address" default:"127.0.0.1:9090"`

	// Public host names of the admin listener, such as sluice.example.com or *.ops.example.com. You need not list IP
	// addresses, the name in address, names without a dot, or private names (.local, .internal, .svc).
	Hosts []string `yaml:"hosts"`

	// Public URL of the admin UI, such as https://sluice.example.com; alerts link to it. Its name need not be in hosts.
	URL string `yaml:"url"`

	// The admin token: the bearer token of the bootstrap operator. Without one, sluice generates it at the first start,
	// in a file that only the owner can read. Absent: the token in DATA_DIR/admin.token.
	Token Secret `yaml:"token"`

	// OpenID Connect provider whose access tokens identify operators, in addition to the token.
	OIDC *AdminOIDC `yaml:"oidc"`

	// The audit log of operators' actions.
	Audit AdminAudit `yaml:"audit"`

	// How long operators stay signed in to the admin UI.
	Session AdminSession `yaml:"session"`

	// Serve TLS with this certificate, which is reloaded when its files change. Plain HTTP requests from other machines
	// can then reach only /healthz, /readyz and /metrics. Absent: plain HTTP.
	TLS *Certificate `yaml:"tls"`

	// Networks of proxies in front of the admin listener. sluice takes the operator's address from their
	// X-Forwarded-For, for the audit log and the limit on wrong tokens. Absent: none.
	TrustedProxies []Prefix `yaml:"trusted_proxies"`
}

// AdminSession bounds the sessions of the admin UI.
type AdminSession struct {
	// How long a session lasts without activity.
	// Reason for the default: by then, the operator has probably left.
	IdleTimeout Duration `yaml:"idle_timeout" min:"1m" max:"7d" default:"1h"`

	// Maximum lifetime of a session.
	// Reason for the default: one sign-in lasts for a whole shift.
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

	// Client secret. Without one, sluice is a public client, which the provider verifies by PKCE alone.
	ClientSecret Secret `yaml:"client_secret"`

	// Scopes that the login asks for in addition to openid. Absent: profile and email.
	Scopes OneOrMore `yaml:"scopes"`

	// Value that must be in the aud claim. Absent: client_id.
	Audience string `yaml:"audience"`

	// Claim that lists the operator's roles: viewer, operator or admin, with or without the prefix sluice:. The roles
	// of several claims are combined. Absent: permissions.
	RolesClaim OneOrMore `yaml:"roles_claim"`

	// Claim that names the operator in the audit log, such as email. Choose one that users cannot change themselves.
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

// Auth says which credentials are accepted.
type Auth struct {
	// Token issuers.
	Issuers []Issuer `yaml:"issuers"`

	// Browser login: applications, by name, whose users log in at the gateway.
	Logins map[string]Login `yaml:"logins" json:",omitempty"`

	// API keys for external integrations.
	APIKeys *APIKeys `yaml:"api_keys"`

	// Whether a header may name the tenant.
	TenantHeader TenantHeader `yaml:"tenant_header"`

	// Permission that exempts its holder from rate limits. Absent: nobody is exempt.
	SuperAdminPermission string `yaml:"super_admin_permission"`

	// How many verified tokens are cached.
	// Reason for the default: on most platforms, it holds the tokens of a whole hour.
	CacheTokens int `yaml:"cache_tokens" min:"0" default:"100000"`

	// Handling of a WebSocket or an event stream whose token expires. end closes it. keep leaves it open until one side
	// closes it.
	// Reason for the default: permissions end with the token, and clients reconnect with a new one.
	ExpiredStreams string `yaml:"expired_streams" enum:"end|keep" default:"end"`
}

// Issuer is one OpenID Connect or OAuth 2.0 provider, such as an Auth0 tenant.
type Issuer struct {
	// Exact value of the iss claim, including Auth0's trailing slash. For Entra ID, {tenantid} matches every
	// organization.
	Issuer string `yaml:"issuer" need:"true"`

	// Value that must be in the aud claim. In tokens without aud, such as Cognito's, it must be in client_id or azp.
	Audience string `yaml:"audience" need:"true"`

	// URL of the signing keys (JWKS), with https, http or file. Absent: from the issuer's
	// .well-known/openid-configuration, or else its .well-known/jwks.json.
	JWKSURL string `yaml:"jwks_url"`

	// Accepted signature algorithms.
	// Reason for the default: identity providers sign with these; add others only if yours needs them.
	Algorithms []string `yaml:"algorithms" empty:"remove the key for RS256, ES256 and EdDSA" default:"[RS256, ES256, EdDSA]"`

	// Claim with the tenant. It is looked up as a literal name, and then as a dotted path. In a path, * selects the
	// only member of an object.
	// Reason for the default: Auth0 puts the organization there.
	TenantClaim string `yaml:"tenant_claim" default:"org_id"`

	// Claim with the tier. Absent: the default tier.
	TierClaim string `yaml:"tier_claim"`

	// Claim with the permissions, as a list or separated by spaces. The permissions of several claims, such as [scp,
	// roles], are combined.
	// Reason for the default: Auth0 puts the permissions there.
	PermissionsClaim OneOrMore `yaml:"permissions_claim" default:"permissions"`

	// The only tenants for which this issuer speaks. A token for another one is rejected, and none is a super admin.
	// With one entry, that is also the tenant of a token without the claim. Absent: it is trusted for all tenants.
	Tenants []string `yaml:"tenants" empty:"remove the key to trust the issuer for all tenants"`

	// Handling of a token that is bound to a key or a certificate by the claim cnf. sluice verifies no proof, so accept
	// takes it as a bearer token.
	// Reason for the default: the service may verify the proof.
	BoundTokens string `yaml:"bound_tokens" enum:"accept|reject" default:"accept"`

	// Clock skew tolerated in exp and nbf.
	// Reason for the default: NTP keeps clocks within a second, but a resumed virtual machine can be further off.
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
	// Name of the tenant header, which sluice sends to services and reads from trusted proxies.
	// Reason for the default: the usual name.
	Name string `yaml:"name" default:"X-Tenant-ID"`

	// Who may set the tenant by this header when the credential names none. A request whose header contradicts its
	// token is rejected.
	// Reason for the default: a header is not a credential.
	Trust string `yaml:"trust" enum:"never|trusted_proxies" default:"never"`
}
