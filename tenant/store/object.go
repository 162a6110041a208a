package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"
	"time"
)

// Object is the current revision of a stored object.
type Object struct {
	Kind      string          `json:"kind"`
	ID        string          `json:"id"`
	Revision  int64           `json:"revision"`
	Body      json.RawMessage `json:"body,omitempty"` // nil: deleted
	UpdatedMS int64           `json:"updated_ms"`     // Unix milliseconds
	UpdatedBy string          `json:"updated_by"`
	ExpiresMS int64           `json:"expires_ms,omitempty"` // Unix milliseconds; 0: never. Then it is no longer reported
}

// columns are those of an object, in the order of its fields.
const columns = "kind, id, revision, body, updated_ms, updated_by, expires_ms"

func (o *Object) fields() []any {
	return []any{&o.Kind, &o.ID, &o.Revision, (*[]byte)(&o.Body), &o.UpdatedMS, &o.UpdatedBy, &o.ExpiresMS}
}

// key returns the kind and the id.
func (o *Object) key() [2]string { return [2]string{o.Kind, o.ID} }

// Policy is a pointer to one of the kinds of objects that operators write, such as [Tenant].
type Policy[T any] interface {
	*T
	// An object keeps these properties of a policy outside the body.
	setID(id string, revision int64)
	setUpdate(Update)
}

// Update says when a policy was last changed, and by whom.
type Update struct {
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	UpdatedBy string    `json:"updated_by,omitempty"`
}

func (u *Update) setUpdate(to Update) { *u = to }

// Parse reads a policy from its object.
func Parse[T any, P Policy[T]](o Object) (policy T, err error) {
	if err := json.Unmarshal(o.Body, &policy); err != nil {
		return policy, err
	}
	P(&policy).setID(o.ID, o.Revision)
	P(&policy).setUpdate(Update{time.UnixMilli(o.UpdatedMS).UTC(), o.UpdatedBy})
	return policy, nil
}

// Body returns a policy without the properties that its object keeps outside the body.
func Body[T any, P Policy[T]](policy T) T {
	P(&policy).setID("", 0)
	P(&policy).setUpdate(Update{})
	return policy
}

// Special values for the revision that a change expects.
const (
	AnyRevision = 0  // any revision, or no object
	NoRevision  = -1 // there must be no object
)

// Matches reports whether the object is as a change expects it.
func (o *Object) Matches(match int64) bool {
	if o.Body == nil {
		return match <= AnyRevision
	}
	return match == AnyRevision || match == o.Revision
}

// Put sets the body of an object if its revision is match, and returns the new object. A nil body deletes it. by is
// the entry for the audit log, with who, when and from where; Put fills in the object before and after. Errors:
// ErrAbsent when there is none to delete, ErrChanged with the current object, ErrDown.
func (s *Store) Put(
	ctx context.Context, by Entry, match int64, kind, id string, body json.RawMessage,
) (now Object, err error) {
	err = s.changeBy(ctx, &by, func(tx *txn) { now = tx.set(by, match, kind, id, body) })
	if err == nil {
		s.changed(by, []Object{now})
	}
	return now, err
}

// change calls f in a transaction that changes objects, and tells Follow on all nodes when it commits.
func (s *Store) change(ctx context.Context, f func(*txn)) error {
	var written []Object
	err := s.inTransaction(ctx, func(tx *txn) {
		f(tx)
		written = tx.written
		if s.postgres {
			tx.exec("SELECT pg_notify($1, '')", channel)
		}
	})
	if err == nil {
		s.noteConfirmed(written)
		s.Wake()
	}
	return err
}

// set writes an object if its revision is match. Otherwise it fails, and returns the current object.
func (t *txn) set(by Entry, match int64, kind, id string, body json.RawMessage) Object {
	n, now := t.readNext(kind, id)
	switch {
	case body == nil && now.Body == nil:
		t.fail(ErrAbsent)
	case !now.Matches(match):
		t.fail(ErrChanged)
	default:
		return t.write(n, by, now, body)
	}
	return now
}

// write sets the body of the object was under number n, and adds the entry to the audit log.
func (t *txn) write(n int64, by Entry, was Object, body json.RawMessage) Object {
	by.N = n
	by.Kind, by.ID = was.Kind, was.ID
	by.Before, by.After = was.Body, body
	// Limits are ordered by this time, so it must not go back when the clocks of two nodes differ.
	updatedMS := max(by.Time.UnixMilli(), was.UpdatedMS)
	now := Object{Kind: was.Kind, ID: was.ID, Revision: n, Body: body, UpdatedMS: updatedMS, UpdatedBy: by.Operator}
	t.replace(now)
	t.audit(&by)
	t.written = append(t.written, now)
	return now
}

// replace writes objects over those with the same ids. No two of them have the same kind and id.
func (t *txn) replace(objects ...Object) {
	var values []any
	for _, o := range objects {
		values = append(values, o.Kind, o.ID, o.Revision, text(o.Body), o.UpdatedMS, o.UpdatedBy, o.ExpiresMS)
	}
	t.insertRows("INSERT INTO objects ("+columns+")", 7, values,
		`ON CONFLICT (kind, id) DO UPDATE SET revision = excluded.revision, body = excluded.body,
			updated_ms = excluded.updated_ms, updated_by = excluded.updated_by, expires_ms = excluded.expires_ms`)
}

// Mirror writes distinct objects whose owner is another store and that are already in the audit log. It sets their
// revisions. All other writers wait for it, so it needs few round trips.
func (s *Store) Mirror(ctx context.Context, objects []Object) error {
	numbered := slices.Clone(objects)
	return s.change(ctx, func(tx *txn) {
		var before int64
		tx.row("UPDATE sequence SET n = n + $1 RETURNING n - $1", []any{len(numbered)}, &before)
		for i := range numbered {
			numbered[i].Revision = before + 1 + int64(i)
		}
		tx.replace(numbered...)
	})
}

// next takes the next number of the sequence. That makes writers queue, so that they commit in the order of their
// numbers.
func (t *txn) next() (n int64) {
	t.row("UPDATE sequence SET n = n + 1 RETURNING n", nil, &n)
	return n
}

// readNext takes the next number, and then reads an object, which no other writer can change from then on.
func (t *txn) readNext(kind, id string) (int64, Object) { return t.next(), t.get(kind, id) }

// get reads an object. It has no body if there is none.
func (t *txn) get(kind, id string) Object {
	o := Object{Kind: kind, ID: id}
	if clean(id) == id { // PostgreSQL would refuse an id that none can have
		t.find(objectQuery, []any{kind, id}, o.fields()...)
	}
	return o
}

const objectQuery = "SELECT " + columns + " FROM objects WHERE kind = $1 AND id = $2"

func text(body json.RawMessage) sql.NullString {
	return sql.NullString{String: string(body), Valid: body != nil}
}
