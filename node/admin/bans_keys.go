package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// addReachedKeys names the API keys that a ban reaches because its subject or key has made or rotated them. A ban must
// work without the database, so a failure is only a warning.
func (c *call) addReachedKeys(b *Ban, e *bans.Entry) {
	ctx, cancel := context.WithTimeout(c.r.Context(), lookupTimeout)
	defer cancel()
	brief := *c
	brief.r = c.r.WithContext(ctx)
	var err error
	b.Keys, err = brief.keysReachedBy(e.Target)
	switch {
	case err != nil:
		c.warn("The ban also reaches the API keys that its target has made. They cannot be listed at the moment.")
	case len(b.Keys) > 0:
		c.warn("The ban also reaches these API keys, which its target has made or rotated: " + listed(b.Keys) + ".")
	}
}

func (c *call) keysReachedBy(t bans.Target) (ids []string, _ error) {
	var conditions []string // those about the caller's identity
	var maker string
	for _, part := range t.Parts() {
		if part.Kind == bans.Subject || part.Kind == bans.Key {
			maker = strings.TrimPrefix(part.Value, auth.KeySubjectPrefix)
		} else if part.Kind != bans.Tenant {
			continue
		}
		conditions = append(conditions, part.String())
	}
	if maker == "" || !c.s.deps.Store.Configured() {
		return nil, nil
	}
	t, err := bans.ParseTarget(strings.Join(conditions, " and "))
	if err != nil {
		return nil, err
	}
	keys, err := c.keysNear(maker)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	view := bans.NewView(nil, bans.NewSet([]*bans.Entry{bans.FromConfig(t, bans.Block, "", now.Add(time.Hour))}))
	for id, k := range keys {
		if id != maker && banOfKey(&view, k, keys[k.Maker.Key], now) != nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// keysNear returns at least the keys that mention a subject or an id, and those that they made, by their ids.
func (c *call) keysNear(maker string) (map[string]*auth.Key, error) {
	words := strings.FieldsFunc(strings.ToLower(maker), func(r rune) bool { return !plainWord(string(r)) })
	keys, tenants := map[string]*auth.Key{}, map[string]bool{}
	add := func(q store.Query) error {
		for o, err := range c.objects(q) {
			if err != nil {
				return err
			}
			if k, err := store.Parse[store.Key](o); err == nil { // else it gives no access
				keys[k.ID] = asVerified(&k)
			}
		}
		return nil
	}
	if err := add(store.Query{Kind: store.KindKey, Words: words}); err != nil {
		return nil, err
	}
	for _, k := range keys {
		if slices.Contains(k.Maker.Subjects, maker) {
			tenants[k.Identity.Tenant] = true
		}
	}
	for tenant := range tenants {
		if err := add(store.Query{Kind: store.KindKey, Tenant: tenant, Words: []string{`"maker":`}}); err != nil {
			return nil, err
		}
	}
	return keys, nil
}
