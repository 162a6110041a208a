package admin

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Key is an API key in the API.
type Key struct {
	store.Key
	LastUsed time.Time `json:"last_used,omitzero"`
	Text     string    `json:"key,omitempty"` // only in the response to the call that makes or rotates it

	State       string `json:"state,omitempty"`        // one of the constants Key…
	StateReason string `json:"state_reason,omitempty"` // of a key that is not active
	// The keys that it has made, and those that a rotation has revoked. Lists do not have them.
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
		if !k.Rotated.Until.After(time.Now()) {
			k.Rotated = nil
		}
	}
	return Key{Key: k}, err
}

func (s *Server) listKeys(c *call) error {
	tenant, q := c.query("tenant"), strings.ToLower(c.query("q"))
	query := store.Query{Kind: store.KindKey, Tenant: tenant, Words: plainWords(q)}
	page, err := objectsOf(c, query, func(o store.Object) (Key, bool, error) {
		k, err := keyOf(o)
		return k, (tenant == "" || k.Tenant == tenant) && strings.Contains(strings.ToLower(k.ID+"\n"+k.Name), q), err
	})
	if err != nil {
		return err
	}
	c.addLastUse(page.Items)
	if err := c.addStates(page.Items); err != nil {
		return err
	}
	return c.ok(page)
}

// addLastUse sets when keys were last used on any node.
func (c *call) addLastUse(keys []Key) {
	ids := make([]string, len(keys))
	for i := range keys {
		ids[i] = keys[i].ID
	}
	used, _ := c.s.deps.Store.Used(c.r.Context(), ids) // without the database, show what this node knows
	here := c.s.deps.Gateway.KeysUsed()
	for i, id := range ids {
		keys[i].LastUsed = slices.MaxFunc([]time.Time{used[id], here[id]}, time.Time.Compare)
	}
}

// keyView shows a key with its last use and its state, and with its text unless that is empty.
func keyView(text string) stored[Key] {
	return stored[Key]{store.KindKey, func(c *call, o store.Object) (Key, error) {
		k, err := keyOf(o)
		if err != nil {
			return k, err
		}
		k.Text = text
		facts := c.s.deps.Tenancy.Facts(k.Tenant, "")
		k.Tier, k.TierSource = facts.Tier, facts.TierSource
		one := []Key{k}
		c.addLastUse(one)
		err = c.addStates(one)
		if mutates(c.r.Method) { // the change is made, and a new text must not be lost
			err = nil
		}
		return one[0], err
	}}
}

// showKey responds with a key, and the keys that it has made.
func (s *Server) showKey(c *call) error {
	o, err := c.get(store.KindKey, c.path("id"))
	if err != nil {
		return err
	}
	k, err := keyView("").read(c, o)
	if err != nil {
		return err
	}
	k.MadeKeys, err = c.keysMadeBy(&k.Key)
	c.etag(o.Revision)
	return c.result(k, err)
}

