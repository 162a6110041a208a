package store

import (
	"net/netip"
)

// Kinds of objects for the defence against attacks.
const (
	KindAddressList  = "address-list"
	KindSecurityRule = "security-rule"
)

// AddressList refuses or always admits networks, in addition to the lists of the configuration.
type AddressList struct {
	Name     string         `json:"name"`
	Revision int64          `json:"revision,omitempty"`
	Action   string         `json:"action"` // deny or allow
	Networks []netip.Prefix `json:"networks"`
	Route    string         `json:"route,omitempty"` // name or path; absent: every route
	Reason   string         `json:"reason"`
	Update
}

// SecurityRule changes how the firewall inspects some requests: it disables the rules that Rule or Tag names,
// or it sets Mode or Threshold.
type SecurityRule struct {
	Name      string `json:"name"`
	Revision  int64  `json:"revision,omitempty"`
	Route     string `json:"route,omitempty"`  // name or path; absent: every route
	Tenant    string `json:"tenant,omitempty"` // absent: every tenant
	Rule      int    `json:"rule,omitempty"`
	Tag       string `json:"tag,omitempty"`
	Argument  string `json:"argument,omitempty"` // absent: all
	Mode      string `json:"mode,omitempty"`     // off, detect or block
	Threshold int    `json:"threshold,omitempty"`
	Reason    string `json:"reason"`
	Update
}

// Excludes reports whether r disables rules of the firewall. Otherwise it sets how the firewall works.
func (r *SecurityRule) Excludes() bool { return r.Rule != 0 || r.Tag != "" }

func (l *AddressList) setID(id string, revision int64) { l.Name, l.Revision = id, revision }

func (r *SecurityRule) setID(id string, revision int64) { r.Name, r.Revision = id, revision }
