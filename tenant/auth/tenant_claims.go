package auth

import (
	"cmp"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/shardmap"
)

// Age orders tokens. The greater one is the newer token.
type Age struct {
	IssuedSec  int64 `json:"issued"`   // iat, as Unix time; when it is absent or in the future, the time of VerifiedNS
	VerifiedNS int64 `json:"verified"` // when a node verified the token; it orders the tokens of one second
}

func (a Age) compare(b Age) int {
	return cmp.Or(cmp.Compare(a.IssuedSec, b.IssuedSec), cmp.Compare(a.VerifiedNS, b.VerifiedNS))
}

// Claim is what the newest token with some claim says. The zero value says nothing.
type Claim struct {
	Value string `json:"value"`
	Age
}

// replaces reports whether c is from a newer token than was. All nodes must come to the same result, so the values
// decide between tokens of the same age.
func (c Claim) replaces(was Claim) bool {
	if c.Value == "" || was.Value == "" {
		return c.Value != ""
	}
	return cmp.Or(c.compare(was.Age), cmp.Compare(c.Value, was.Value)) > 0
}

// Claimed is what the tokens of a tenant say about it.
type Claimed struct {
	Tier Claim `json:"tier,omitzero"`
	Name Claim `json:"name,omitzero"`
}

// with returns the newer of each claim.
func (c Claimed) with(other Claimed) Claimed {
	if other.Tier.replaces(c.Tier) {
		c.Tier = other.Tier
	}
	if other.Name.replaces(c.Name) {
		c.Name = other.Name
	}
	return c
}

// Verified returns when a node verified the newest of the tokens.
func (c Claimed) Verified() time.Time { return time.Unix(0, max(c.Tier.VerifiedNS, c.Name.VerifiedNS)) }

// ClaimsPeriod is how often tokens that repeat the known values are saved, so that the database tells who has left.
const ClaimsPeriod = 30 * 24 * time.Hour

// saysTheSame compares the values, and the periods in which they were verified.
func (c Claimed) saysTheSame(other Claimed) bool {
	samePeriod := c.Verified().Truncate(ClaimsPeriod).Equal(other.Verified().Truncate(ClaimsPeriod))
	return samePeriod && c.Tier.Value == other.Tier.Value && c.Name.Value == other.Name.Value
}

// MaxClaimedTenants is for how many tenants a node remembers what their tokens say.
const MaxClaimedTenants = 250_000

// TenantClaims remembers the tier and the name in the newest tokens of each tenant, so that they also hold for its API
// keys, its certificates and its other tokens. The zero value is empty, and safe for concurrent use.
//
// Nodes share it through the database: see [TenantClaims.Unsaved] and [TenantClaims.Load]. They write without reading
// first. When a node overwrites newer claims that way, a node that has those writes them again.
//
// A request takes the lock only for a new tenant, when its token changes a value, or once in [ClaimsPeriod].
type TenantClaims struct {
	tenants atomic.Pointer[shardmap.Map[*claimedTenant]] // nil: there are none
	full    atomic.Bool                                  // a tenant found no room, and there is none yet

	mu      sync.Mutex          // held to replace tenants
	unsaved map[string]struct{} // guarded by mu; the tenants of which the database says something else
}

type claimedTenant struct {
	now   atomic.Pointer[Claimed] // never nil
	saved Claimed                 // guarded by TenantClaims.mu; what the database has
}

// merge adds claims, and reports whether the tenant now says something else.
func (t *claimedTenant) merge(claims Claimed) bool {
	for {
		was := t.now.Load()
		merged := was.with(claims)
		if merged == *was {
			return false
		}
		if t.now.CompareAndSwap(was, new(merged)) {
			return !merged.saysTheSame(*was)
		}
	}
}

func (c *TenantClaims) all() *shardmap.Map[*claimedTenant] {
	if tenants := c.tenants.Load(); tenants != nil {
		return tenants
	}
	return &noClaims
}

var noClaims shardmap.Map[*claimedTenant]

// Of returns what the tokens of a tenant say. c may be nil.
func (c *TenantClaims) Of(tenant string) Claimed {
	if c == nil {
		return Claimed{}
	}
	if t, ok := c.all().Get(tenant); ok {
		return *t.now.Load()
	}
	return Claimed{}
}

