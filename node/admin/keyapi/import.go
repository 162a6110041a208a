package keyapi

import (
	"errors"
	"fmt"
	"net/http"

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
	k.Hash = hash[:]
	err = g.addKey(c, id, "", k)
	if api.HasStatus(err, http.StatusPreconditionFailed) {
		return api.Conflict(KeyExists + id + ".")
	}
	return err
}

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
