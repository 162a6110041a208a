package api

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"sluice/conf"
	"sluice/tenant/auth"
)

// Role says what an operator may do. Each role includes the lower ones.
type Role uint8

// The roles. The zero value may do nothing.
const (
	RoleNone     Role = iota
	RoleViewer        // sees status, tenants and logs, but nothing secret
	RoleOperator      // reacts to events: bans, bypasses, suspensions, limits of tenants, reloads
	RoleAdmin         // changes what is permanent or gives access: API keys, tiers, gossip keys
)

var roleWords = [...]string{"none", "viewer", "operator", "admin"}

func (r Role) String() string { return roleWords[min(int(r), len(roleWords)-1)] }

// ParseRole returns the role of that name, or RoleNone.
func ParseRole(word string) Role { return Role(max(0, slices.Index(roleWords[:], word))) }

// Operator is the person or tool that makes a call.
type Operator struct {
	Name    string // subject of the token; "bootstrap" for admin.token
	Display string // name for people; "": Name
	Role    Role
	Method  string    // MethodToken or MethodOIDC
	Expires time.Time // of the bearer token; zero: it does not expire, or there is none
}

// Methods by which an operator was authenticated.
const (
	MethodToken = "token"
	MethodOIDC  = "oidc"
)

// Forbidden is the error for an operator whose role is too low.
func Forbidden(by Operator, needed Role) *Error {
	return RoleMissing(fmt.Sprintf("This needs the role %s; %s has the role %s.", needed, by.Name, by.Role))
}

// Customer is the verified caller of self-service.
type Customer struct {
	Identity  *auth.Identity // its credential names a tenant, and has the permissions to read
	KeyID     string         // "": the credential is no API key
	KeyHash   auth.KeyHash   // hash of that key's current secret, as far as this node knows
	Address   netip.Addr
	RequestID string
	LogoutURL string // "": the caller has no session
	Settings  *conf.SelfService
	// HasRoute reports whether the tenant may use a route with this name or path. Other routes are hidden from it.
	HasRoute func(name string) bool
}

// Tenant returns the tenant that the credential names.
func (c *Customer) Tenant() string { return c.Identity.Tenant }

// CustomerRole is the role of customers in the audit log.
const CustomerRole = "customer"
