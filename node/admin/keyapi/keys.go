package keyapi

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/node/admin/tenantapi"
	"sluice/node/admin/tenantref"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	InForce    func() *conf.Document
	Store      *store.Store
	RouteNames api.RouteNames
	CheckLimit func(conf.Limit) error // joins all faults of a limit
	Facts      func(id, tier string) tenantref.Facts
	KeyUsed    func(id string) time.Time // when a key was last used on this node
	Bans       *bans.Registry
	FileBans   func() []*bans.Entry // the bans of the current configuration
	// Raise returns a key with the raise of its limit that a body asks for, by the same rules as for tenants.
	Raise func(*api.Call, *tenantapi.RaiseBody, store.Key) (store.Key, error)
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/keys", g.List)
	r.Viewer(api.KeySearch, api.WithBody(g.search))
	r.Admin("POST /api/v1/keys", g.createKey)
	r.Viewer("GET /api/v1/keys/{id}", g.showKey)
	r.Admin("PATCH /api/v1/keys/{id}", g.patchKey)
	r.Admin("POST /api/v1/keys/{id}/rotate", api.WithBody(g.rotateKey))
	r.Operator("POST /api/v1/keys/{id}/raise", api.WithBody(g.raiseKey))
	r.Operator("DELETE /api/v1/keys/{id}/raise", g.endKeyRaise)
	r.Admin("DELETE /api/v1/keys/{id}", api.WithObject(store.KindKey, "id", g.Revoke))
}

// Key is an API key in the API.
type Key struct {
	store.Key
	LastUsed time.Time `json:"last_used,omitzero"`
	Text     string    `json:"key,omitempty"` // the secret; only in the response that creates or rotates it

	State       string `json:"state,omitempty"`        // one of the constants in state.go, such as Active
	StateReason string `json:"state_reason,omitempty"` // of a key that is not active
	// The keys that were created with this key, and those of them that a rotation has revoked. Lists omit both.
	MadeKeys    []string `json:"made_keys,omitempty"`
	RevokedKeys []string `json:"revoked_keys,omitempty"`

	// The tier of its tenant, and one of the constants auth.TierFrom. Lists do not have them.
	Tier       string `json:"tier,omitempty"`
	TierSource string `json:"tier_source,omitempty"`
}

func keyOf(o store.Object) (Key, error) {
	k, err := store.Parse[store.Key](o)
	k.Hash = nil
	if k.Raise != nil && !k.Raise.Until.After(time.Now()) {
		k.Raise = nil
	}
	if k.Rotated != nil {
		k.Rotated.Hash = nil
		if !k.Expires.IsZero() && k.Expires.Before(k.Rotated.Until) { // both secrets end with the key
			k.Rotated.Until = k.Expires
		}
		if !k.Rotated.Until.After(time.Now()) {
			k.Rotated = nil
		}
	}
	return Key{Key: k}, err
}

// List responds with a page of the keys, with their state and their last use.
func (g *Group) List(c *api.Call) error { return g.list(c, c.Query("q"), c.Query("q")) }

// list responds with the keys whose id or name contains text. The database gets only hint, which is a part of text.
func (g *Group) list(c *api.Call, text, hint string) error {
	tenant, q := c.Query("tenant"), strings.ToLower(text)
	query := store.Query{Kind: store.KindKey, Tenant: tenant, Words: api.PlainWords(strings.ToLower(hint))}
	page, err := api.ObjectsOf(c, query, func(o store.Object) (Key, bool, error) {
		k, err := keyOf(o)
		return k, (tenant == "" || k.Tenant == tenant) && strings.Contains(strings.ToLower(k.ID+"\n"+k.Name), q), err
	})
	if err != nil {
		return err
	}
	g.addLastUse(c, page.Items)
	err = g.addStates(c, page.Items)
	return c.Result(page, err)
}

// addLastUse sets when keys were last used on any node.
func (g *Group) addLastUse(c *api.Call, keys []Key) {
	ids := make([]string, len(keys))
	for i := range keys {
		ids[i] = keys[i].ID
	}
	used, _ := g.Store.Used(c.R.Context(), ids) // without the database, show what this node knows
	for i, id := range ids {
		keys[i].LastUsed = slices.MaxFunc([]time.Time{used[id], g.KeyUsed(id)}, time.Time.Compare)
	}
}

// View shows a key with its last use and its state, and with its text unless that is empty.
func (g *Group) View(text string) api.Stored[Key] {
	return api.Stored[Key]{Kind: store.KindKey, Read: func(c *api.Call, o store.Object) (Key, error) {
		k, err := keyOf(o)
		if err != nil {
			return k, err
		}
		k.Text = text
		facts := g.Facts(k.Tenant, "")
		k.Tier, k.TierSource = facts.Tier, facts.TierSource
		one := []Key{k}
		g.addLastUse(c, one)
		err = g.addStates(c, one)
		if c.Mutates() { // the change is committed, and an error would lose the new secret
			err = nil
		}
		return one[0], err
	}}
}

