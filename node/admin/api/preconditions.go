package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strconv"
	"strings"

	"sluice/tenant/store"
)

// Special results of [Call.IfMatch]; real revisions begin at 1. For calls that change an object without replacing it,
// both mean that the change applies to any revision.
const (
	AnyRevision = store.AnyRevision // If-Match: *
	noIfMatch   = -2                // there is no If-Match
)

// ETag sends the revision of the object in the response. Revisions begin at 1.
func (c *Call) ETag(revision int64) {
	c.W.Header().Set("ETag", strconv.Quote(strconv.FormatInt(revision, 10)))
}

// IfMatch returns the revision that the caller has seen and wants to change.
func (c *Call) IfMatch() (int64, error) {
	text := strings.TrimSpace(strings.Join(c.R.Header.Values("If-Match"), ","))
	switch text {
	case "":
		return noIfMatch, nil
	case "*":
		return AnyRevision, nil
	}
	inner, quoted := strings.CutPrefix(text, `"`)
	inner, closed := strings.CutSuffix(inner, `"`)
	revision, err := strconv.ParseInt(inner, 10, 64)
	if !quoted || !closed || err != nil || revision < 1 {
		// A tag that this server never gave matches nothing (RFC 9110 §13.1.1).
		return 0, changedMeanwhile("The If-Match is not an ETag of this resource.")
	}
	return revision, nil
}

// IfMatchOrAny returns the revision that a PATCH, an action or a DELETE is for, or AnyRevision. With
// If-None-Match: *, the call is for an object that is not stored yet.
func (c *Call) IfMatchOrAny() (int64, error) {
	match, err := c.IfMatch()
	switch {
	case match != noIfMatch:
		return match, err
	case c.MustNotExist():
		return store.NoRevision, nil
	}
	return AnyRevision, nil
}

// MustNotExist reports whether the caller only wants to create (If-None-Match: *, RFC 9110 §13.1.2).
func (c *Call) MustNotExist() bool { return c.R.Header.Get("If-None-Match") == "*" }

// Values of the header Prefer, with which forms refuse what commands and scripts may do.
const (
	// PreferNew makes a PUT fail also for a name that is not in the database, but in the file, built in or known by its
	// traffic. If-None-Match cannot say that, because commands send it to override such a name.
	PreferNew = "new"
	// PreferEffective makes a change fail if it cannot do what it is for, such as a raise that raises nothing.
	PreferEffective = "effective"
)

// stale is the error when somebody else has changed the object first. now is its current revision.
func stale(kind, id string, now int64) *Error {
	return changedMeanwhile(
		fmt.Sprintf("The %s %q is at revision %d by now; read it again and repeat the change.", kind, id, now))
}

// ChangedMeanwhile is the error when an object without a revision is no longer as the caller has seen it.
func ChangedMeanwhile(detail string) *Error { return changedMeanwhile(detail) }

// IdempotencyHash returns a hash for a call with an Idempotency-Key. It is the same when the operator repeats the call.
// ok is false when the call has no key.
func (c *Call) IdempotencyHash() (sum [sha256.Size]byte, ok bool) {
	given := c.R.Header.Get("Idempotency-Key")
	return sha256.Sum256([]byte(c.By.Name + "\x00" + given)), given != ""
}

// RespondToRepeat responds to a call whose Idempotency-Key has already created an object. same says whether that
// object is the one that this call asks for.
func (c *Call) RespondToRepeat(made any, same bool) error {
	if !same {
		return Conflict("This Idempotency-Key was used for a different call, whose result still exists. " +
			"Nothing was created; use another key.")
	}
	return c.OK(made)
}

// NewID returns an id for a new object. It is random, except that calls with the same Idempotency-Key get the same id.
func (c *Call) NewID() string {
	text := rand.Text()
	if sum, ok := c.IdempotencyHash(); ok {
		text = base32.StdEncoding.EncodeToString(sum[:])
	}
	return strings.ToLower(text[:10])
}
