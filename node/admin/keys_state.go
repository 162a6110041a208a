package admin

import (
	"fmt"
	"time"

	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// The states of a key. Restrictions to some routes or addresses, and bans with such conditions, leave it active.
const (
	KeyActive    = "active"
	KeyExpired   = "expired"   // 401; also when the key that made it has
	KeyRevoked   = "revoked"   // 401: an earlier version has revoked the key that made it, and left this one
	KeyDisabled  = "disabled"  // 401 while the key that made it lacks one of its permissions or routes
	KeySuspended = "suspended" // 403
	KeyBanned    = "banned"    // 403 or 429
)

// asVerified returns what of a key decides whether it has ended, and whose bans reach it.
func asVerified(k *store.Key) *auth.Key {
	return &auth.Key{
		ID: k.ID, Created: k.CreatedAt, Expires: k.Expires, Routes: k.Routes,
		Identity: auth.Identity{Tenant: k.Tenant, Subject: auth.KeySubjectPrefix + k.ID, Permissions: k.Permissions},
		Maker:    auth.KeyMaker{Key: k.MakerKey(), Subjects: k.Subjects()},
	}
}

// makersOf returns the keys that have made some keys, by their ids.
func (c *call) makersOf(keys []Key) (map[string]*auth.Key, error) {
	var ids []string
	for i := range keys {
		if id := keys[i].MakerKey(); id != "" {
			ids = append(ids, id)
		}
	}
	objects, err := c.s.deps.Store.GetAll(c.r.Context(), store.KindKey, ids)
	makers := make(map[string]*auth.Key, len(objects))
	for id, o := range objects {
		if k, err := store.Parse[store.Key](o); err == nil { // else it gives no access
			makers[id] = asVerified(&k)
		}
	}
	return makers, storeError(store.KindKey, store.Object{}, "", err)
}

// addStates sets the state of keys. It asks what the request pipeline asks, in the same order.
func (c *call) addStates(keys []Key) error {
	makers, err := c.makersOf(keys)
	if err != nil {
		return err
	}
	ids := make([]string, len(keys))
	for i := range keys {
		ids[i] = keys[i].Tenant
	}
	tenants, err := c.s.deps.Store.GetAll(c.r.Context(), store.KindTenant, ids)
	if err != nil {
		return storeError(store.KindTenant, store.Object{}, "", err)
	}
	now := time.Now()
	view := bans.NewView(c.s.deps.Bans, bans.NewSet(c.s.deps.Gateway.FileBans()))
	for i := range keys {
		k := &keys[i]
		key, maker := asVerified(&k.Key), makers[k.MakerKey()]
		tenant, _ := store.Parse[store.Tenant](tenants[k.Tenant]) // without settings it is not suspended
		end, ban := key.End(maker, now), banOfKey(&view, key, maker, now)
		switch {
		case end != 0:
			k.State, k.StateReason = stateOfEnded(&k.Key, end)
		case tenant.Suspended != "":
			k.State, k.StateReason = KeySuspended, "Its tenant is suspended: "+tenant.Suspended
		case ban != nil:
			k.State, k.StateReason = KeyBanned, c.reasonOfBan(ban)
		default:
			k.State = KeyActive
		}
	}
	return nil
}

func stateOfEnded(k *store.Key, end auth.KeyEnd) (state, reason string) {
	maker := "The key " + k.MakerKey() + ", which made it, "
	switch end {
	case auth.MakerRevoked:
		return KeyRevoked, maker + "was revoked."
	case auth.MakerExpired:
		return KeyExpired, maker + "has expired."
	case auth.MakerWeaker:
		return KeyDisabled, maker + "no longer has all of its permissions and routes."
	}
	return KeyExpired, "The key has expired."
}

// banIdentity returns a key as bans name it. maker is the key that made it, or nil.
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

// reasonOfBan words a ban. Customers do not learn what operators have noted about it.
func (c *call) reasonOfBan(ban *bans.Entry) string {
	text := fmt.Sprintf("A ban of %s applies until %s", ban.Target, ban.Until.UTC().Format(time.RFC3339))
	if c.customer != nil {
		return text + "."
	}
	return text + ": " + ban.Reason
}
