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

// RecordChange notes the old and the new value of an object for the audit log. before is nil for a new object, and
// after is nil for a deleted one. The values must not contain secrets.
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

// Record writes the call to the audit log, unless the transaction that made the change has already done so.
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
		e.Role = CustomerRole
	}
	e.Method = c.By.Method
	e.Address = c.From.String()
	e.RequestID = c.RequestID
	e.Action = c.Pattern
	e.Status = status
	return e
}

// SignedIn is the audit log's record of a sign-in. Audit entries identify an operator by the token's subject, which the
// person cannot change. This record adds the display name that belongs to that subject.
type SignedIn struct {
	Display string `json:"display_name"`
}
