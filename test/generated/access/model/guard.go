package model

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Rules are the rules in CEL that cases use, each with its meaning.
var Rules = map[string]func(Request, Caller) bool{
	`tenant == "acme"`: func(_ Request, c Caller) bool { return c.Tenant == "acme" },
	`tenant != "acme"`: func(_ Request, c Caller) bool { return c.Tenant != "acme" && c.Tenant != "" },
	`request.method == "GET" || "write" in permissions`: func(r Request, c Caller) bool {
		return r.Method == http.MethodGet || slices.Contains(c.Permissions, "write")
	},
	`!request.path.endsWith("/users")`: func(r Request, _ Caller) bool { return !strings.HasSuffix(r.Path, "/users") },
}

// Authorizers say how the authorizers of the cases decide. No cache may change that.
var Authorizers = map[string]func(Request, Caller) bool{
	"factor":           func(_ Request, c Caller) bool { return c.SecondFactor },
	"factor-by-caller": func(_ Request, c Caller) bool { return c.SecondFactor },
	"reader": func(r Request, c Caller) bool {
		harmless := r.Method == http.MethodGet && !strings.HasSuffix(r.Path, "/users")
		return harmless || c.Tenant == "acme"
	},
}

// Naming is the authorizer that names the caller by an OwnSession, and lets others pass without a name.
const Naming = "naming"

func authorizes(authorizer string, r Request, c Caller) bool {
	return authorizer == "" || authorizer == Naming || Authorizers[authorizer](r, c)
}

// User returns what authorizers put into X-User.
func User(c Caller) string { return "user=" + c.Subject }

// door is a route of the file or a rule of an object, with all that applies to it.
type door struct {
	Guard      // with Auth, and with the CORS of the top level
	login      string
	service    string
	serviceFor *ServiceFor
	domain     string // the tenant whose domain the request is for
	storefront bool   // the route has visitors: tenant
	trustsUser bool   // another route to the service has an authorizer
}

// identify returns the verified caller, which is empty for an anonymous one, or why the credential is rejected.
func (d door) identify(r Request, c Caller) (_ Caller, rejection string) {
	if d.Auth == "none" || (d.Authorizer == Naming) != (c.Credential == OwnSession) {
		return Caller{}, ""
	}
	otherOrigin := r.Origin != "" && r.Origin != "https://"+r.Host
	switch c.Credential {
	case None:
		return Caller{}, ""
	case Key:
		if c.Network != "" && !contains([]string{c.Network}, r.Address) {
			return Caller{}, "address of a key"
		}
	case CookieToken:
		if !slices.Contains(d.TokenFrom, "cookie") {
			return Caller{}, ""
		}
		byWildcard := d.shows(r.Origin) && d.CORS.Credentials
		if otherOrigin && !d.trusts(r.Origin) && !byWildcard {
			return Caller{}, "cookie from another origin"
		}
	case Session:
		if c.Login != d.login {
			return Caller{}, ""
		}
		if otherOrigin && r.Method != http.MethodGet && !d.trusts(r.Origin) {
			return Caller{}, "write from another origin"
		}
	}
	switch {
	case c.Invalid, c.OwnProvider && c.Tenant != "globex":
		return Caller{}, "invalid credential"
	case c.Tenant == Suspended:
		return Caller{}, "suspended tenant"
	case c.Tenant != "" && d.domain != "" && c.Tenant != d.domain:
		return Caller{}, "domain of another tenant"
	}
	return c, ""
}

// trusts reports whether pages of an origin may act with their visitor's cookies.
func (d door) trusts(origin string) bool {
	return d.CORS != nil && slices.Contains(d.CORS.Origins, origin)
}

// shows reports whether pages of an origin may read responses.
func (d door) shows(origin string) bool {
	if d.CORS == nil || origin == "" {
		return false
	}
	return slices.ContainsFunc(d.CORS.Origins, func(pattern string) bool {
		return HostMatches(strings.TrimPrefix(pattern, "https://"), strings.TrimPrefix(origin, "https://"))
	})
}

// isFor reports whether a verified caller meets tenants and tiers.
func (d door) isFor(c Caller) bool {
	tenantFits := d.Tenants == nil || slices.Contains(d.Tenants, c.Tenant)
	tierFits := d.Tiers == nil || slices.Contains(d.Tiers, Tiers[c.Tenant])
	return tenantFits && tierFits
}

// admits reports whether the address lists let an address pass.
func (d door) admits(address string) bool {
	if d.IP == nil || contains(d.IP.Allow, address) {
		return true
	}
	if d.IP.Deny == nil {
		return d.IP.Allow == nil
	}
	return !contains(d.IP.Deny, address)
}

func contains(networks []string, address string) bool {
	return slices.ContainsFunc(networks, func(network string) bool {
		return netip.MustParsePrefix(network).Contains(netip.MustParseAddr(address))
	})
}

// decide applies every condition of the door.
func (d door) decide(r Request, sender Caller) []Verdict {
	if !d.admits(r.Address) {
		return reject("ip")
	}
	if d.HTTPSOnly && r.Plain {
		return reject("https_only")
	}
	if r.Preflight {
		return d.decidePreflight(r)
	}
	c, rejection := d.identify(r, sender)
	lacksPermission := slices.ContainsFunc(d.Require, func(p string) bool { return !slices.Contains(c.Permissions, p) })
	switch {
	case rejection != "":
		return reject(rejection)
	case d.Auth == "required" && c.Credential == "":
		return reject("auth")
	case !d.isFor(c):
		return reject("tenants or tiers")
	case lacksPermission:
		return reject("require")
	case !authorizes(d.Authorizer, r, c):
		return reject("authorizer")
	case d.Allow != "" && !Rules[d.Allow](r, c):
		return reject("allow")
	}
	return d.pass(r, c)
}

// decidePreflight follows browsers.md: without cors, the service gets a preflight, and only an authorizer checks it.
// One that names callers is not asked, so it sets no header either.
func (d door) decidePreflight(r Request) []Verdict {
	if d.CORS != nil {
		return reject("preflight")
	}
	r.Method = http.MethodOptions
	d.domain = "" // a preflight has no caller
	if !authorizes(d.Authorizer, r, Caller{}) {
		return reject("authorizer")
	}
	return d.pass(r, Caller{})
}

// pass returns what the service sees of a verified or anonymous caller.
func (d door) pass(r Request, c Caller) []Verdict {
	o := Outcome{Service: d.service, Tenant: c.Tenant, Subject: c.Subject, Token: c.Login == Shop}
	o.Readable = d.shows(r.Origin)
	tenant := c.Tenant
	if c.Credential == "" {
		tenant = d.domain
	}
	if d.Auth == "none" && d.storefront {
		o.Tenant = d.domain
	}
	if d.serviceFor != nil {
		if service := d.serviceFor.Tiers[Tiers[tenant]]; service != "" {
			o.Service = service
		}
		if service := d.serviceFor.Tenants[tenant]; service != "" {
			o.Service = service
		}
	}
	if d.Authorizer != "" && (d.Authorizer != Naming || !r.Preflight) {
		o.User = User(c)
	}
	if d.Authorizer != "" || d.trustsUser {
		return []Verdict{{Outcome: o}}
	}
	asSent := o
	asSent.User = Forged
	return []Verdict{{Outcome: o}, {Outcome: asSent}}
}
