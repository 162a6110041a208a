package model

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file and the next have the life of a platform with self-service: what operators and customers do one after the
// other, and what must be true after each step.

// The operations of a life.
const (
	MakeKey    = "make key"
	RevokeKey  = "revoke key"
	RotateKey  = "rotate key"
	WeakenKey  = "weaken key" // it loses the permission Extra
	RestoreKey = "restore key"
	ExpireKey  = "expire key"
	Ban        = "ban"
	Unban      = "unban"
	Suspend    = "suspend"
	Resume     = "resume"
	Bill       = "set billing id and day"
	Raise      = "raise"
	Delete     = "delete tenant"
	Apply      = "apply"
	Claim      = "claim domain" // a repeated claim has the gateway look for the proof
	Publish    = "publish proof"
	DropDomain = "drop domain"
	GiveDomain = "give domain"
	Look       = "look at requests and usage"
)

// Bounds of self-service in a life.
const (
	MaxKeys    = 5
	MaxDomains = 2
)

// Step is one call. A key is known by the number of the step that makes it.
type Step struct {
	N      int    `json:"n"`
	Op     string `json:"op"`
	Tenant string `json:"tenant,omitempty"` // of the person who calls, or the one that an operator names
	Person string `json:"person,omitempty"` // who calls; with neither this nor ByKey, an operator
	ByKey  int    `json:"by_key,omitempty"`
	Key    int    `json:"key,omitempty"`
	Target string `json:"target,omitempty"` // of a ban: key=N, subject=key:N, subject=TENANT-PERSON or tenant=TENANT
	Domain string `json:"domain,omitempty"`
	Node   int    `json:"node,omitempty"`

	Manages    bool `json:"manages,omitempty"`    // the new key may manage keys
	Idempotent bool `json:"idempotent,omitempty"` // the call has the Idempotency-Key that all such calls have
	Overlap    bool `json:"overlap,omitempty"`
	RevokeMade bool `json:"revoke_made,omitempty"`
	Null       bool `json:"null,omitempty"` // the file has null for what the on-call sets
}

// Subject returns that of the person who calls.
func (s Step) Subject() string { return s.Tenant + "-" + s.Person }

// ByOperator reports whether an operator makes the call.
func (s Step) ByOperator() bool { return s.Person == "" && s.ByKey == 0 }

// Result is what a step must return.
type Result struct {
	Status int   // 0: the step is left out, because it needs something that does not exist
	Named  []int // the keys that the response must list
}

// LifeKey is an API key, also one that was revoked.
type LifeKey struct {
	Tenant     string
	Maker      int      // 0: no key
	People     []string // who have had its text, the present holder last
	TakenOver  bool     // somebody else has rotated it
	ByOperator bool
	Manages    bool
	Extra      bool
	Expired    bool
	Revoked    bool
	Texts      int    // how many it has had
	Overlaps   bool   // the last but one is still valid
	madeBy     string // who has made it with the Idempotency-Key
}

// LifeTenant is what operators have set for a tenant.
type LifeTenant struct {
	HasSettings, Suspended, Billed, Raised bool
	Deletions                              int
}

// TenantsClaim names a claim.
type TenantsClaim struct{ Tenant, Domain string }

// Life is the state between two steps.
type Life struct {
	Keys    map[int]*LifeKey
	Tenants map[string]*LifeTenant
	Bans    map[string]bool
	Domains map[string]string     // the tenant of each
	Claims  map[TenantsClaim]bool // true: DNS has its proof
}

// NewLife returns a life before its first step.
func NewLife(tenants ...string) *Life {
	l := &Life{
		Keys: map[int]*LifeKey{}, Tenants: map[string]*LifeTenant{}, Bans: map[string]bool{},
		Domains: map[string]string{}, Claims: map[TenantsClaim]bool{},
	}
	for _, tenant := range tenants {
		l.Tenants[tenant] = new(LifeTenant)
	}
	return l
}

// State returns the state that lists must show for a key, or "" if they must not have it.
func (l *Life) State(n int) string {
	k := l.Keys[n]
	maker := l.Keys[k.Maker]
	switch {
	case k.Revoked:
		return ""
	case k.Expired, maker != nil && maker.Expired:
		return "expired"
	case maker != nil && k.Extra && !maker.Extra:
		return "disabled"
	case l.Tenants[k.Tenant].Suspended:
		return "suspended"
	case l.Bans["tenant="+k.Tenant] || slices.ContainsFunc(l.targetsOf(n), func(t string) bool { return l.Bans[t] }):
		return "banned"
	}
	return "active"
}

// targetsOf returns the targets whose bans reach a key, but for its tenant.
func (l *Life) targetsOf(n int) []string {
	targets := []string{"key=" + strconv.Itoa(n), "subject=key:" + strconv.Itoa(n)}
	for _, person := range l.Keys[n].People {
		targets = append(targets, "subject="+person)
	}
	if maker := l.Keys[n].Maker; maker != 0 {
		targets = append(targets, l.targetsOf(maker)...)
	}
	return targets
}

// StatusOfState has what a request with a key gets.
var StatusOfState = map[string]int{
	"": 401, "expired": 401, "disabled": 401, "suspended": 403, "banned": 403, "active": 200,
}

// StatusOfText returns what a request with a text of a key gets. The first text has the number 0.
func (l *Life) StatusOfText(n, text int) int {
	k := l.Keys[n]
	if text == k.Texts-1 || (text == k.Texts-2 && k.Overlaps) {
		return StatusOfState[l.State(n)]
	}
	return 401
}

// StatusOfPerson returns what a request with a token gets.
func (l *Life) StatusOfPerson(tenant, person string) int {
	if l.Tenants[tenant].Suspended || l.Bans["tenant="+tenant] || l.Bans["subject="+tenant+"-"+person] {
		return 403
	}
	return 200
}

// KeysWhere returns the keys that are not revoked and meet a condition, in order.
func (l *Life) KeysWhere(wanted func(n int, k *LifeKey) bool) (numbers []int) {
	for _, n := range slices.Sorted(maps.Keys(l.Keys)) {
		if k := l.Keys[n]; !k.Revoked && wanted(n, k) {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

func (l *Life) madeBy(maker int) []int {
	return l.KeysWhere(func(_ int, k *LifeKey) bool { return k.Maker == maker })
}

func (l *Life) hasEnded(n int) bool { return StatusOfState[l.State(n)] == 401 }

// KeyInTarget returns the key that the target of a ban names, or 0.
func KeyInTarget(target string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(strings.TrimPrefix(target, "key="), "subject=key:"))
	return n
}
