package policies

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

const (
	// claimsInterval is how often a node saves what tokens have said about their tenants.
	claimsInterval = 200 * time.Millisecond
	// claimsBatch is how many tenants it saves then. Other writers wait for the transaction.
	claimsBatch = 500
)

// loadClaims passes what the database knows from tokens to the gateway.
func (p *Policies) loadClaims(objects []store.Object, all bool) {
	saved := map[string]auth.Claimed{}
	for _, o := range objects {
		if o.Kind != store.KindClaims {
			continue
		}
		var claims auth.Claimed
		if o.Body != nil {
			if err := json.Unmarshal(o.Body, &claims); err != nil {
				p.o.Log.Warn("a tenant's claims in the database cannot be read", "object", o.ID, telemetry.KeyError, err)
				continue
			}
		}
		saved[o.ID] = claims
	}
	p.o.Gateway.TenantClaims().Load(saved, all)
}

// saveClaims writes what tokens have said to the database.
func (p *Policies) saveClaims(ctx context.Context) {
	if !p.Store.Up() {
		return
	}
	var objects []store.Object
	for tenant, c := range p.o.Gateway.TenantClaims().Unsaved(claimsBatch) {
		objects = append(objects, store.Object{
			Kind: store.KindClaims, ID: tenant, Body: must.JSON(c), UpdatedMS: time.Now().UnixMilli(),
		})
	}
	if len(objects) == 0 {
		return
	}
	if err := p.Store.Mirror(ctx, objects); err != nil {
		p.o.Log.Debug("the tiers and names of tokens are not in the database yet", telemetry.KeyError, err)
	}
}

// claimsIdleTime is how long a tenant has sent no token before its claims may expire. The database learns of a token up
// to a period late.
const claimsIdleTime = 90*24*time.Hour + auth.ClaimsPeriod

// expireClaims deletes the claims of tenants that have left, when nine tenths of their room are used. Their next token
// would bring the claims back, but other credentials would not, so tenants with such keep theirs.
func (p *Policies) expireClaims(ctx context.Context, now time.Time) error {
	crowded := p.o.Gateway.TenantClaims().Len() >= auth.MaxClaimedTenants*9/10
	if !crowded || p.Store.Applied() == 0 { // the gateway gets the claims before the keys
		return nil
	}
	left := p.o.Gateway.TenantsThatLeft(now.Add(-claimsIdleTime))
	for some := range slices.Chunk(left, claimsBatch) {
		var deletions []store.Object
		for _, tenant := range some {
			deletions = append(deletions, store.Object{Kind: store.KindClaims, ID: tenant, UpdatedMS: now.UnixMilli()})
		}
		if err := p.Store.Mirror(ctx, deletions); err != nil {
			return err
		}
	}
	if len(left) > 0 {
		p.o.Log.Info("the tiers and names from the tokens of tenants that have left are deleted", "count", len(left))
	}
	return nil
}