// All yields every tenant with what its tokens say, in random order.
func (c *TenantClaims) All() iter.Seq2[string, Claimed] {
	return func(yield func(string, Claimed) bool) {
		for tenant, t := range c.all().All() {
			if !yield(tenant, *t.now.Load()) {
				return
			}
		}
	}
}

// Len returns the number of tenants.
func (c *TenantClaims) Len() int { return c.all().Len() }

// Tenants returns the ids of the tenants. A shard also gets a new version when a value of one of its tenants changes.
func (c *TenantClaims) Tenants() shardmap.Keys { return c.all() }

// TierOf returns the tier in the newest token of the identity's tenant, or "" when none has named one. That may be the
// identity's own token, whose claims are then remembered. Those of an identity without an issuer are not. c may be nil.
func (c *TenantClaims) TierOf(id *Identity) string {
	known := c.Of(id.Tenant)
	own := Claimed{Tier: Claim{id.Tier, id.Age}, Name: Claim{id.TenantName, id.Age}}
	newest := known.with(own)
	if newest != known && id.Issuer != "" && c != nil {
		c.learn(id.Tenant, own)
	}
	return newest.Tier.Value
}

func (c *TenantClaims) learn(tenant string, claims Claimed) {
	t, known := c.all().Get(tenant)
	if known && !t.merge(claims) {
		return
	}
	if !known && c.all().Len() >= MaxClaimedTenants {
		if !c.full.Load() {
			c.full.Store(true)
		}
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t, known = c.all().Get(tenant)
	if !known {
		t = newClaimedTenant(claims)
	}
	t.merge(claims)
	c.tenants.Store(new(c.all().With(map[string]*claimedTenant{tenant: t}))) // also a known one: see Tenants
	c.compareLocked(tenant, t)
}

func newClaimedTenant(claims Claimed) *claimedTenant {
	t := new(claimedTenant)
	t.now.Store(&claims)
	return t
}

// compareLocked notes whether the database says the same about a tenant as this node.
func (c *TenantClaims) compareLocked(tenant string, t *claimedTenant) {
	if t.now.Load().saysTheSame(t.saved) {
		delete(c.unsaved, tenant)
		return
	}
	if c.unsaved == nil {
		c.unsaved = map[string]struct{}{}
	}
	c.unsaved[tenant] = struct{}{}
}

// Load takes what the database has. The zero value stands for a deleted tenant, which is forgotten. With all, the
// database has nothing else, for example after a restore; what only this node knows is then saved again.
func (c *TenantClaims) Load(saved map[string]Claimed, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	tenants := c.all()
	added := map[string]*claimedTenant{}
	var deleted []string
	for tenant, claims := range saved {
		t, known := tenants.Get(tenant)
		switch {
		case claims == Claimed{}:
			if known && t.saved != claims { // otherwise this node has learnt of it after the deletion
				deleted = append(deleted, tenant)
				delete(c.unsaved, tenant)
			}
		case known:
			if t.merge(claims) {
				added[tenant] = t // see Tenants
			}
			t.saved = claims
			c.compareLocked(tenant, t)
		default:
			added[tenant] = newClaimedTenant(claims)
			added[tenant].saved = claims
		}
	}
	if all {
		for tenant, t := range tenants.All() {
			if _, there := saved[tenant]; !there {
				t.saved = Claimed{}
				c.compareLocked(tenant, t)
			}
		}
	}
	if len(added)+len(deleted) > 0 {
		c.tenants.Store(new(tenants.With(added, deleted...)))
	}
	if c.Len() < MaxClaimedTenants {
		c.full.Store(false)
	}
}

// Unsaved returns up to most tenants of which the database says something else. They stay unsaved until
// [TenantClaims.Load] brings the same values.
func (c *TenantClaims) Unsaved(most int) map[string]Claimed {
	c.mu.Lock()
	defer c.mu.Unlock()
	batch := map[string]Claimed{}
	for tenant := range c.unsaved {
		if len(batch) == most {
			break
		}
		batch[tenant] = c.Of(tenant)
	}
	return batch
}

// Trouble returns an error while the claims of further tenants are not remembered.
func (c *TenantClaims) Trouble() error {
	if !c.full.Load() {
		return nil
	}
	return fmt.Errorf("the tiers in the tokens of %d tenants are remembered, and those of further tenants do not "+
		"apply to their API keys and certificates; set them with sluice tenant set", MaxClaimedTenants)
}
