package model

import (
	"cmp"
	"net/http"
	"slices"
)

// SelfService is that block of the file. In every case it is at /account, any credential of a tenant may read, and
// keys need the permission write.
type SelfService struct {
	Host  string `json:"host,omitempty"`
	CORS  *CORS  `json:"cors,omitempty"`
	Login string `json:"login,omitempty"` // the application that names its route
}

// The operations that cases call: one that reads, and one that would change a key.
const (
	AccountPath = "/account/api/v1/account"
	KeyPath     = "/account/api/v1/keys/none"
)

// SelfServiceName stands in an [Outcome] for self-service, which has admitted the caller.
const SelfServiceName = "self-service"

// takes reports whether a request is for self-service, whatever routes there are. s may be nil.
func (s *SelfService) takes(r Request) bool {
	return s != nil && HostMatches(s.Host, r.Host) && PathMatches("/account/*", r.Path)
}

// decideSelfService follows self-service.md.
func decideSelfService(f File, r Request, sender Caller) []Verdict {
	s := f.SelfService
	d := doorOf(f, Route{Login: s.Login, Guard: Guard{CORS: cmp.Or(s.CORS, f.CORS)}}, r)
	c, rejection := d.identify(r, sender)
	otherOrigin := r.Origin != "" && r.Origin != "https://"+r.Host
	reads := r.Method == http.MethodGet && r.Path == AccountPath
	changes := r.Method == http.MethodDelete && r.Path == KeyPath
	switch {
	case r.Preflight:
		return reject("preflight")
	case rejection != "":
		return reject("self-service: " + rejection)
	case c.Tenant == "":
		return reject("self-service: no tenant")
	case c.Credential == Session && otherOrigin && !d.trusts(r.Origin):
		return reject("self-service: read from another origin")
	case reads:
		seen := Outcome{Service: SelfServiceName, Tenant: c.Tenant, Subject: c.Subject, Readable: d.shows(r.Origin)}
		return []Verdict{{Outcome: seen}}
	case !changes:
		return reject("self-service: no such operation")
	case !slices.Contains(c.Permissions, "write"):
		return reject("self-service: permission")
	}
	return []Verdict{{Outcome: Outcome{Service: SelfServiceName, Readable: d.shows(r.Origin)}}}
}
