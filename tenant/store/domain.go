package store

import (
	"crypto/rand"
	"strings"
	"time"
)

// KindDomain is the kind of the domains of tenants. The id is the name, so a domain has one tenant.
const KindDomain = "domain"

// Domain is a host name or wildcard whose requests are those of a tenant.
type Domain struct {
	Name     string `json:"name,omitempty"` // in lower case and ASCII
	Tenant   string `json:"tenant"`
	Proxied  bool   `json:"proxied,omitempty"` // it leads here through another proxy, so its addresses say nothing
	Revision int64  `json:"revision,omitempty"`
	// Proven is when the tenant proved its claim. Zero: an operator has added the domain, or an earlier version.
	Proven time.Time `json:"proven,omitzero"`
	Update
}

// KindDomainClaim is the kind of claims to domains. Several tenants can claim one name. Earlier versions ignore them.
const KindDomainClaim = "domain-claim"

// DomainClaim is a domain that a tenant has asked for by self-service, and not proven yet. It reserves nothing.
type DomainClaim struct {
	Name     string    `json:"name"`
	Tenant   string    `json:"tenant"`
	Token    string    `json:"token"` // for the TXT record; each claim has a new one
	Expires  time.Time `json:"expires"`
	Revision int64     `json:"revision,omitempty"`
	Update
}

// claimLifetime is how long a tenant has for its proof.
const claimLifetime = 7 * 24 * time.Hour

// NewDomainClaim returns a claim with a new token.
func NewDomainClaim(name, tenant string, now time.Time) DomainClaim {
	return DomainClaim{
		Name: name, Tenant: tenant, Token: strings.ToLower(rand.Text()),
		Expires: now.Add(claimLifetime).UTC().Truncate(time.Second),
	}
}

// DomainClaimID returns the id of a tenant's claim. Neither a name nor a tenant has a space.
func DomainClaimID(name, tenant string) string { return name + " " + tenant }

// ID returns the id of the claim's object.
func (c *DomainClaim) ID() string { return DomainClaimID(c.Name, c.Tenant) }

func (c *DomainClaim) setID(_ string, revision int64) { c.Revision = revision }

func (d *Domain) setID(id string, revision int64) { d.Name, d.Revision = id, revision }

// The statuses of a domain.
const (
	DomainWaiting = "waiting_for_dns"
	DomainQueued  = "queued"
	DomainFailed  = "failed"
	DomainActive  = "active"
	DomainGivenUp = "given_up"
)

// DomainReport is a domain with how far it has come.
type DomainReport struct {
	Domain
	Unicode  string      `json:"unicode,omitempty"` // of an international name
	Status   string      `json:"status"`
	Message  string      `json:"message"`          // for the customer
	Detail   string      `json:"detail,omitempty"` // for the operator
	Records  []DNSRecord `json:"records"`
	Expected time.Time   `json:"expected,omitzero"` // when the certificate is expected, while it is queued
	NextTry  time.Time   `json:"next_try,omitzero"`
	Expires  time.Time   `json:"expires,omitzero"`
	Renews   time.Time   `json:"renews,omitzero"`
	// ClaimExpires is set while the domain is only claimed: the tenant must prove it until then.
	ClaimExpires time.Time `json:"claim_expires,omitzero"`
}

// DNSRecord is a record that a customer must set.
type DNSRecord struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Value string `json:"value"`
}

// DomainQueue says how many certificates wait to be ordered, and how long that takes.
type DomainQueue struct {
	Domains  map[string]int `json:"domains"` // by status
	Renewals int            `json:"renewals"`
	New      int            `json:"new"`
	Seconds  int64          `json:"seconds"`           // until all are issued, with those that the caller wants to add
	Limit    string         `json:"limit,omitempty"`   // of orders, in words
	Paused   string         `json:"paused,omitempty"`  // why nothing is ordered now
	Account  string         `json:"account,omitempty"` // its URL at the CA
}
