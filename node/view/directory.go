package view

import (
	"context"
	"sync"

	"sluice/internal/shardmap"
	"sluice/node/admin/tenantref"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// KnownHere implements [tenantref.Directory].
func (t *Tenancy) KnownHere(id string) bool {
	return !t.d.LastSeen.Last(id).IsZero() || t.d.Gateway.TenantClaims().Of(id) != auth.Claimed{}
}

// NameOf returns the name that an operator has given to a tenant, or else the name in its tokens, or "".
func (t *Tenancy) NameOf(id string) string {
	policies := t.d.Gateway.TenantPolicies()
	if settings, _ := settingsOf(&policies, id); settings.Name != "" {
		return settings.Name
	}
	return t.d.Gateway.TenantClaims().Of(id).Name.Value
}

// KnownInCluster implements [tenantref.Directory].
func (t *Tenancy) KnownInCluster(ctx context.Context, id string) bool {
	responses, _ := t.topic.Ask(ctx, &tenancyRequest{Knows: id})
	for _, a := range responses {
		if a.Knows {
			return true
		}
	}
	return false
}

// SentJWT returns those of the tenants of which any node remembers a JWT of the last day.
func (t *Tenancy) SentJWT(ctx context.Context, ids []string) (senders []string) {
	responses, _ := t.topic.Ask(ctx, &tenancyRequest{SentJWT: ids})
	for _, a := range responses {
		senders = append(senders, a.SentJWT...)
	}
	return distinct(senders)
}

// Known implements [tenantref.Directory].
func (t *Tenancy) Known(s tenantref.Search) (known []tenantref.KnownTenant) {
	settings := t.d.Gateway.TenantPolicies()
	keys := t.d.Gateway.Keys().Entries()
	claims := t.d.Gateway.TenantClaims()
	matches, found := s.Matcher(), map[string]bool{}
	t.bySettings.find(found, matches, &settings, func(id string, was tenantWords) tenantWords {
		o, _ := settings.Get(id)
		change := [2]int64{o.Revision, o.UpdatedMS} // a restored database uses revisions again
		if was.change == change {
			return was
		}
		one, configured := settingsOf(&settings, id)
		if !configured {
			return tenantWords{}
		}
		return tenantWords{tenantref.WordOf(id), tenantref.WordOf(one.Name), change}
	})
	t.byKeys.find(found, matches, keys, func(id string, _ tenantWords) tenantWords {
		key, _ := keys.Get(id)
		return tenantWords{id: tenantref.WordOf(key.Tenant)}
	})
	t.byClaims.find(found, matches, claims.Tenants(), func(id string, _ tenantWords) tenantWords {
		return tenantWords{id: tenantref.WordOf(id), name: tenantref.WordOf(claims.Of(id).Name.Value)}
	})
	t.byRequests.find(found, matches, t.d.LastSeen.Names(), func(id string, _ tenantWords) tenantWords {
		return tenantWords{id: tenantref.WordOf(id)}
	})
	for id := range found {
		one, _ := settingsOf(&settings, id)
		known = append(known, tenantref.KnownTenant{ID: id, Name: one.Name, TokenName: claims.Of(id).Name.Value})
	}
	return known
}

// settingsOf returns the settings of a tenant, and whether it has any that can be read. The gateway reports a fault.
func settingsOf(objects *shardmap.Map[*store.Object], id string) (store.Tenant, bool) {
	o, _ := objects.Get(id)
	if o == nil || o.Body == nil {
		return store.Tenant{}, false
	}
	settings, err := store.Parse[store.Tenant](*o)
	return settings, err == nil
}

// wordIndex has the ids and names of the tenants in a map, prepared for searches. The zero value is empty.
type wordIndex struct {
	mu       sync.Mutex // guards the fields below
	versions [shardmap.Shards]uint64
	shards   [shardmap.Shards][]tenantWords
}

type tenantWords struct {
	id, name tenantref.Word
	change   [2]int64 // identifies the settings from which name was read
}

// find adds the tenants of a map that match to found. It first reads the shards that have changed since the last call.
// read returns the tenant for a key of the map, or the zero value. It gets its last result with the key as id, if any.
func (x *wordIndex) find(
	found map[string]bool, matches func(id, name tenantref.Word) bool,
	m shardmap.Keys, read func(key string, was tenantWords) tenantWords,
) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range x.shards {
		if keys, version := m.Shard(i); version != x.versions[i] {
			x.versions[i] = version
			was := make(map[string]tenantWords, len(x.shards[i]))
			for _, t := range x.shards[i] {
				was[t.id.String()] = t
			}
			x.shards[i] = x.shards[i][:0]
			for key := range keys {
				if t := read(key, was[key]); t != (tenantWords{}) {
					x.shards[i] = append(x.shards[i], t)
				}
			}
		}
		for _, t := range x.shards[i] {
			if matches(t.id, t.name) {
				found[t.id.String()] = true
			}
		}
	}
}

// Facts implements [tenantref.Directory].
func (t *Tenancy) Facts(id, tier string) (facts tenantref.Facts) {
	claimed := t.d.Gateway.TenantClaims().Of(id)
	facts.TokenTier = claimed.Tier.Value
	facts.TokenName = claimed.Name.Value
	facts.Tier, facts.TierSource = t.d.Gateway.TenantTier(id, tier)
	if set := t.d.Gateway.SetTier(id); set != facts.Tier {
		facts.MissingTier = set
	}
	return facts
}