// keyBody has the properties of a key that people set.
type keyBody struct {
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

func keyBodyOf(k *store.Key) keyBody {
	b := keyBody{Name: k.Name, Tenant: k.Tenant, Permissions: k.Permissions, Routes: k.Routes, Addresses: k.Addresses,
		Limit: k.Limit, Notes: k.Notes}
	if !k.Expires.IsZero() {
		b.Expires = &k.Expires
	}
	return b
}

// maxKeyLifetime is how long a key with an end can last.
const maxKeyLifetime = 10 * 366 * 24 * time.Hour

// applyKeyBody sets the properties of k from the body, and returns what is wrong with them.
func (s *Server) applyKeyBody(k *store.Key, b *keyBody) faultList {
	var faults faultList
	s.checkLimit(&faults, "#/limit", b.Limit)
	if !auth.ValidTenant(b.Tenant) {
		faults.member("#/tenant",
			"Is not 1 to 128 visible ASCII characters without quotes, commas, semicolons and brackets.")
	}
	for i, name := range b.Routes {
		if !slices.Contains(k.Routes, name) { // a route that was removed since is not a fault of this change
			s.checkRoute(&faults, fmt.Sprintf("#/routes/%d", i), name, true)
		}
	}
	checkNetworks(&faults, "#/addresses", b.Addresses)
	sameExpiry := b.Expires != nil && b.Expires.Equal(k.Expires)
	switch {
	case b.Expires == nil && b.For == "":
		k.Expires = time.Time{}
	case !sameExpiry || b.For != "":
		until, wrong := parseEnd(b.For, b.Expires, maxKeyLifetime)
		k.Expires = until
		for _, f := range wrong {
			faults.member(strings.Replace(f.Pointer, "until", "expires", 1), f.Detail)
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

// keyPrefix returns the prefix of new keys.
func (s *Server) keyPrefix() (string, error) {
	keys := s.deps.InForce().Auth.APIKeys
	if keys == nil || keys.Prefix == "" {
		return "", conflict("The gateway accepts no API keys: add api_keys: {} to auth in the configuration first.")
	}
	return keys.Prefix, nil
}

func (s *Server) createKey(c *call) error {
	var body newKeyBody
	c.setSubject(store.KindKey, "")
	check := func(b *newKeyBody) []Fault { return s.applyKeyBody(new(store.Key), &b.keyBody) }
	if err := decodeAndCheck(c, &body, check); err != nil {
		return err
	}
	prefix, err := s.keyPrefix()
	if err != nil {
		return err
	}
	k := store.Key{CreatedAt: time.Now().UTC().Truncate(time.Second), CreatedBy: c.by.Name}
	if faults := s.applyKeyBody(&k, &body.keyBody); len(faults) > 0 {
		return invalid(faults...)
	}
	if body.Text != nil || body.Hash != nil {
		return c.importKey(&k, prefix, &body)
	}
	return c.generateKey(&k, prefix)
}

// idempotentPart is how many of the 12 characters of a key's id follow from an Idempotency-Key. By these, a repeated
// call finds the key. The others are random, so that no key gets the id of one that was revoked.
const idempotentPart = 8

// generateKey stores k with a new text.
func (c *call) generateKey(k *store.Key, prefix string) error {
	id := auth.NewKeyID()
	if sum, ok := c.idempotencyHash(); ok {
		text := strings.NewReplacer("-", "a", "_", "b").Replace(base64.RawURLEncoding.EncodeToString(sum[:]))
		id = text[:idempotentPart] + id[idempotentPart:]
		if err := c.rejectRepetition(text[:idempotentPart]); err != nil {
			return err
		}
	}
	text := auth.NewKey(prefix, id)
	hash := auth.HashKey(text)
	k.Hash = hash[:]
	return c.addKey(id, text, k)
}

// rejectRepetition makes the call fail if the id of a key begins with part.
func (c *call) rejectRepetition(part string) error {
	repeated := func(id string) error {
		if !strings.HasPrefix(id, part) {
			return nil
		}
		return conflict("A call with this Idempotency-Key has already created the key " + id + ". " +
			"Its text was shown only then; rotate the key to get a new one.")
	}
	if !c.dry {
		c.steps = slices.Insert(c.steps, 0, func(tx *store.Tx) error { return repeated(tx.KeyWithPrefix(part)) })
		return nil
	}
	for o, err := range c.objects(store.Query{Kind: store.KindKey, Words: []string{strings.ToLower(part)}}) {
		if err := cmp.Or(err, repeated(o.ID)); err != nil {
			return err
		}
	}
	return nil
}

// addKey writes a new key, and responds with it and its text. A dry run responds without the text.
func (c *call) addKey(id, text string, k *store.Key) error {
	if !c.dry {
		return keyView(text).write(c, id, store.NoRevision, http.StatusCreated, k)
	}
	if err := c.checkRevision(store.KindKey, id, store.NoRevision); err != nil {
		return err
	}
	return c.respondWithUnwritten(id, k)
}

// respondWithUnwritten responds to a dry run.
func (c *call) respondWithUnwritten(id string, k *store.Key) error {
	o := store.Object{Kind: store.KindKey, ID: id, Body: must.JSON(k), UpdatedMS: time.Now().UnixMilli()}
	return c.result(keyView("").read(c, o))
}

// updateKey reads a key, calls change, writes the key and responds with it, unless the call is a DELETE.
func (c *call) updateKey(view stored[Key], change func(*store.Key) error) error {
	id := c.path("id")
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	c.setSubject(store.KindKey, id)
	k, err := load[store.Key](c, store.KindKey, id)
	if err != nil {
		return err
	}
	if match == anyRevision {
		match = k.Revision // of two rotations at once only one may succeed
	}
	if err := change(&k); err != nil {
		return err
	}
	if c.dry {
		if err := c.checkRevision(store.KindKey, id, match); err != nil {
			return err
		}
		return c.respondWithUnwritten(id, &k)
	}
	if c.r.Method != http.MethodDelete {
		return view.write(c, id, match, http.StatusOK, store.Body(k))
	}
	if _, err := c.put(store.KindKey, id, match, http.StatusOK, store.Body(k)); err != nil {
		return err
	}
	return c.noContent()
}

// patchKey changes the members that the body names, as a merge patch (RFC 7396). null removes one.
func (s *Server) patchKey(c *call) error {
	var patch map[string]any
	c.setSubject(store.KindKey, c.path("id"))
	check := func(b *keyBody) []Fault { return s.applyKeyBody(new(store.Key), b) }
	if err := decodeAndCheck(c, &patch, check); err != nil {
		return err
	}
	for _, name := range []string{"key", "hash"} {
		if _, given := patch[name]; given {
			return badMember("#/"+name, "Only a rotation changes the text of a key.")
		}
	}
	return c.updateKey(keyView(""), func(k *store.Key) error {
		was, body := keyBodyOf(k), keyBody{}
		if patch["for"] != nil { // replaces the old expires
			was.Expires = nil
		}
		if err := patched(c, "POST /api/v1/keys", was, patch, &body, check); err != nil {
			return err
		}
		if body.Tenant != k.Tenant {
			return badMember("#/tenant", "A key cannot change its tenant. Create a new key for the other tenant.")
		}
		return s.applyKeyBody(k, &body).err()
	})
}
