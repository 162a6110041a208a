package admin

import (
	"fmt"
	"strconv"
	"strings"

	"sluice/tenant/store"
)

// Results of ifMatch besides revisions, which begin at 1. For calls that change an object without replacing it,
// both mean the same: the change applies to any revision.
const (
	anyRevision = store.AnyRevision // If-Match: *
	noIfMatch   = -2                // there is no If-Match
)

// etag sends the revision of the object in the response. Revisions begin at 1.
func (c *call) etag(revision int64) {
	c.w.Header().Set("ETag", strconv.Quote(strconv.FormatInt(revision, 10)))
}

// ifMatch returns the revision that the caller has seen and wants to change.
func (c *call) ifMatch() (int64, error) {
	text := strings.TrimSpace(strings.Join(c.r.Header.Values("If-Match"), ","))
	switch text {
	case "":
		return noIfMatch, nil
	case "*":
		return anyRevision, nil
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

// ifMatchOrAny returns the revision that a PATCH, an action or a DELETE is for, or anyRevision.
func (c *call) ifMatchOrAny() (int64, error) {
	match, err := c.ifMatch()
	if match == noIfMatch {
		match = anyRevision
	}
	return match, err
}

// mustNotExist reports whether the caller only wants to create (If-None-Match: *, RFC 9110 §13.1.2).
func (c *call) mustNotExist() bool { return c.r.Header.Get("If-None-Match") == "*" }

// stale is the error when somebody else has changed the object first. now is its current revision.
func stale(kind, id string, now int64) *APIError {
	return changedMeanwhile(
		fmt.Sprintf("The %s %q is at revision %d by now; read it again and repeat the change.", kind, id, now))
}
