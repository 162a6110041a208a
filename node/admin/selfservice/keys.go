package selfservice

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"sluice/node/admin/api"
	"sluice/node/admin/keyapi"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// ownKeyBody has the properties of a key that customers set. [Handler.within] fills in those that are absent.
type ownKeyBody struct {
	Name        string         `json:"name"`
	Permissions *[]string      `json:"permissions"`
	Routes      []string       `json:"routes"`
	Addresses   []netip.Prefix `json:"addresses"`
	Limit       *ownKeyLimit   `json:"limit"`
	Expires     *time.Time     `json:"expires"`
	For         string         `json:"for"`
}

func (s *Handler) createOwnKey(c *api.Call, body ownKeyBody) error {
	c.SetSubject(store.KindKey, "")
	prefix, err := s.deps.Keys.Prefix()
	if err != nil {
		return err
	}
	bound, maker, err := callerAsKey(c)
	if err != nil {
		return err
	}
	k := store.Key{CreatedAt: time.Now().UTC().Truncate(time.Second), CreatedBy: c.By.Name, Maker: maker}
	if bound.CreatedAt.After(k.CreatedAt) { // by another node's clock; no key may seem older than its maker
		k.CreatedAt = bound.CreatedAt
	}
	if err := s.within(c, &bound, "your own credential", &k, &body); err != nil {
		return err
	}
	c.Steps = append(c.Steps, checkCallersKey(c), makeRoomForKey(c))
	return s.deps.Keys.Generate(c, &k, prefix)
}

// callerAsKey returns the caller's own rights in the form of a key, as the upper bound for the keys that it creates.
// maker identifies the caller as the creator of such keys.
func callerAsKey(c *api.Call) (bound store.Key, maker *store.KeyMaker, err error) {
	id := c.Customer.Identity
	maker = &store.KeyMaker{Issuer: id.Issuer, Subject: id.Subject, Key: c.Customer.KeyID}
	if maker.Key == "" {
		return store.Key{Permissions: id.Permissions}, maker, nil
	}
	bound, err = api.Load[store.Key](c, store.KindKey, maker.Key)
	if err != nil || bound.Maker == nil {
		return bound, maker, err
	}
	if bound.Maker.Key != "" { // authentication checks only a key's direct parent, so chains are not allowed
		return bound, nil, api.NotPermitted("A key that another key has made cannot make keys.")
	}
	maker.Issuer, maker.Subject = bound.Holder().Issuer, bound.Holder().Subject
	return bound, maker, nil
}

// checkCallersKey returns a step that fails if the caller's key was revoked or rotated, and this node has not heard of
// it yet. Otherwise the objects that the call creates would outlive the key.
func checkCallersKey(c *api.Call) api.Step {
	return func(tx *store.Tx) error {
		if c.Customer.KeyID == "" {
			return nil
		}
		k, _ := store.Parse[store.Key](tx.Get(store.KindKey, c.Customer.KeyID)) // one that is absent has no hash
		if !bytes.Equal(k.Hash, c.Customer.KeyHash[:]) {
			return api.Conflict("Your key has just been revoked or rotated. Nothing was changed.")
		}
		return nil
	}
}

// maxKeysCounted bounds the keys that are read to count them. It is well above twice the largest keys.max.
const maxKeysCounted = 5000

