package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Query selects objects and their order.
type Query struct {
	Kind       string
	ByRevision bool // in order of their last change; otherwise by id
	Descending bool
	// AfterID and AfterRevision are those of the last object before the wanted ones. Zero values start at the
	// beginning.
	AfterID       string
	AfterRevision int64
	Limit         int
	// Tenant and Words let the database leave out objects, so that a caller who looks for one does not read them
	// all. It may return others, too.
	Tenant string   // of a key or domain
	Words  []string // in lower case; each is in the id or in the body's text
}

// List returns the current objects. While the database is down it returns the last known ones, or ErrDown when
// none are known.
func (s *Store) List(ctx context.Context, q Query) (list []Object, err error) {
	column, after, compare, order := "id", any(q.AfterID), ">", "ASC"
	if q.ByRevision {
		column, after = "revision", any(q.AfterRevision)
	}
	if q.Descending {
		compare, order = "<", "DESC"
	}
	first := q.AfterID == "" && q.AfterRevision == 0
	where := "kind = $1 AND body IS NOT NULL"
	args := []any{q.Kind, q.Limit}
	if !first {
		where += " AND " + column + " " + compare + " $3"
		args = append(args, after)
	}
	from := "objects"
	if (q.Kind == KindKey || q.Kind == KindDomain) && q.Tenant != "" {
		var tenant string
		from, tenant = s.byTenant(q.Kind)
		args = append(args, clean(q.Tenant))
		where += fmt.Sprintf(" AND kind = '%s' AND %s = $%d", q.Kind, tenant, len(args))
	}
	like := "LIKE" // in SQLite, it ignores the case of ASCII letters
	if s.postgres {
		like = "ILIKE"
	}
	for _, word := range q.Words {
		args = append(args, "%"+word+"%")
		where += fmt.Sprintf(" AND (id %[1]s $%[2]d OR body %[1]s $%[2]d)", like, len(args))
	}
	err = s.query(ctx, func(rows *sql.Rows) error {
		o, err := scan(rows)
		list = append(list, o)
		return err
	}, func() { list = nil }, "SELECT "+columns+" FROM "+from+" WHERE "+where+
		" ORDER BY "+column+" "+order+" LIMIT $2", args...)
	if errors.Is(err, ErrDown) && s.hasLastKnown() {
		return s.listLastKnown(q, first), nil
	}
	return list, err
}

// Get returns the current object, or the last known one while the database is down. The error is ErrAbsent when
// there is no such object, and ErrDown when no objects are known.
func (s *Store) Get(ctx context.Context, kind, id string) (o Object, err error) {
	if clean(id) != id { // as in read
		return o, ErrAbsent
	}
	err = s.query(ctx, func(rows *sql.Rows) (err error) {
		o, err = scan(rows)
		return err
	}, func() { o = Object{} }, "SELECT "+columns+" FROM objects WHERE kind = $1 AND id = $2", kind, id)
	if errors.Is(err, ErrDown) && s.hasLastKnown() {
		s.mu.RLock()
		o, err = s.lastKnown[[2]string{kind, id}], nil
		s.mu.RUnlock()
	}
	if err == nil && o.Body == nil {
		err = ErrAbsent
	}
	return o, err
}

func scan(rows *sql.Rows) (o Object, err error) {
	var body sql.NullString
	err = rows.Scan(&o.Kind, &o.ID, &o.Revision, &body, &o.UpdatedMS, &o.UpdatedBy, &o.ExpiresMS)
	o.Body = raw(body)
	return o, err
}

// hasLastKnown reports whether any objects are known.
func (s *Store) hasLastKnown() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.lastKnown != nil
}

// listLastKnown is List for the objects in memory.
func (s *Store) listLastKnown(q Query, first bool) []Object {
	list := slices.DeleteFunc(s.allLastKnown(), func(o Object) bool { return o.Kind != q.Kind })
	order := func(a, b Object) int {
		c := cmp.Compare(a.ID, b.ID)
		if q.ByRevision {
			c = cmp.Compare(a.Revision, b.Revision)
		}
		if q.Descending {
			c = -c
		}
		return c
	}
	slices.SortFunc(list, order)
	if !first {
		at := Object{ID: q.AfterID, Revision: q.AfterRevision}
		list = slices.DeleteFunc(list, func(o Object) bool { return order(o, at) <= 0 })
	}
	return list[:min(len(list), q.Limit)]
}

// Touch stores when keys were last used, unless a later time is stored.
func (s *Store) Touch(ctx context.Context, used map[string]time.Time) error {
	if len(used) == 0 {
		return nil
	}
	ids := make([]string, 0, len(used))
	for id := range used {
		ids = append(ids, id)
	}
	slices.Sort(ids) // all nodes lock the rows in the same order
	return s.inTransaction(ctx, func(ctx context.Context, tx *sql.Tx) error {
		for _, id := range ids {
			if _, err := tx.ExecContext(ctx, `INSERT INTO key_use (id, used_ms) VALUES ($1, $2)
				ON CONFLICT (id) DO UPDATE SET used_ms = excluded.used_ms WHERE key_use.used_ms < excluded.used_ms`, id, used[id].UnixMilli()); err != nil {
				return fmt.Errorf("keep the last use of a key: %w", err)
			}
		}
		return nil
	})
}

// Used returns when keys were last used on any node. Keys that were never used are left out.
func (s *Store) Used(ctx context.Context, ids []string) (map[string]time.Time, error) {
	used := make(map[string]time.Time, len(ids))
	if len(ids) == 0 {
		return used, nil
	}
	var placeholders strings.Builder
	args := make([]any, len(ids))
	for i, id := range ids {
		if args[i] = id; i > 0 {
			placeholders.WriteByte(',')
		}
		fmt.Fprintf(&placeholders, "$%d", i+1)
	}
	err := s.query(ctx, func(rows *sql.Rows) error {
		var id string
		var ms int64
		err := rows.Scan(&id, &ms)
		used[id] = time.UnixMilli(ms).UTC()
		return err
	}, func() { clear(used) }, "SELECT id, used_ms FROM key_use WHERE id IN ("+placeholders.String()+")", args...)
	return used, err
}
