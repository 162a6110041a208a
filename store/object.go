package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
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
	ExpiresMS int64           `json:"expires_ms,omitempty"` // Unix milliseconds; 0: never. Afterwards the object is no longer reported
}

// columns are those of an object, in the order in which scan reads them.
const columns = "kind, id, revision, body, updated_ms, updated_by, expires_ms"

// Special values for the revision that a change expects.
const (
	AnyRevision = 0  // any revision, or no object
	NoRevision  = -1 // there must be no object
)

// Put sets the body of an object if its revision is match, and returns the new object. by is the entry for the
// audit log, with who, when and from where; Put fills in the object before and after. Errors: ErrChanged with
// the current object, ErrDown.
func (s *Store) Put(ctx context.Context, by Entry, match int64, kind, id string, body json.RawMessage) (Object, error) {
	return s.change(ctx, by, match, kind, id, body)
}

// Delete removes the object if its revision is match. Errors: ErrAbsent, ErrChanged with the current object,
// ErrDown.
func (s *Store) Delete(ctx context.Context, by Entry, match int64, kind, id string) (Object, error) {
	return s.change(ctx, by, match, kind, id, nil)
}

func (s *Store) change(ctx context.Context, by Entry, match int64, kind, id string, body json.RawMessage) (Object, error) {
	var now Object
	err := s.transact(ctx, func(ctx context.Context, tx *sql.Tx, n int64) error {
		var err error
		if now, err = set(ctx, tx, n, by, match, kind, id, body); err != nil {
			return err
		}
		return s.announce(ctx, tx)
	})
	if err == nil {
		s.Wake()
	}
	return now, err
}

// set writes an object under number n if its revision is match. With an error, it returns the current object.
func set(
	ctx context.Context, tx *sql.Tx, n int64, by Entry, match int64, kind, id string, body json.RawMessage,
) (Object, error) {
	now, err := read(ctx, tx, kind, id)
	switch there := now.Body != nil; {
	case err != nil:
		return now, err
	case body == nil && !there:
		return now, ErrAbsent
	case match == NoRevision && there, match > 0 && (!there || match != now.Revision):
		return now, ErrChanged
	}
	return write(ctx, tx, n, by, now, body)
}

// write sets the body of the object was under number n, and adds the entry to the audit log.
func write(ctx context.Context, tx *sql.Tx, n int64, by Entry, was Object, body json.RawMessage) (Object, error) {
	by.N, by.Kind, by.ID, by.Before, by.After = n, was.Kind, was.ID, was.Body, body
	now := Object{Kind: was.Kind, ID: was.ID, Revision: n, Body: body, UpdatedMS: by.Time.UnixMilli(), UpdatedBy: by.Operator}
	if err := replace(ctx, tx, &now); err != nil {
		return was, err
	}
	return now, insert(ctx, tx, &by)
}

// replace writes an object over the one with the same id.
func replace(ctx context.Context, tx *sql.Tx, o *Object) error {
	_, err := tx.ExecContext(ctx, `INSERT INTO objects (`+columns+`) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (kind, id) DO UPDATE SET revision = excluded.revision, body = excluded.body,
			updated_ms = excluded.updated_ms, updated_by = excluded.updated_by, expires_ms = excluded.expires_ms`,
		o.Kind, o.ID, o.Revision, text(o.Body), o.UpdatedMS, o.UpdatedBy, o.ExpiresMS)
	return err
}

// Mirror writes objects whose owner is another store and that are already in the audit log. It sets their
// revisions.
func (s *Store) Mirror(ctx context.Context, objects []Object) error {
	err := s.transact(ctx, func(ctx context.Context, tx *sql.Tx, n int64) error {
		for i, o := range objects {
			if i > 0 { // the first has the number of the transaction
				var err error
				if n, err = next(ctx, tx); err != nil {
					return err
				}
			}
			o.Revision = n
			if err := replace(ctx, tx, &o); err != nil {
				return err
			}
		}
		return s.announce(ctx, tx)
	})
	if err == nil {
		s.Wake()
	}
	return err
}

// announce notifies the other nodes of a change when the transaction commits.
func (s *Store) announce(ctx context.Context, tx *sql.Tx) error {
	if !s.postgres {
		return nil
	}
	_, err := tx.ExecContext(ctx, "SELECT pg_notify($1, '')", channel)
	return err
}

// call runs f, which has no effect when it fails, until it gets an answer or the timeout has passed. Before, it
// makes sure that the schema fits. When a change fails because of the database, call triggers a check of the
// database.
func (s *Store) call(caller context.Context, changes bool, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(caller, s.timeout)
	defer cancel()
	defer s.observe(time.Now())
	err := s.classify(caller, retry(ctx, func() error {
		if err := s.ensureSchema(ctx, changes); err != nil {
			return err
		}
		err := f(ctx)
		if isReadOnly(err) {
			s.closeIdleConns()
		}
		return err
	}))
	if changes && errors.Is(err, ErrDown) {
		wake(s.probeNow)
	}
	return err
}

// transact calls f in a transaction with the next number. Taking the number makes writers queue, so that they
// commit in the order of their numbers.
func (s *Store) transact(caller context.Context, f func(ctx context.Context, tx *sql.Tx, n int64) error) error {
	return s.inTransaction(caller, func(ctx context.Context, tx *sql.Tx) error {
		n, err := next(ctx, tx)
		if err != nil {
			return err
		}
		return f(ctx, tx, n)
	})
}

// inTransaction calls f in a transaction, which is committed when f succeeds.
func (s *Store) inTransaction(caller context.Context, f func(context.Context, *sql.Tx) error) error {
	return s.call(caller, true, func(ctx context.Context) error {
		tx, err := s.db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // after Commit it does nothing
		if err := f(ctx, tx); err != nil {
			return err
		}
		if err = tx.Commit(); err != nil && publicText(err) == noAnswer {
			return fmt.Errorf("%w: %w", errUncertain, err)
		}
		return err
	})
}

// next takes the next number of the sequence.
func next(ctx context.Context, tx *sql.Tx) (n int64, err error) {
	err = tx.QueryRowContext(ctx, "UPDATE sequence SET n = n + 1 RETURNING n").Scan(&n)
	return n, err
}

// query calls each for every row of the result. It calls begin before each try, because a query may be
// repeated.
func (s *Store) query(caller context.Context, each func(*sql.Rows) error, begin func(), text string, args ...any) error {
	return s.call(caller, false, func(ctx context.Context) error {
		begin()
		rows, err := s.db.QueryContext(ctx, text, args...)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			if err := each(rows); err != nil {
				return err
			}
		}
		return rows.Err()
	})
}

func read(ctx context.Context, tx *sql.Tx, kind, id string) (Object, error) {
	o := Object{Kind: kind, ID: id}
	if clean(id) != id { // no object can have such an id, and PostgreSQL would refuse the query
		return o, nil
	}
	var body sql.NullString
	err := tx.QueryRowContext(ctx, "SELECT revision, body, updated_ms, updated_by FROM objects WHERE kind = $1 AND id = $2", kind, id).
		Scan(&o.Revision, &body, &o.UpdatedMS, &o.UpdatedBy)
	if errors.Is(err, sql.ErrNoRows) {
		return o, nil
	}
	o.Body = raw(body)
	return o, err
}

func text(body json.RawMessage) sql.NullString {
	return sql.NullString{String: string(body), Valid: body != nil}
}

func raw(s sql.NullString) json.RawMessage {
	if !s.Valid {
		return nil
	}
	return json.RawMessage(s.String)
}
