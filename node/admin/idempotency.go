package admin

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// idempotencyHash returns a hash for a call with an Idempotency-Key. It is the same when the operator repeats the call.
// ok is false when the call has no key.
func (c *call) idempotencyHash() (sum [sha256.Size]byte, ok bool) {
	given := c.r.Header.Get("Idempotency-Key")
	return sha256.Sum256([]byte(c.by.Name + "\x00" + given)), given != ""
}

// respondToRepeat responds to a call whose Idempotency-Key has already created an object. same says whether that
// object is the one that this call asks for.
func (c *call) respondToRepeat(made any, same bool) error {
	if !same {
		return conflict("This Idempotency-Key was used for something else, which still exists. " +
			"Nothing was created; use another key.")
	}
	return c.ok(made)
}

// newID returns the id of a new object: a random one, or that of the same call before.
func (c *call) newID() string {
	text := rand.Text()
	if sum, ok := c.idempotencyHash(); ok {
		text = base32.StdEncoding.EncodeToString(sum[:])
	}
	return strings.ToLower(text[:10])
}