// showKey responds with a key, and the keys that it has made.
func (g *Group) showKey(c *api.Call) error {
	o, err := c.Get(store.KindKey, c.Path("id"))
	if err != nil {
		return err
	}
	k, err := g.View("").Read(c, o)
	if err != nil {
		return err
	}
	k.MadeKeys, err = keysMadeBy(c, &k.Key)
	c.ETag(o.Revision)
	return c.Result(k, err)
}

// Body has the properties of a key that people set.
type Body struct {
	Name        string         `json:"name"`
	Tenant      string         `json:"tenant"`
	Permissions []string       `json:"permissions,omitempty"`
	Routes      []string       `json:"routes,omitempty"`
	Addresses   []netip.Prefix `json:"addresses,omitempty"`
	Limit       *store.Limit   `json:"limit,omitempty"`
	Expires     *time.Time     `json:"expires,omitempty"`
	For         string         `json:"for,omitempty"`
	Notes       string         `json:"notes,omitempty"`
}

// BodyOf returns the body that would set the current properties of k.
func BodyOf(k *store.Key) Body {
	b := Body{Name: k.Name, Tenant: k.Tenant, Permissions: k.Permissions, Routes: k.Routes, Addresses: k.Addresses,
		Limit: k.Limit, Notes: k.Notes}
	if !k.Expires.IsZero() {
		b.Expires = &k.Expires
	}
	return b
}

// maxKeyLifetime is how long a key with an end can last.
const maxKeyLifetime = 10 * 366 * 24 * time.Hour

// ApplyBody sets the properties of k from the body, and returns what is wrong with them.
func (g *Group) ApplyBody(k *store.Key, b *Body) api.Faults {
	var faults api.Faults
	faults.CheckLimit(g.CheckLimit, "#/limit", b.Limit)
	if !auth.ValidTenant(b.Tenant) {
		faults.Member("#/tenant",
			"Is not 1 to 128 visible ASCII characters without quotes, commas, semicolons and brackets.")
	}
	for i, name := range b.Routes {
		if !slices.Contains(k.Routes, name) { // a route that was removed since is not a fault of this change
			faults.CheckRoute(g.RouteNames, fmt.Sprintf("#/routes/%d", i), name, true)
		}
	}
	faults.CheckNetworks("#/addresses", b.Addresses)
	sameExpiry := b.Expires != nil && b.Expires.Equal(k.Expires)
	switch {
	case b.Expires == nil && b.For == "":
		k.Expires = time.Time{}
	case !sameExpiry || b.For != "":
		until, wrong := api.ParseEnd(b.For, b.Expires, maxKeyLifetime)
		k.Expires = until
		for _, f := range wrong {
			faults.Member(strings.Replace(f.Pointer, "until", "expires", 1), f.Detail)
		}
	}
	k.Name = b.Name
	k.Tenant = b.Tenant
	k.Limit = b.Limit
	k.Notes = b.Notes
	k.Permissions = b.Permissions
	k.Routes = b.Routes
	k.Addresses = b.Addresses
	return faults
}

// Prefix returns the prefix of new keys.
func (g *Group) Prefix() (string, error) {
	keys := g.InForce().Auth.APIKeys
	if keys == nil || keys.Prefix == "" {
		return "", api.Conflict("The gateway accepts no API keys: add api_keys: {} to auth in the configuration first.")
	}
	return keys.Prefix, nil
}

func (g *Group) createKey(c *api.Call) error {
	var body newKeyBody
	c.SetSubject(store.KindKey, "")
	check := func(b *newKeyBody) []api.Fault { return g.ApplyBody(new(store.Key), &b.Body) }
	if err := api.DecodeAndCheck(c, &body, check); err != nil {
		return err
	}
	prefix, err := g.Prefix()
	if err != nil {
		return err
	}
	k := store.Key{CreatedAt: time.Now().UTC().Truncate(time.Second), CreatedBy: c.By.Name}
	if faults := g.ApplyBody(&k, &body.Body); len(faults) > 0 {
		return api.Invalid(faults...)
	}
	if body.Text != nil || body.Hash != nil {
		return g.importKey(c, &k, prefix, &body)
	}
	return g.Generate(c, &k, prefix)
}

// idempotentPart is how many of the 12 characters of a key's id are derived from the Idempotency-Key. A repeated call
// finds the key by this prefix. The rest is random, so that a new key never gets the id of a revoked one.
const idempotentPart = 8

