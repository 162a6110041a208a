package admin

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// This file has the calls that end a key or its text, and what that means for the keys that it has made.

// keysMadeBy returns the ids of the keys that a key has made.
func (c *call) keysMadeBy(maker *store.Key) (ids []string, _ error) {
	q := store.Query{Kind: store.KindKey, Tenant: maker.Tenant, Words: plainWords(strings.ToLower(maker.ID))}
	for o, err := range c.objects(q) {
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

// revokeKey deletes a key, and the keys that it has made.
func (s *Server) revokeKey(c *call, id string, match int64) error {
	var revoked []string
	c.steps = append(c.steps, func(tx *store.Tx) error {
		k, _ := store.Parse[store.Key](tx.Get(store.KindKey, id)) // the deletion reports one that is absent
		if k.ID != "" {
			revoked = tx.RevokeKeysOf(&k)
		}
		return nil
	})
	if _, err := c.put(store.KindKey, id, match, http.StatusNoContent, nil); err != nil {
		return err
	}
	if len(revoked) > 0 {
		c.warn("The keys that it has made are revoked, too: " + listed(revoked) + ".")
	}
	return c.noContent()
}

// maxOverlap is how long the old text of a rotated key can stay valid.
const maxOverlap = 30 * 24 * time.Hour

type rotationBody struct {
	Overlap, Reason string
	RevokeMade      bool `json:"revoke_made"`
}

func (s *Server) rotateKey(c *call, body rotationBody) error {
	return c.rotate(body, func(k *store.Key, end auth.KeyEnd) error {
		if end == auth.MakerRevoked {
			return errKeyEnded(k, end)
		}
		return nil
	})
}

// errKeyEnded is the error for the rotation of a key whose new text would not be accepted.
func errKeyEnded(k *store.Key, end auth.KeyEnd) error {
	_, reason := stateOfEnded(k, end)
	return conflict(reason + " A new text would not be accepted either; create a new key.")
}

// rotate gives the key in the path a new text. admit gets the key and why it has ended, if it has, and may change it.
func (c *call) rotate(body rotationBody, admit func(*store.Key, auth.KeyEnd) error) error {
	overlap, err := conf.ParseDuration(cmp.Or(body.Overlap, "0s"))
	if err != nil || overlap < 0 || overlap.Std() > maxOverlap {
		return badMember("#/overlap", "Write a duration of at most 30d, such as 24h; 0s ends the old text at once.")
	}
	prefix, err := c.s.keyPrefix()
	if err != nil {
		return err
	}
	text := auth.NewKey(prefix, c.path("id"))
	var made, revoked []string
	view := stored[Key]{store.KindKey, func(c *call, o store.Object) (Key, error) {
		k, err := keyView(text).read(c, o)
		k.MadeKeys = made
		k.RevokedKeys = revoked
		c.warnOfRotation(&k)
		return k, err
	}}
	return c.updateKey(view, func(k *store.Key) error {
		makers, err := c.makersOf([]Key{{Key: *k}})
		if err != nil {
			return err
		}
		if err := admit(k, asVerified(k).End(makers[k.MakerKey()], time.Now())); err != nil {
			return err
		}
		replaceText(k, text, overlap.Std())
		if !body.RevokeMade {
			made, err = c.keysMadeBy(k)
			return err
		}
		c.steps = append(c.steps, func(tx *store.Tx) error {
			revoked = tx.RevokeKeysOf(k)
			return nil
		})
		return nil
	})
}

// replaceText gives a key a new text. The old one stays valid for the overlap.
func replaceText(k *store.Key, text string, overlap time.Duration) {
	k.Rotated = nil
	if overlap > 0 {
		until := time.Now().Add(overlap).UTC().Truncate(time.Second)
		k.Rotated = &store.Rotated{Hash: slices.Clone(k.Hash), Until: until}
	}
	hash := auth.HashKey(text)
	k.Hash = hash[:]
}

// warnOfRotation says what a rotation has not ended, and when the new text is of no use.
func (c *call) warnOfRotation(k *Key) {
	if len(k.MadeKeys) > 0 {
		c.warn("The keys that it has made stay valid: " + listed(k.MadeKeys) + ". If it has leaked, " +
			"rotate it with --revoke-made (in the API: revoke_made), or revoke those that you do not know.")
	}
	if len(k.RevokedKeys) > 0 && k.Rotated != nil {
		c.warn("The old text can make new keys until the overlap ends.")
	}
	if k.StateReason != "" {
		c.warn(asciiOnly("The new text is not accepted now. " + k.StateReason))
	}
}
