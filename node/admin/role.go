package admin

import (
	"context"
	"slices"
	"time"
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

// Operators authenticates the operators of an identity provider. Operator is called for every token except the
// bootstrap token. It may wait for the provider's keys until ctx ends. The login throttle does not count two
// kinds of errors: one that wraps ErrStaleToken, because the token was valid before, and one that wraps
// ErrNoKeys, because the token cannot be verified.
type Operators interface {
	Operator(ctx context.Context, token string) (Operator, error)
}
