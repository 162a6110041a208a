package admin

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/store"
)

// Key is an API key in the API.
type Key struct {
	store.Key
	LastUsed time.Time `json:"last_used,omitzero"`
	Text     string    `json:"key,omitempty"` // only in the answer to the call that makes or rotates it
}

func keyOf(o store.Object) (Key, error) {
	k, err := store.ParseKey(o)
	k.Hash = nil
	if k.Raise != nil && !k.Raise.Until.After(time.Now()) {
		k.Raise = nil
	}
	if k.Rotated != nil {
		if k.Rotated.Hash = nil; !k.Rotated.Until.After(time.Now()) {
			k.Rotated = nil
		}
	}
	return Key{Key: k}, err
}

// keyRoutes adds the calls for API keys.
func (s *Server) keyRoutes() {
	s.viewer("GET /api/v1/keys", s.listKeys)
	s.admin("POST /api/v1/keys", s.createKey)
	s.viewer("GET /api/v1/keys/{id}", s.getKey)
	s.admin("PATCH /api/v1/keys/{id}", s.patchKey)
	s.admin("POST /api/v1/keys/{id}/rotate", s.rotateKey)
	s.operator("POST /api/v1/keys/{id}/raise", s.raiseKey)
	s.operator("DELETE /api/v1/keys/{id}/raise", s.endKeyRaise)
	s.admin("DELETE /api/v1/keys/{id}", s.revokeKey)
}

func (s *Server) listKeys(c *call) error {
	tenant, q := c.query("tenant"), strings.ToLower(c.query("q"))
	query := store.Query{Kind: store.KindKey, Tenant: tenant, Words: plainWords(q)}
	page, err := objectsOf(c, query, func(o store.Object) (Key, bool, error) {
		k, err := keyOf(o)
		if err != nil || tenant != "" && k.Tenant != tenant || q != "" && !strings.Contains(strings.ToLower(k.ID+"\n"+k.Name), q) {
			return k, false, err
		}
		return k, true, nil
	})
	if err != nil {
		return err
	}
	ids := make([]string, len(page.Items))
	for i := range page.Items {
		ids[i] = page.Items[i].ID
	}
	if used, err := s.deps.Policies.Used(c.r.Context(), ids); err == nil { // otherwise they are listed without their last use
		for i := range page.Items {
			page.Items[i].LastUsed = used[page.Items[i].ID]
		}
	}
	return c.ok(page)
}

func (s *Server) getKey(c *call) error {
	o, err := c.get(store.KindKey, c.path("id"))
	if err != nil {
		return err
	}
	return c.key(http.StatusOK, o, "")
}

// key answers with a key.
func (c *call) key(status int, o store.Object, text string) error {
	k, err := keyOf(o)
	if err != nil {
		return err
	}
	if used, err := c.s.deps.Policies.Used(c.r.Context(), []string{k.ID}); err == nil {
		k.LastUsed = used[k.ID]
	}
	k.Text = text
	c.etag(o.Revision)
	return c.answer(status, k)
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
	b := keyBody{Name: k.Name, Tenant: k.Tenant, Permissions: k.Permissions, Routes: k.Routes, Addresses: k.Addresses, Limit: k.Limit, Notes: k.Notes}
	if !k.Expires.IsZero() {
		b.Expires = &k.Expires
	}
	return b
}

// maxKeyLifetime is how long a key with an end can last.
const maxKeyLifetime = 10 * 366 * 24 * time.Hour

// applyKeyBody sets the properties of k from the body, and returns what is wrong with them.
func (s *Server) applyKeyBody(k *store.Key, b *keyBody) []Fault {
	faults := s.limitFault(nil, "#/limit", b.Limit)
	fault := func(pointer, detail string) { faults = append(faults, Fault{Pointer: pointer, Detail: detail}) }
	if !auth.ValidTenant(b.Tenant) {
		fault("#/tenant", "Is not 1 to 128 visible ASCII characters without quotes, commas, semicolons and brackets.")
	}
	for i, name := range b.Routes {
		if wrong := s.noRoute(name, true); wrong != "" && !slices.Contains(k.Routes, name) { // a route that was removed since is not a fault of this change
			fault(fmt.Sprintf("#/routes/%d", i), wrong)
		}
	}
	for i, p := range b.Addresses {
		if p != p.Masked() {
			fault(fmt.Sprintf("#/addresses/%d", i), fmt.Sprintf("Write %s: the address has bits beyond its prefix length.", p.Masked()))
		}
	}
	switch same := b.Expires != nil && b.Expires.Equal(k.Expires); {
	case b.Expires == nil && b.For == "":
		k.Expires = time.Time{}
	case !same || b.For != "":
		until, wrong := parseEnd(b.For, b.Expires, maxKeyLifetime)
		k.Expires = until
		for _, f := range wrong {
			fault(strings.Replace(f.Pointer, "until", "expires", 1), f.Detail)
		}
	}
	k.Name, k.Tenant, k.Permissions, k.Routes, k.Addresses, k.Limit, k.Notes = b.Name, b.Tenant, b.Permissions, b.Routes, b.Addresses, b.Limit, b.Notes
	return faults
}

