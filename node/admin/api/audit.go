package api

import (
	"context"
	"encoding/json"
	"time"

	"sluice/internal/must"
	"sluice/tenant/store"
)

// Audit is the audit log of operators' actions. Record is called once for every call that may have changed
// something, after its response. It must be safe for concurrent use and return within ctx.
type Audit interface {
	Record(ctx context.Context, e store.Entry)
}

// SetSubject names the subject of the call for the audit log.
func (c *Call) SetSubject(kind, id string) { c.Entry.Kind, c.Entry.ID = kind, id }

// RecordChange stores what the call changed for the audit log. nil means that there was, or is, nothing. Values
// must not contain secrets.
func (c *Call) RecordChange(kind, id string, before, after any) {
	c.SetSubject(kind, id)
	c.Entry.Before, c.Entry.After = AsJSON(before), AsJSON(after)
}

func AsJSON(v any) json.RawMessage {
	if v == nil {
		return nil
	}
	return must.JSON(v)
}

// auditGrace is how long Audit may take to store an entry after the caller has gone.
const auditGrace = 5 * time.Second

// Record records the call, unless the change was recorded in the same transaction in which it was made.
func (c *Call) Record(now time.Time) {
	if c.Audited {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.R.Context()), auditGrace)
	defer cancel()
	c.env.Audit.Record(ctx, c.EntryAt(now, c.status))
}

// EntryAt returns the call's entry with who made it, from where, and its result.
func (c *Call) EntryAt(now time.Time, status int) store.Entry {
	e := c.Entry
	e.Time = now
	e.Operator = c.By.Name
	e.Role = c.By.Role.String()
	if c.Customer != nil {
		e.Role = customerRole
	}
	e.Method = c.By.Method
	e.Address = c.From.String()
	e.RequestID = c.RequestID
	e.Action = c.Pattern
	e.Status = status
	return e
}

// SignedIn is what the audit log keeps of a sign-in. Its entries have the name that a person cannot change; this
// connects that name with the one by which people know the person.
type SignedIn struct {
	Display string `json:"display_name"`
}
