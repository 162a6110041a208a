package conf

// The listeners of the document; [Document] says what the tags mean.

// Listener is one address that accepts client traffic.
type Listener struct {
	// host:port to listen on; an empty host means every address.
	Address string `yaml:"address" need:"true"`

	// Redirect requests permanently to HTTPS, unless a trusted proxy reports that the client used HTTPS.
	Redirect string `yaml:"redirect" enum:"https"`

	// Networks whose forwarding headers (trusted_headers) and PROXY protocol headers are trusted. Default: none.
	TrustedProxies []Prefix `yaml:"trusted_proxies"`

	// The forwarding headers that your trusted proxies set. sluice ignores the others, because a client could have
	// forged them. The host comes only from a header that is named here. So a file that routes by host needs this list
	// beside trusted_proxies, except with proxy_protocol. Absent: X-Forwarded-For, X-Forwarded-Proto, and Forwarded
	// without its host if there is no X-Forwarded-For.
	TrustedHeaders []string `yaml:"trusted_headers" enum:"X-Forwarded-For|X-Forwarded-Proto|X-Forwarded-Host|Forwarded|X-Real-IP|X-Client-IP|True-Client-IP|CF-Connecting-IP|Fastly-Client-IP|Fly-Client-IP|DO-Connecting-IP|X-Azure-SocketIP|X-Envoy-External-Address|CloudFront-Viewer-Address|CloudFront-Forwarded-Proto|X-Forwarded-Scheme|X-Forwarded-Ssl|Front-End-Https"`

	// Number of addresses at the end of X-Forwarded-For that belong to your own proxies, whatever their values. Use 1
	// behind Google's load balancer, or behind a CDN and a load balancer. Set it only if every request takes that path.
	// Absent: only addresses in trusted_proxies are skipped.
	TrustedHops int `yaml:"trusted_hops" min:"0" max:"8"`

	// Require a PROXY protocol header (version 1 or 2) from trusted_proxies, and take the client's address from it.
	// Their connections are closed if they lack the header. Other connections must not send it.
	ProxyProtocol bool `yaml:"proxy_protocol"`

	// Has no effect. sluice serves HTTP/1.1 and HTTP/2.
	HTTP3 bool `yaml:"http3" retired:"true"`

	// Serve TLS. Absent: plain HTTP.
	TLS *TLS `yaml:"tls"`

	// Has no effect. Both values select sluice's own HTTP server.
	Engine string `yaml:"engine" enum:"auto|nethttp" default:"auto" retired:"true"`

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
	Write Duration `yaml:"write" min:"1ms" default:"60s"`

	// How long a kept-alive connection may wait for its next request. Keep it above the time of your load balancer.
	// Absent: 75s, and 920s for trusted_proxies without proxy_protocol.
	Idle Duration `yaml:"idle" min:"1ms"`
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