// Generate stores k with a new id and a new secret, and responds with them.
func (g *Group) Generate(c *api.Call, k *store.Key, prefix string) error {
	id := auth.NewKeyID()
	if sum, ok := c.IdempotencyHash(); ok {
		text := strings.NewReplacer("-", "a", "_", "b").Replace(base64.RawURLEncoding.EncodeToString(sum[:]))
		id = text[:idempotentPart] + id[idempotentPart:]
		if err := rejectRepetition(c, text[:idempotentPart]); err != nil {
			return err
		}
	}
	text := auth.NewKey(prefix, id)
	hash := auth.HashKey(text)
	k.Hash = hash[:]
	return g.addKey(c, id, text, k)
}

// rejectRepetition makes the call fail with 409 if an earlier call with the same Idempotency-Key has created a key.
// part is the prefix that the id of such a key has.
func rejectRepetition(c *api.Call, part string) error {
	repeated := func(id string) error {
		if !strings.HasPrefix(id, part) {
			return nil
		}
		return api.Conflict("An earlier attempt has already created the key " + id + ". " +
			"Its secret cannot be shown again; rotate the key to get a new one.")
	}
	if !c.DryRun {
		c.Steps = slices.Insert(c.Steps, 0, func(tx *store.Tx) error { return repeated(tx.KeyWithPrefix(part)) })
		return nil
	}
	for o, err := range c.Objects(store.Query{Kind: store.KindKey, Words: []string{strings.ToLower(part)}}) {
		if err := cmp.Or(err, repeated(o.ID)); err != nil {
			return err
		}
	}
	return nil
}

// addKey writes a new key, and responds with it and its text. A dry run responds without the text.
func (g *Group) addKey(c *api.Call, id, text string, k *store.Key) error {
	if !c.DryRun {
		return g.View(text).Write(c, id, store.NoRevision, http.StatusCreated, k)
	}
	if err := c.CheckRevision(store.KindKey, id, store.NoRevision); err != nil {
		return err
	}
	return g.respondWithUnwritten(c, id, k)
}

// respondWithUnwritten responds to a dry run.
func (g *Group) respondWithUnwritten(c *api.Call, id string, k *store.Key) error {
	o := store.Object{Kind: store.KindKey, ID: id, Body: must.JSON(k), UpdatedMS: time.Now().UnixMilli()}
	return c.Result(g.View("").Read(c, o))
}

// Update reads a key, calls change, and writes the key. It responds with the key or, for a DELETE, with 204.
func (g *Group) Update(c *api.Call, view api.Stored[Key], change func(*store.Key) error) error {
	id := c.Path("id")
	match, err := c.IfMatchOrAny()
	if err != nil {
		return err
	}
	c.SetSubject(store.KindKey, id)
	k, err := api.Load[store.Key](c, store.KindKey, id)
	if err != nil {
		return err
	}
	if match == api.AnyRevision {
		match = k.Revision // of two rotations at once only one may succeed
	}
	if err := change(&k); err != nil {
		return err
	}
	if c.DryRun {
		if err := c.CheckRevision(store.KindKey, id, match); err != nil {
			return err
		}
		return g.respondWithUnwritten(c, id, &k)
	}
	if c.R.Method != http.MethodDelete {
		return view.Write(c, id, match, http.StatusOK, store.Body(k))
	}
	if _, err := c.Put(store.KindKey, id, match, http.StatusOK, store.Body(k)); err != nil {
		return err
	}
	return c.NoContent()
}

// patchKey changes the members that the body names, as a merge patch (RFC 7396). null removes one.
func (g *Group) patchKey(c *api.Call) error {
	var patch map[string]any
	c.SetSubject(store.KindKey, c.Path("id"))
	check := func(b *Body) []api.Fault { return g.ApplyBody(new(store.Key), b) }
	if err := api.DecodeAndCheck(c, &patch, check); err != nil {
		return err
	}
	for _, name := range []string{"key", "hash"} {
		if _, given := patch[name]; given {
			return api.BadMember("#/"+name, "Only a rotation changes the text of a key.")
		}
	}
	return g.Update(c, g.View(""), func(k *store.Key) error {
		was, body := BodyOf(k), Body{}
		if patch["for"] != nil { // replaces the old expires
			was.Expires = nil
		}
		if err := api.Patched(c, "POST /api/v1/keys", was, patch, &body, check); err != nil {
			return err
		}
		if body.Tenant != k.Tenant {
			return api.BadMember("#/tenant", "A key cannot change its tenant. Create a new key for the other tenant.")
		}
		return g.ApplyBody(k, &body).Err()
	})
}

func (g *Group) raiseKey(c *api.Call, body tenantapi.RaiseBody) error {
	return g.Update(c, g.View(""), func(k *store.Key) (err error) {
		if k.Limit == nil {
			return api.Conflict("This key has no limit of its own; raise the quota of its tenant instead.")
		}
		*k, err = g.Raise(c, &body, *k)
		return err
	})
}

func (g *Group) endKeyRaise(c *api.Call) error {
	return g.Update(c, g.View(""), func(k *store.Key) error { k.Raise = nil; return nil })
}
