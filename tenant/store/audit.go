package store

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Entry is one entry of the audit log.
type Entry struct {
	N         int64           `json:"n"`
	Time      time.Time       `json:"time"`
	Operator  string          `json:"operator"`
	Role      string          `json:"role"`
	Method    string          `json:"method"`
	Address   string          `json:"address"`
	RequestID string          `json:"request_id"`
	Action    string          `json:"action"`
	Kind      string          `json:"kind,omitempty"`
	ID        string          `json:"id,omitempty"`
	Status    int             `json:"status"`
	Reason    string          `json:"reason,omitempty"`
	Before    json.RawMessage `json:"before,omitempty"`
	After     json.RawMessage `json:"after,omitempty"`
}

// Record adds entries to the audit log, for calls that changed no object, in one transaction.
func (s *Store) Record(ctx context.Context, entries ...Entry) error {
	return s.inTransaction(ctx, func(tx *txn) {
		for _, e := range entries {
			e.N = tx.next()
			tx.audit(&e)
		}
	})
}

// auditColumns are those of an entry, in the order of its fields.
const auditColumns = `n, time_ms, operator, role, method, address, request_id, action, kind, id, status, reason,
	before, after`

func (e *Entry) fields() []any {
	return []any{&e.N, (*millis)(&e.Time), &e.Operator, &e.Role, &e.Method, &e.Address, &e.RequestID, &e.Action,
		&e.Kind, &e.ID, &e.Status, &e.Reason, (*[]byte)(&e.Before), (*[]byte)(&e.After)}
}

func (t *txn) audit(e *Entry) {
	t.exec("INSERT INTO audit ("+auditColumns+") VALUES "+placeholders(1, 14),
		e.N, e.Time.UnixMilli(), clean(e.Operator), e.Role, e.Method, e.Address, e.RequestID, e.Action,
		e.Kind, clean(e.ID), e.Status, clean(e.Reason), text(e.Before), text(e.After))
}

// Filter selects entries of the audit log. Zero fields select all.
type Filter struct {
	Kind, ID, Operator string
	Part               string    // of the id, or of the present name of a tenant or an API key
	Since, Until       time.Time // at Since or later, and before Until; to the millisecond
}

// Audit returns up to limit entries that are older than the entry before (0: all), the newest first.
func (s *Store) Audit(ctx context.Context, before int64, limit int, f Filter) ([]Entry, error) {
	where, args := "TRUE", []any(nil)
	narrow := func(condition string, wanted bool, arg any) {
		if wanted { // unused conditions are left out, so that the planner finds the index
			args = append(args, arg)
			where += fmt.Sprintf(" AND %s $%d", condition, len(args))
		}
	}
	narrow("n <", before > 0, before)
	narrow("kind =", f.Kind != "", clean(f.Kind))
	narrow("id =", f.ID != "", clean(f.ID))
	narrow("operator =", f.Operator != "", clean(f.Operator))
	narrow("time_ms >=", !f.Since.IsZero(), f.Since.UnixMilli())
	narrow("time_ms <", !f.Until.IsZero(), f.Until.UnixMilli())
	if f.Part != "" {
		args = append(args, "%"+escapeLike(clean(f.Part))+"%")
		matches := fmt.Sprintf(`%s $%d ESCAPE '!'`, s.byDialect("LIKE", "ILIKE"), len(args))
		// The name from tokens is an object. PostgreSQL refuses JSON with an escaped NUL, which any text may have.
		const body = `CAST(REPLACE(body, '\u0000', '\u0020') AS JSONB)`
		name := s.byDialect("COALESCE(body ->> '$.name.value', body ->> '$.name')",
			"COALESCE("+body+" #>> '{name,value}', "+body+" ->> 'name')")
		where += fmt.Sprintf(
			" AND (id %[1]s OR id IN (SELECT id FROM objects WHERE kind IN ('%s', '%s', '%s') AND %s %[1]s))",
			matches, KindTenant, KindClaims, KindKey, name)
	}
	return query(ctx, s, (*Entry).fields,
		fmt.Sprintf("SELECT %s FROM audit WHERE %s ORDER BY n DESC LIMIT %d", auditColumns, where, limit), args...)
}

var escapeLike = strings.NewReplacer("!", "!!", "%", "!%", "_", "!_").Replace

// AuditKinds returns the kinds that the entries of the audit log have, in order.
func (s *Store) AuditKinds(ctx context.Context) ([]string, error) {
	// It steps through the index from kind to kind. DISTINCT would read all of it.
	return query(ctx, s, func(kind *string) []any { return []any{kind} }, `
		WITH RECURSIVE kinds(kind) AS (
			SELECT MIN(kind) FROM audit WHERE kind > ''
			UNION ALL
			SELECT (SELECT MIN(kind) FROM audit WHERE audit.kind > kinds.kind) FROM kinds WHERE kinds.kind IS NOT NULL
		)
		SELECT kind FROM kinds WHERE kind IS NOT NULL ORDER BY kind`)
}

// clean returns s as a text that every database accepts. PostgreSQL refuses NUL and text that is not UTF-8.
func clean(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
}
