package conf

import (
	"encoding/base64"
	"net/netip"
	"net/url"
	"strings"
)

// binding is an address that a setting listens on.
type binding struct {
	path string
	text string
	host string
	port int
}

func (v *validator) listeners() {
	if v.given("listeners") && len(v.doc.Listeners) == 0 && !v.broken("listeners") {
		v.errorf("listeners", `add one, such as {address: ":8080"}`, "there is no listener")
	}
	for i := range v.doc.Listeners {
		l := &v.doc.Listeners[i]
		path := indexPath("listeners", i)
		if l.Redirect != "" && l.TLS != nil {
			v.errorf(path+".redirect", "keep redirect on the plain listener, and tls on another", "a listener with tls cannot redirect to itself")
		}
		if l.HTTP3 && l.TLS == nil && !v.broken(path+".tls") {
			v.errorf(path+".http3", "add tls, or remove http3", "HTTP/3 needs TLS")
		}
		if l.ProxyProtocol && len(l.TrustedProxies) == 0 && !v.broken(path+".trusted_proxies") {
			v.errorf(path+".proxy_protocol", "name the load balancer's networks in trusted_proxies", "nobody is trusted to send a PROXY header")
		}
		for j, p := range l.TrustedProxies {
			if p.IsValid() && p.Bits() == 0 {
				v.warnf(indexPath(path+".trusted_proxies", j), "name the networks of your load balancers", "everybody is trusted, so any client can forge its address")
			}
		}
		if l.TrustedHops > 0 && len(l.TrustedProxies) == 0 && !v.broken(path+".trusted_proxies") {
			v.errorf(path+".trusted_hops", "name the nearest proxy in trusted_proxies", "nobody is trusted to send X-Forwarded-For")
		}
		v.listenerTLS(path+".tls", l.TLS)
	}
	v.bindings()
}

func (v *validator) listenerTLS(path string, t *TLS) {
	if t == nil {
		return
	}
	if len(t.Certificates) == 0 && t.ACME == nil && !v.broken(path+".certificates") && !v.broken(path+".acme") {
		v.errorf(path, "add certificates: [{cert: FILE, key: FILE}], or acme: {domains: [NAME]}", "there is no certificate")
	}
	if t.ACME != nil {
		v.acme(path+".acme", t.ACME)
	}
}

// bindings checks all listening addresses, and that no two of them use the same port. Port 0 means any free
// port.
func (v *validator) bindings() {
	var all []binding
	add := func(path, address string) {
		if v.broken(path) || address == "" {
			return
		}
		host, port, err := hostPort(address)
		if err != nil {
			v.syntax(path, address, err)
			return
		}
		all = append(all, binding{path, address, host, port})
	}
	// Addresses that the file does not set come first, so that a conflict is reported at one that it sets.
	if !v.given("admin.address") {
		add("admin.address", v.doc.Admin.Address)
	}
	if v.doc.Cluster != nil && !v.given("cluster.bind") {
		add("cluster.bind", v.doc.Cluster.Bind)
	}
	for i, l := range v.doc.Listeners {
		add(indexPath("listeners", i)+".address", l.Address)
	}
	if v.given("admin.address") {
		add("admin.address", v.doc.Admin.Address)
	}
	if v.doc.Cluster != nil && v.given("cluster.bind") {
		add("cluster.bind", v.doc.Cluster.Bind)
	}
	for i, b := range all {
		for _, a := range all[:i] {
			if a.overlaps(b) {
				v.errorf(b.path, "choose another port", "%s is already taken by %s (%s)", v.quote(b.path, b.text), a.path, strings.Trim(v.quote(a.path, a.text), `"`))
				break
			}
		}
	}
}

func (b binding) overlaps(other binding) bool {
	if b.port != other.port || b.port == 0 {
		return false
	}
	if strings.EqualFold(b.host, other.host) {
		return true
	}
	one, _ := netip.ParseAddr(b.host)
	two, _ := netip.ParseAddr(other.host)
	if one == two && one.IsValid() {
		return true
	}
	return b.host == "" || other.host == "" ||
		// :: listens on IPv4 too; 0.0.0.0 leaves IPv6 alone.
		one == netip.IPv6Unspecified() || two == netip.IPv6Unspecified() ||
		one == netip.IPv4Unspecified() && !two.Is6() || two == netip.IPv4Unspecified() && !one.Is6()
}

func (v *validator) admin() {
	a := &v.doc.Admin
	host, _, err := hostPort(a.Address)
	public := err == nil && publicHost(host)
	const random = "use at least 16 random characters, such as the output of: openssl rand -hex 32"
	switch token := a.Token.Reveal(); {
	case token == "" || !guessable([]byte(token)):
	case public || a.URL != "" || len(a.Hosts) > 0:
		v.unsafef("admin.token", random, "the token can be guessed, and the admin listener is reachable from outside")
	case len(token) < minToken:
		v.warnf("admin.token", random, "the token is short enough to be guessed")
	default:
		v.warnf("admin.token", random, "the token follows a pattern, so it can be guessed")
	}
	if public {
		v.warnf("admin.address", "write 127.0.0.1:9090 or a private address", "%s is reachable from outside", v.quote("admin.address", a.Address))
	}
	for i, name := range a.Hosts {
		at := indexPath("admin.hosts", i)
		v.syntax(at, name, hostPattern(name))
	}
	if a.URL != "" {
		u, err := webURL(a.URL, "https", "http")
		if err == nil && (strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "") {
			err = &valueError{"has more than a host", "write it as https://sluice.example.com: the page is below /ui there"}
		}
		v.syntax("admin.url", a.URL, err)
	}
	if a.OIDC != nil {
		v.issuerURL("admin.oidc.issuer", a.OIDC.Issuer)
		audience, path := a.OIDC.Audience, "admin.oidc.audience"
		if audience == "" {
			audience, path = a.OIDC.ClientID, "admin.oidc.client_id"
		}
		for i, is := range v.doc.Auth.Issuers {
			if is.Names(a.OIDC.Issuer) && is.Audience == audience && audience != "" {
				v.warnf(path, "make an API of its own for operators at the provider, and name that", "tokens of %s are for the same audience, so a client that has the permission admin is an operator, too", indexPath("auth.issuers", i))
			}
		}
	}
}