// makeRoomForKey returns a step that fails if the tenant has the maximum number of keys. Keys that have ended do not
// count. So that they do not pile up, the step keeps only as many ended keys of customers as that maximum, and deletes
// the older ones.
func makeRoomForKey(c *api.Call) api.Step {
	return func(tx *store.Tx) error {
		objects := tx.Owned(store.KindKey, c.Customer.Tenant(), maxKeysCounted)
		keys, verified := []store.Key{}, map[string]*auth.Key{}
		for _, o := range objects {
			if k, err := store.Parse[store.Key](o); err == nil { // else it gives no access
				keys = append(keys, k)
				verified[k.ID] = keyapi.AsVerified(&k)
			}
		}
		now, most := time.Now(), c.Customer.Settings.Keys.Max
		ended := slices.DeleteFunc(slices.Clone(keys), func(k store.Key) bool {
			return verified[k.ID].End(verified[k.MakerKey()], now) == 0
		})
		if len(keys)-len(ended) >= most || len(objects) == maxKeysCounted {
			return api.AsManyAsAllowed(store.KindKey)
		}
		ended = slices.DeleteFunc(ended, func(k store.Key) bool { return k.Maker == nil })
		slices.SortFunc(ended, func(a, b store.Key) int { return cmp.Compare(b.Revision, a.Revision) })
		for _, k := range ended[min(len(ended), most):] {
			if _, err := tx.Put(k.Revision, store.KindKey, k.ID, nil); err != nil {
				return err
			}
		}
		return nil
	}
}

// withOwnKey returns a handler that passes on the key in the path, if the caller may manage it.
func withOwnKey(h func(*api.Call, *store.Key) error) api.Handler {
	return func(c *api.Call) error {
		id := c.Path("id")
		c.SetSubject(store.KindKey, api.Shorten(id))
		k, err := api.Load[store.Key](c, store.KindKey, id)
		if err != nil {
			return err
		}
		if k.Tenant != c.Customer.Tenant() {
			return api.NotFound(store.KindKey, id)
		}
		if own := c.Customer.KeyID; own != "" && (k.Maker == nil || k.Maker.Key != own) {
			return api.NotPermitted("An API key can manage only the keys that it has made.")
		}
		seen, err := c.IfMatch()
		if err == nil && seen > 0 {
			err = c.CheckRevision(store.KindKey, id, seen)
		}
		if err != nil {
			return err
		}
		// The handlers of the admin API read the key again. They must change the revision that was checked here.
		c.R.Header.Set("If-Match", strconv.Quote(strconv.FormatInt(k.Revision, 10)))
		c.Steps = append(c.Steps, checkCallersKey(c))
		return h(c, &k)
	}
}

// restrictOwnKey changes a key, but never adds rights to it, even rights that the caller has, because somebody else may
// hold the key's secret.
func (s *Handler) restrictOwnKey(c *api.Call, was *store.Key) error {
	var body ownKeyBody
	if err := c.Decode(&body); err != nil {
		return err
	}
	return s.deps.Keys.Update(c, s.deps.Keys.View(""), func(k *store.Key) error {
		return s.within(c, was, "the key so far; create a new key for more", k, &body)
	})
}

// rotateOwnKey rotates a key. The caller gets the new secret, so it must already have all permissions of the key.
func (s *Handler) rotateOwnKey(c *api.Call, k *store.Key) error {
	if k.Maker == nil { // an operator created it, and rules and services may trust its id
		return api.NotPermitted("Only the platform can rotate this key. Create a new key, and revoke this one.")
	}
	if !c.Customer.Identity.HasAll(k.Permissions) {
		return api.NotPermitted("The key has permissions that you do not have.")
	}
	var body keyapi.RotationBody
	if err := c.Decode(&body); err != nil {
		return err
	}
	_, caller, err := callerAsKey(c)
	if err != nil {
		return err
	}
	return s.deps.Keys.Rotate(c, body, func(k *store.Key, end auth.KeyEnd) error {
		if end != 0 {
			return keyapi.EndedError(k, end)
		}
		return handOver(k, store.KeyMaker{Issuer: caller.Issuer, Subject: caller.Subject})
	})
}

// maxHolders is how many different people can rotate one key. Each request with the key is checked against their bans.
const maxHolders = 10

// handOver records who receives the new secret of a key. Earlier holders stay on record, so that a ban of one of them
// cannot be escaped by rotating the key.
func handOver(k *store.Key, to store.KeyMaker) error {
	if holder := k.Holder(); holder.Issuer == to.Issuer && holder.Subject == to.Subject {
		return nil
	}
	k.RotatedBy = slices.DeleteFunc(k.RotatedBy, func(holder store.KeyMaker) bool { return holder == to })
	if len(k.RotatedBy) == maxHolders {
		return api.Conflict("Too many people have rotated this key. Create a new key, and then revoke this one.")
	}
	k.RotatedBy = append(k.RotatedBy, to)
	return nil
}

