package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"sluice/internal/must"
	"sluice/tenant/store"
)

// Audit is the audit log of operators' actions. Record is called once for every call that may have changed
// something, after its response. It must be safe for concurrent use and return within ctx.
type Audit interface {
	Record(ctx context.Context, e store.Entry)
}

// setSubject names the subject of the call for the audit log.
func (c *call) setSubject(kind, id string) { c.entry.Kind, c.entry.ID = kind, id }

// recordChange stores what the call changed for the audit log. nil means that there was, or is, nothing. Values
// must not contain secrets.
func (c *call) recordChange(kind, id string, before, after any) {
	c.setSubject(kind, id)
	c.entry.Before, c.entry.After = asJSON(before), asJSON(after)
}

func asJSON(v any) json.RawMessage {
	if v == nil {
		return nil
	}
	return must.JSON(v)
}

// auditGrace is how long Audit may take to store an entry after the caller has gone.
const auditGrace = 5 * time.Second

// audit records the call, unless the change was recorded in the same transaction in which it was made.
func (c *call) audit(now time.Time) {
	if c.audited {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.r.Context()), auditGrace)
	defer cancel()
	c.s.deps.Audit.Record(ctx, c.entryAt(now, c.status))
}

// auditRefusal records what was refused before an operator was known, if it looks like an attack on one: a change from
// another page, or a sign-in with a link, token or code that is not valid. Anybody can cause these, so an address gets
// as many entries as it gets wrong tokens.
func (c *call) auditRefusal(now time.Time, err error) {
	refused, ok := errors.AsType[*APIError](err)
	signIn := c.pattern == "POST /api/v1/session" && c.status == http.StatusUnauthorized
	suspicious := ok && (signIn || refused.Word == "cross-origin")
	if !suspicious || c.s.refusals.wait(c.from) > 0 {
		return
	}
	c.s.refusals.failed(c.from)
	c.by = Operator{Name: "unknown"}
	c.entry = store.Entry{Reason: "rejected: " + refused.Detail}
	if signIn {
		c.setSubject("session", "")
	} else {
		c.entry.Reason = "rejected: it came from a page of " + shorten(cmp.Or(c.r.Header.Get("Origin"), "another site"))
		if x := c.s.sessionOf(c.r); x != nil {
			c.by = x.Operator
		}
	}
	c.audit(now)
}

// entryAt returns the call's entry with who made it, from where, and its result.
func (c *call) entryAt(now time.Time, status int) store.Entry {
	e := c.entry
	e.Time = now
	e.Operator = c.by.Name
	e.Role = c.by.Role.String()
	if c.customer != nil {
		e.Role = customerRole
	}
	e.Method = c.by.Method
	e.Address = c.from.String()
	e.RequestID = c.id
	e.Action = c.pattern
	e.Status = status
	return e
}
