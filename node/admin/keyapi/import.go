package keyapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// newKeyBody has the properties of a new key and, for one that another gateway has made, its text or its hash.
type newKeyBody struct {
	Body
	Text *string `json:"key,omitempty"`
	Hash *string `json:"hash,omitempty"`
}

// KeyExists begins the response to the import of a key that the gateway has. The id of the key follows.
const KeyExists = "This key exists already, with the id "

// KeyStaysRevoked is in the response to the import of a revoked key. That response also begins with [KeyExists], by
// which the command line finds the id of the key.
const KeyStaysRevoked = ", and stays revoked."

// importKey stores k with the text or the hash in body.
func (g *Group) importKey(c *api.Call, k *store.Key, prefix string, body *newKeyBody) error {
	var (
		id      string
		hash    auth.KeyHash
		err     error
		pointer = "#/hash"
	)
	switch {
	case body.Text == nil:
		id, hash, err = auth.ImportHash(*body.Hash)
	case body.Hash == nil:
		pointer = "#/key"
		id, hash, err = auth.ImportKey(prefix, *body.Text)
	default:
		err = errors.New("give either key or hash")
	}
	if err != nil {
		return api.BadMember(pointer, api.AsSentence(err))
	}
	if body.Text != nil {
		if kind := auth.Placeholder(*body.Text); kind != "" {
			return rejectPlaceholder(c, kind, id)
		}
	}
	ids := []string{id}
	if body.Text != nil {
		ids = auth.PossibleKeyIDs(prefix, *body.Text) // it may have been imported by a hash
	}
	if err := g.checkNotEnded(c, id, ids); err != nil {
		return err
	}
	k.Hash = hash[:]
	err = g.addKey(c, id, "", k)
	if api.HasStatus(err, http.StatusPreconditionFailed) {
		return existsError(id)
	}
	return err
}

// checkNotEnded returns an error if the import of a key as id would undo a revocation or a rotation. ids has id, and
// the other ids that an earlier import may have given to the same key.
func (g *Group) checkNotEnded(c *api.Call, id string, ids []string) error {
	stored, err := g.Store.GetAll(c.R.Context(), store.KindKey, ids)
	if err != nil {
		return api.StoreError(store.KindKey, store.Object{}, "", err)
	}
	if _, exists := stored[id]; exists {
		return existsError(id)
	}
	if slices.ContainsFunc(ids, g.Store.HasLostKey) { // the copy knows how it was rotated or restricted
		return api.Conflict("The database has lost this key, and an import could undo its later changes. " +
			"First run sluice cluster policy-copy restore, or discard that copy.")
	}
	revoked, err := g.Store.Revocations(c.R.Context(), ids)
	if err != nil {
		return api.StoreError(store.KindKey, store.Object{}, "", err)
	}
	for _, earlier := range ids {
		o, exists := stored[earlier]
		if exists && isRotated(o) {
			return existsError(earlier)
		}
		if at, wasRevoked := revoked[earlier]; wasRevoked && !exists {
			if err := checkRestoring(c, earlier, at); err != nil {
				return err
			}
		}
	}
	// The key may be imported and revoked by others before this call writes it.
	c.Steps = append(c.Steps, func(tx *store.Tx) error {
		if o := tx.Get(store.KindKey, id); o.Body == nil && o.Revision > 0 {
			return checkRestoring(c, id, time.UnixMilli(o.UpdatedMS))
		}
		return nil
	})
	return nil
}

// isRotated reports whether an imported key no longer has the hash from which its id was derived.
func isRotated(o store.Object) bool {
	k, _ := store.Parse[store.Key](o) // one that cannot be read has no hash
	var hash auth.KeyHash
	copy(hash[:], k.Hash)
	return auth.ImportedID(hash) != o.ID
}

// checkRestoring returns an error unless the call asks to restore a revoked key.
func checkRestoring(c *api.Call, id string, revoked time.Time) error {
	day := revoked.UTC().Format(time.DateOnly)
	if !api.IsTrue(c.Query("restore_revoked")) {
		return api.Conflict(KeyExists + id + ". It was revoked on " + day + KeyStaysRevoked +
			" To make it valid again, add restore_revoked=true.")
	}
	if !c.DryRun {
		c.Warn("The key " + id + " was revoked on " + day + ", and this import restores it.")
	}
	return nil
}

func existsError(id string) error { return api.Conflict(KeyExists + id + ".") }

// rejectPlaceholder returns the error for importing a placeholder, such as a masked key, instead of a real key. id is
// the id that the placeholder would get, and under which an earlier version may have stored it.
func rejectPlaceholder(c *api.Call, kind, id string) error {
	detail := "This is not a key, but " + kind + ". Import the real key or its SHA-256, or create a new key."
	if stored, err := api.Load[store.Key](c, store.KindKey, id); err == nil {
		detail += fmt.Sprintf(" It was imported earlier, and is valid for the tenant %s: run sluice key delete %s.",
			stored.Tenant, id)
	}
	return api.BadMember("#/key", detail)
}