func (s *Handler) revokeOwnKey(c *api.Call, k *store.Key) error {
	return s.deps.Keys.Revoke(c, k.ID, k.Revision)
}

// within sets the properties of k from the body, and returns an error if k then has more rights than bound.
// Restrictions that the body omits are copied from bound, and omitted permissions stay as they are. whose is the phrase
// that describes bound in error messages.
func (s *Handler) within(c *api.Call, bound *store.Key, whose string, k *store.Key, body *ownKeyBody) error {
	b := keyapi.BodyOf(bound)
	b.Tenant = c.Customer.Tenant()
	b.Name = cmp.Or(body.Name, k.Name)
	b.Notes = k.Notes
	b.Permissions = *cmp.Or(body.Permissions, &k.Permissions)
	if len(body.Routes) > 0 {
		b.Routes = body.Routes
	}
	if len(body.Addresses) > 0 {
		b.Addresses = body.Addresses
	}
	if body.Limit != nil {
		b.Limit = new(*cmp.Or(bound.Limit, new(store.Limit)))
		b.Limit.Requests = body.Limit.Requests
		b.Limit.Per = cmp.Or(body.Limit.Per, plan.Window(*b.Limit))
	}
	if body.Expires != nil || body.For != "" {
		b.Expires, b.For = body.Expires, body.For
	}
	var faults api.Faults
	for i, route := range body.Routes {
		if !c.Customer.HasRoute(route) { // the admin API would suggest the routes of other tenants
			faults.Member(fmt.Sprintf("#/routes/%d", i), fmt.Sprintf("There is no route %q.", route))
		}
	}
	superAdmin := slices.Index(b.Permissions, s.deps.InForce().Auth.SuperAdminPermission)
	if body.Permissions != nil && superAdmin >= 0 {
		faults.Member(fmt.Sprintf("#/permissions/%d", superAdmin), "Cannot be given to a key here.")
	}
	if len(faults) > 0 {
		return faults.Err()
	}
	k.Routes, k.Expires = b.Routes, bound.Expires // so that ApplyBody does not validate inherited values again
	if faults := s.deps.Keys.ApplyBody(k, &b); len(faults) > 0 {
		return faults.Err()
	}
	for _, pointer := range excesses(k, bound) {
		faults.Member(pointer, "Is beyond "+whose+".")
	}
	return faults.Err()
}

// excesses returns a JSON pointer for each property in which k allows more than bound.
func excesses(k, bound *store.Key) (pointers []string) {
	for i, permission := range k.Permissions {
		if !slices.Contains(bound.Permissions, permission) {
			pointers = append(pointers, fmt.Sprintf("#/permissions/%d", i))
		}
	}
	for i, route := range k.Routes {
		if len(bound.Routes) > 0 && !slices.Contains(bound.Routes, route) {
			pointers = append(pointers, fmt.Sprintf("#/routes/%d", i))
		}
	}
	for i, network := range k.Addresses {
		contains := func(p netip.Prefix) bool { return p.Bits() <= network.Bits() && p.Contains(network.Addr()) }
		if len(bound.Addresses) > 0 && !slices.ContainsFunc(bound.Addresses, contains) {
			pointers = append(pointers, fmt.Sprintf("#/addresses/%d", i))
		}
	}
	if bound.Limit != nil && k.Limit.Requests > bound.Limit.Requests {
		pointers = append(pointers, "#/limit/requests")
	}
	if bound.Limit != nil && plan.Window(*k.Limit) != plan.Window(*bound.Limit) { // another window begins another count
		pointers = append(pointers, "#/limit/per")
	}
	if !bound.Expires.IsZero() && k.Expires.After(bound.Expires) {
		pointers = append(pointers, "#/expires")
	}
	return pointers
}
