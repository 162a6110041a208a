package keyapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// keysMadeBy returns the ids of the API keys that were created through self-service with maker as the credential.
func keysMadeBy(c *api.Call, maker *store.Key) (ids []string, _ error) {
	q := store.Query{Kind: store.KindKey, Tenant: maker.Tenant, Words: api.PlainWords(strings.ToLower(maker.ID))}
	for o, err := range c.Objects(q) {
		if err != nil {
			return nil, err
		}
		k, _ := store.Parse[store.Key](o) // one that cannot be read gives no access
		if k.MakerKey() == maker.ID && k.Tenant == maker.Tenant {
			ids = append(ids, k.ID)
		}
	}
	return ids, nil
}

// Revoke deletes a key, and the keys that it has made.
func (g *Group) Revoke(c *api.Call, id string, match int64) error {
	var revoked []string
	c.Steps = append(c.Steps, func(tx *store.Tx) error {
		k, _ := store.Parse[store.Key](tx.Get(store.KindKey, id)) // if the key is missing, Put reports that below
		if k.ID != "" {
			revoked = tx.RevokeKeysOf(&k)
		}
		return nil
	})
	if _, err := c.Put(store.KindKey, id, match, http.StatusNoContent, nil); err != nil {
		return err
	}
	if len(revoked) > 0 {
		c.Warn("The keys that it has made are revoked, too: " + api.Listed(revoked) + ".")
	}
	return c.NoContent()
}

// maxOverlap is how long the old secret of a rotated key can stay valid.
const maxOverlap = 30 * 24 * time.Hour

// RotationBody is the body of a call that rotates a key.
type RotationBody struct {
	Overlap, Reason string
	RevokeMade      bool `json:"revoke_made"`
}

func (g *Group) rotateKey(c *api.Call, body RotationBody) error {
	return g.Rotate(c, body, func(k *store.Key, end auth.KeyEnd) error {
		if end == auth.MakerRevoked {
			return EndedError(k, end)
		}
		return nil
	})
}

// EndedError is the error for rotating a key that is expired, revoked or disabled, so that a new secret would not work.
func EndedError(k *store.Key, end auth.KeyEnd) error {
	_, reason := stateOfEnded(k, end)
	return api.Conflict(reason + " A new secret would not be accepted either; create a new key.")
}

// Rotate gives the key in the path a new secret. It first calls admit with the key and the reason why the key is no
// longer valid, which is 0 for a valid key. admit may change the key, or return an error to stop the rotation.
func (g *Group) Rotate(c *api.Call, body RotationBody, admit func(*store.Key, auth.KeyEnd) error) error {
	overlap, err := conf.ParseDuration(cmp.Or(body.Overlap, "0s"))
	if err != nil || overlap < 0 || overlap.Std() > maxOverlap {
		return api.BadMember("#/overlap", "Write a duration of up to 30d, such as 24h; 0s ends the old secret at once.")
	}
	prefix, err := g.Prefix()
	if err != nil {
		return err
	}
	text := auth.NewKey(prefix, c.Path("id"))
	var made, revoked []string
	var endsOverlap bool
	view := api.Stored[Key]{Kind: store.KindKey, Read: func(c *api.Call, o store.Object) (Key, error) {
		k, err := g.View(text).Read(c, o)
		k.MadeKeys = made
		k.RevokedKeys = revoked
		warnOfRotation(c, &k)
		if endsOverlap {
			c.Warn("The secret from before the previous rotation was still in its overlap. It has ended now.")
		}
		return k, err
	}}
	return g.Update(c, view, func(k *store.Key) error {
		makers, err := g.makersOf(c, []Key{{Key: *k}})
		if err != nil {
			return err
		}
		if err := admit(k, AsVerified(k).End(makers[k.MakerKey()], time.Now())); err != nil {
			return err
		}
		k.Hash = g.Store.AcceptedHash(c.Path("id"), k.Hash) // the overlap must not bring back a text that was replaced
		endsOverlap = k.Rotated != nil && k.Rotated.Until.After(time.Now())
		replaceText(k, text, overlap.Std())
		if !body.RevokeMade {
			made, err = keysMadeBy(c, k)
			return err
		}
		c.Steps = append(c.Steps, func(tx *store.Tx) error {
			revoked = tx.RevokeKeysOf(k)
			return nil
		})
		return nil
	})
}

// replaceText gives a key a new secret. The old one stays valid for the overlap.
func replaceText(k *store.Key, text string, overlap time.Duration) {
	k.Rotated = nil
	if overlap > 0 {
		until := time.Now().Add(overlap).UTC().Truncate(time.Second)
		k.Rotated = &store.Rotated{Hash: slices.Clone(k.Hash), Until: until}
	}
	hash := auth.HashKey(text)
	k.Hash = hash[:]
}

// warnOfRotation warns of access that survives a rotation, and of a new secret that the gateway does not accept yet.
func warnOfRotation(c *api.Call, k *Key) {
	if len(k.MadeKeys) > 0 {
		c.Warn("The keys that it has made stay valid: " + api.Listed(k.MadeKeys) + ". If it has leaked, " +
			"rotate it with --revoke-made (in the API: revoke_made), or revoke those that you do not know.")
	}
	if len(k.RevokedKeys) > 0 && k.Rotated != nil {
		c.Warn("The old secret can make new keys until the overlap ends.")
	}
	if k.StateReason != "" {
		c.Warn(api.ASCIIOnly("The new secret is not accepted now. " + k.StateReason))
	}
}