// publicHost reports whether a listener on host can be reached from everywhere. For names it returns false,
// because only their owner knows.
func publicHost(host string) bool {
	if host == "" {
		return true
	}
	addr, err := netip.ParseAddr(host)
	return err == nil && !addr.IsLoopback() && !addr.IsPrivate() && !addr.IsLinkLocalUnicast()
}

// dependencies checks the settings for the store, for Redis and for the other nodes.
func (v *validator) dependencies() {
	if s := v.doc.Store; s != nil && s.URL != "" {
		v.database(s.URL.Reveal())
	}
	v.redis()
	if c := v.doc.Cluster; c != nil {
		v.gossipSecret("cluster.secret", c.Secret)
		for i, s := range c.AcceptSecrets {
			v.gossipSecret(indexPath("cluster.accept_secrets", i), s)
		}
		if len(c.AcceptSecrets) > 2 {
			v.errorf("cluster.accept_secrets", "remove those that no node uses any more", "more than two further keys")
		}
		if a := c.Advertise; a != "" && !validAdvertise(a) {
			v.errorf("cluster.advertise", "write an IP address, such as 10.0.0.7 or 10.0.0.7:7946", "%s is not an IP address", v.quote("cluster.advertise", a))
		}
		if len(c.Label) > 63 {
			v.errorf("cluster.label", "shorten it to 63 bytes", "the label is too long")
		}
		for i, address := range c.Join {
			at := indexPath("cluster.join", i)
			if address == "" || validHost(address) {
				continue
			}
			if host, _, err := hostPort(address); err != nil {
				v.syntax(at, address, &valueError{err.Message, "write host:port or a DNS name, such as gw-2:7946"})
			} else if host == "" {
				v.errorf(at, "write host:port or a DNS name, such as gw-2:7946", "%s names no host", v.quote(at, address))
			}
		}
		v.unique("cluster.join", c.Join, strings.ToLower)
	}
}

// database checks the URL of the store. It is secret, so no message quotes it.
func (v *validator) database(address string) {
	const at, hint = "store.url", "write sqlite://FILE or postgres://USER@HOST/DATABASE"
	u, err := url.Parse(address)
	switch {
	case strings.HasPrefix(address, "postgresql+"), strings.HasPrefix(address, "jdbc:postgresql:"):
		v.errorf(at, "begin it with postgres://", "the address names a driver of Python or Java")
	case err != nil || u.Scheme != "sqlite" && u.Scheme != "postgres" && u.Scheme != "postgresql":
		v.errorf(at, hint, "the address is of no known database")
	case u.Host+u.Path == "":
		v.errorf(at, hint, "the address names no database")
	case u.Scheme == "sqlite" &&
		(strings.HasPrefix(address, "sqlite:///.") || u.Host == "" && strings.Count(u.Path, "/") == 1):
		v.warnf(at, "write sqlite://FILE, with two slashes, for a relative name",
			"unlike in SQLAlchemy, this name counts from the root folder")
	case u.Scheme == "sqlite" && u.RawQuery != "":
		v.warnf(at, "remove it", "what follows ? is a part of the file's name")
	case u.Scheme != "sqlite":
		for _, foreign := range []string{"ssl", "schema", "currentSchema", "pgbouncer", "connection_limit"} {
			if u.Query().Has(foreign) {
				v.warnf(at, "write those of libpq, such as sslmode=require and search_path=NAME",
					"PostgreSQL does not take the parameter %s", foreign)
			}
		}
	}
}

// validAdvertise reports whether this address can be sent to other nodes. Names are refused, because a name
// could mean another address on each node.
func validAdvertise(a string) bool {
	if _, err := netip.ParseAddr(a); err == nil {
		return true
	}
	_, err := netip.ParseAddrPort(a)
	return err == nil
}

func (v *validator) gossipSecret(path string, s Secret) {
	if s == "" {
		return
	}
	key, err := base64.StdEncoding.DecodeString(s.Reveal())
	if n := len(key); err != nil || n != 16 && n != 24 && n != 32 {
		v.errorf(path, "use the output of: openssl rand -base64 32", "the key is not 16, 24 or 32 bytes in base64")
	} else if guessable(key) && path == "cluster.secret" {
		v.unsafef(path, "replace it by the output of: openssl rand -base64 32; see sluice cluster keyring",
			"the key is not random, so whoever reaches the cluster's port can join it")
	} else if guessable(key) { // it may be on its way out
		v.warnf(path, "remove it when no node uses it any more", "the key is not random, and others can join with it")
	}
}
