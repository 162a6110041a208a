package keyapi

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// The states of a key. Restrictions to some routes or addresses, and bans with such conditions, leave it active.
const (
	Active    = "active"
	Expired   = "expired"   // 401; also when the key that created it has expired
	Revoked   = "revoked"   // 401: the database still has it, after a restore or a revocation by an earlier version
	Disabled  = "disabled"  // 401 while the key that made it lacks one of its permissions or routes
	Suspended = "suspended" // 403
	Banned    = "banned"    // 403 or 429
)

// AsVerified converts a stored key to the form that the pipeline uses, with the fields that its end depends on.
func AsVerified(k *store.Key) *auth.Key {
	return &auth.Key{
		ID: k.ID, Created: k.CreatedAt, Expires: k.Expires, Routes: k.Routes,
		Identity: auth.Identity{Tenant: k.Tenant, Subject: auth.KeySubjectPrefix + k.ID, Permissions: k.Permissions},
		Maker:    auth.KeyMaker{Key: k.MakerKey()},
	}
}

// withSubjects is AsVerified with the subjects whose bans reach the key.
func withSubjects(k *store.Key, providers auth.Providers) *auth.Key {
	key := AsVerified(k)
	key.Maker.Subjects = k.Subjects(providers.GlobalSubject)
	return key
}

func (g *Group) providers() auth.Providers { return auth.ProvidersOf(&g.InForce().Auth) }

// makersOf returns, by id, the parent keys with which the given keys were created.
func (g *Group) makersOf(c *api.Call, keys []Key) (map[string]*auth.Key, error) {
	var ids []string
	for i := range keys {
		if id := keys[i].MakerKey(); id != "" {
			ids = append(ids, id)
		}
	}
	objects, err := g.Store.GetAll(c.R.Context(), store.KindKey, ids)
	makers := make(map[string]*auth.Key, len(objects))
	providers := g.providers()
	for id, o := range objects {
		if k, err := store.Parse[store.Key](o); err == nil { // else it gives no access
			makers[id] = withSubjects(&k, providers)
		}
	}
	return makers, api.StoreError(store.KindKey, store.Object{}, "", err)
}

// addStates sets the state of keys. It makes the same checks as the request pipeline, in the same order.
func (g *Group) addStates(c *api.Call, keys []Key) error {
	makers, err := g.makersOf(c, keys)
	if err != nil {
		return err
	}
	ids := make([]string, len(keys))
	for i := range keys {
		ids[i] = keys[i].Tenant
	}
	tenants, err := g.Store.GetAll(c.R.Context(), store.KindTenant, ids)
	if err != nil {
		return api.StoreError(store.KindTenant, store.Object{}, "", err)
	}
	now, providers := time.Now(), g.providers()
	view := bans.NewView(g.Bans, bans.NewSet(g.FileBans()))
	stillSuspended := map[string]bool{}
	for _, lost := range g.Store.LostChanges() {
		if lost.Kind == store.KindTenant {
			stillSuspended[lost.ID] = true
		}
	}
	for i := range keys {
		k := &keys[i]
		key, maker := withSubjects(&k.Key, providers), makers[k.MakerKey()]
		tenant, _ := store.Parse[store.Tenant](tenants[k.Tenant]) // without settings it is not suspended
		end, ban := key.End(maker, now), banOfKey(&view, key, maker, now)
		switch {
		case g.Store.KnowsRevoked(k.ID) || (maker != nil && g.Store.KnowsRevoked(k.MakerKey())):
			k.State, k.StateReason = Revoked, reasonOfLost(c, "It was revoked")
		case end != 0:
			k.State, k.StateReason = stateOfEnded(&k.Key, end)
		case tenant.Suspended != "":
			k.State, k.StateReason = Suspended, "Its tenant is suspended: "+tenant.Suspended
		case stillSuspended[k.Tenant]:
			k.State, k.StateReason = Suspended, reasonOfLost(c, "Its tenant is suspended")
		case ban != nil:
			k.State, k.StateReason = Banned, reasonOfBan(c, ban)
		default:
			k.State = Active
		}
	}
	return nil
}

// reasonOfLost completes the sentence about a change that the nodes enforce, although the database has lost it.
func reasonOfLost(c *api.Call, change string) string {
	if c.Customer != nil {
		return change + "."
	}
	return change + ". The database has lost that, but the nodes still enforce it: see sluice cluster lost-change list."
}

func stateOfEnded(k *store.Key, end auth.KeyEnd) (state, reason string) {
	maker := "The key " + k.MakerKey() + ", which made it, "
	switch end {
	case auth.MakerRevoked:
		return Revoked, maker + "was revoked."
	case auth.MakerExpired:
		return Expired, maker + "has expired."
	case auth.MakerWeaker:
		return Disabled, maker + "no longer has all of its permissions and routes."
	}
	return Expired, "The key has expired."
}

// banIdentity returns the identity of a key against which bans are matched. maker is the key that created it, or nil.
func banIdentity(k, maker *auth.Key) *bans.Identity {
	return &bans.Identity{
		Tenant: k.Identity.Tenant, Subject: k.Identity.Subject, Key: k.ID, Makers: bans.Makers(k.Makers(maker)),
	}
}

// banOfKey returns the ban that rejects the requests of a key wherever they come from and go, or nil.
func banOfKey(view *bans.View, k, maker *auth.Key, now time.Time) *bans.Entry {
	id := banIdentity(k, maker)
	ban := view.AfterAuth(id, now)
	if ban == nil || ban.Action == bans.Tarpit || view.AllowsIdentity(id, now) {
		return nil
	}
	return ban
}

// reasonOfBan returns the sentence about a key's ban. Customers do not see the operator's reason.
func reasonOfBan(c *api.Call, ban *bans.Entry) string {
	text := fmt.Sprintf("A ban of %s applies until %s", ban.Target, ban.Until.UTC().Format(time.RFC3339))
	if c.Customer != nil {
		return text + "."
	}
	return text + ": " + ban.Reason
}

// ReachedBy returns the ids of the keys that a ban of t also stops, because its target has made or rotated them.
func (g *Group) ReachedBy(c *api.Call, t bans.Target) (ids []string, _ error) {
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
	if maker == "" || !g.Store.Configured() {
		return nil, nil
	}
	t, err := bans.ParseTarget(strings.Join(conditions, " and "))
	if err != nil {
		return nil, err
	}
	keys, err := keysNear(c, maker, g.providers())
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

// keysNear returns, by id, the candidate keys for a ban of maker, which is a subject or a key id. The result includes
// all keys that mention maker and the keys that were created with those. It may include others.
func keysNear(c *api.Call, maker string, providers auth.Providers) (map[string]*auth.Key, error) {
	words := strings.FieldsFunc(strings.ToLower(maker), func(r rune) bool { return !api.PlainWord(string(r)) })
	keys, tenants := map[string]*auth.Key{}, map[string]bool{}
	add := func(q store.Query) error {
		for o, err := range c.Objects(q) {
			if err != nil {
				return err
			}
			if k, err := store.Parse[store.Key](o); err == nil { // else it gives no access
				keys[k.ID] = withSubjects(&k, providers)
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