// keyPrefix returns the prefix of new keys.
func (s *Server) keyPrefix() (string, error) {
	prefix := s.deps.Policies.KeyPrefix()
	if prefix == "" {
		return "", conflict("The gateway accepts no API keys: add api_keys: {} to auth in the configuration first.")
	}
	return prefix, nil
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
	id := auth.NewKeyID()
	if sum, ok := c.once(); ok {
		// The same call again gives the id of the existing key.
		text := strings.NewReplacer("-", "a", "_", "b").Replace(base64.RawURLEncoding.EncodeToString(sum[:]))
		id = text[:len(id)]
	}
	text := auth.NewKey(prefix, id)
	hash := auth.HashKey(text)
	k.Hash = hash[:]
	o, err := c.put(store.KindKey, id, store.NoRevision, http.StatusCreated, &k)
	if refused, ok := err.(*APIError); ok && refused.Status == http.StatusPreconditionFailed { //nolint:errorlint // it is made by put
		return conflict(fmt.Sprintf("A call with this Idempotency-Key has already created the key %s. Its text was shown only then; rotate the key to get a new one.", id))
	}
	if err != nil {
		return err
	}
	return c.key(http.StatusCreated, o, text)
}

// updateKey reads a key, calls change and writes the key.
func (c *call) updateKey(change func(*store.Key) error) (store.Object, error) {
	id := c.path("id")
	match, err := c.ifMatchOrAny()
	if err != nil {
		return store.Object{}, err
	}
	c.setSubject(store.KindKey, id)
	o, err := c.get(store.KindKey, id)
	if err != nil {
		return o, err
	}
	k, err := store.ParseKey(o)
	if err != nil {
		return o, err
	}
	if match == anyRevision {
		match = o.Revision // of two rotations at once only one may succeed
	}
	if err := change(&k); err != nil {
		return o, err
	}
	k.ID, k.Revision, k.UpdatedAt, k.UpdatedBy = "", 0, time.Time{}, ""
	return c.put(store.KindKey, id, match, http.StatusOK, &k)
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
			return invalid(Fault{Pointer: "#/" + name, Detail: "Only a rotation changes the text of a key."})
		}
	}
	o, err := c.updateKey(func(k *store.Key) error {
		was, body := keyBodyOf(k), keyBody{}
		if patch["for"] != nil { // replaces the old expires
			was.Expires = nil
		}
		if err := patched(c, "POST /api/v1/keys", was, patch, &body, check); err != nil {
			return err
		}
		if body.Tenant != k.Tenant {
			return invalid(Fault{Pointer: "#/tenant", Detail: "A key cannot change its tenant. Create a new key for the other tenant."})
		}
		if faults := s.applyKeyBody(k, &body); len(faults) > 0 {
			return invalid(faults...)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.key(http.StatusOK, o, "")
}

// maxOverlap is how long the old text of a rotated key can stay valid.
const maxOverlap = 30 * 24 * time.Hour

func (s *Server) rotateKey(c *call) error {
	var body struct{ Overlap, Reason string }
	if err := c.decode(&body); err != nil {
		return err
	}
	c.entry.Reason = body.Reason
	overlap, err := conf.ParseDuration(body.Overlap)
	if body.Overlap == "" {
		overlap, err = 0, nil
	}
	if err != nil || overlap < 0 || overlap.Std() > maxOverlap {
		return invalid(Fault{Pointer: "#/overlap", Detail: "Write a duration of at most 30d, such as 24h; 0s ends the old text at once."})
	}
	prefix, err := s.keyPrefix()
	if err != nil {
		return err
	}
	var text string
	o, err := c.updateKey(func(k *store.Key) error {
		text = auth.NewKey(prefix, c.path("id"))
		hash := auth.HashKey(text)
		k.Rotated = nil
		if overlap > 0 {
			k.Rotated = &store.Rotated{Hash: slices.Clone(k.Hash), Until: time.Now().Add(overlap.Std()).UTC().Truncate(time.Second)}
		}
		k.Hash = hash[:]
		return nil
	})
	if err != nil {
		return err
	}
	return c.key(http.StatusOK, o, text)
}

func (s *Server) revokeKey(c *call) error {
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	if err := c.remove(store.KindKey, c.path("id"), match); err != nil {
		return err
	}
	return c.noContent()
}
