package policies

import (
	"context"
	"encoding/json"
	"time"

	"sluice/internal/must"
	"sluice/internal/wait"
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

// saveClaims writes what tokens have said to the database, until ctx ends.
func (p *Policies) saveClaims(ctx context.Context) {
	claims := p.o.Gateway.TenantClaims()
	save := func(ctx context.Context) {
		if !p.Store.Up() {
			return
		}
		var objects []store.Object
		for tenant, c := range claims.Unsaved(claimsBatch) {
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
	warned := false
	for range wait.Ticks(ctx, claimsInterval) {
		save(ctx)
		if claims.Full() && !warned {
			warned = true
			p.o.Log.Warn("the tiers in the tokens of further tenants are not remembered for their API keys; "+
				"set them with sluice tenant set", "count", auth.MaxClaimedTenants)
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	save(last)
}
