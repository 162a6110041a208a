package store

import (
	"context"
	"errors"
	"fmt"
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
	column, after := "id", any(q.AfterID)
	if q.ByRevision {
		column, after = "revision", any(q.AfterRevision)
	}
	compare, order := ">", "ASC"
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
	like := s.byDialect("LIKE", "ILIKE") // both ignore the case of ASCII letters
	for _, word := range q.Words {
		args = append(args, "%"+word+"%")
		where += fmt.Sprintf(" AND (id %[1]s $%[2]d OR body %[1]s $%[2]d)", like, len(args))
	}
	list, err = query(ctx, s, (*Object).fields, "SELECT "+columns+" FROM "+from+" WHERE "+where+
		" ORDER BY "+column+" "+order+" LIMIT $2", args...)
	if errors.Is(err, ErrDown) && s.hasLastKnown() {
		return s.listLastKnown(q, first), nil
	}
	return list, err
}

// Applied returns the revision up to which Follow has reported the objects.
func (s *Store) Applied() int64 { return s.newestKnown().Revision }

// Search returns the current objects that may match q, by id, and reads few others. inMemory returns the ids of those
// that match among the objects that Follow has reported, so the database searches only the changes since then.
func (s *Store) Search(ctx context.Context, q Query, inMemory func() []string) (map[string]Object, error) {
	q.ByRevision = true
	q.AfterRevision = s.Applied()
	q.Limit = pageSize
	found, err := s.GetAll(ctx, q.Kind, inMemory())
	for more := true; more && err == nil; {
		var page []Object
		page, err = s.List(ctx, q)
		for _, o := range page {
			found[o.ID] = o
			q.AfterRevision = o.Revision
		}
		more = len(page) == q.Limit
	}
	return found, err
}

// LastKnown is like [Store.Get], but answers from memory. It asks the database only while no objects are known.
func (s *Store) LastKnown(ctx context.Context, kind, id string) (Object, error) {
	if !s.hasLastKnown() {
		return s.Get(ctx, kind, id)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	o := s.lastKnown.get(kind, id)
	if o.Body == nil {
		return o, ErrAbsent
	}
	return o, nil
}

// Get returns the current object, or the last known one while the database is down. The error is ErrAbsent when
// there is no such object, and ErrDown when no objects are known.
func (s *Store) Get(ctx context.Context, kind, id string) (o Object, err error) {
	if clean(id) != id { // as in txn.get
		return o, ErrAbsent
	}
	err = s.queryRow(ctx, objectQuery, []any{kind, id}, o.fields()...)
	if errors.Is(err, ErrDown) && s.hasLastKnown() {
		s.mu.RLock()
		o, err = s.lastKnown.get(kind, id), nil
		s.mu.RUnlock()
	}
	if err == nil && o.Body == nil {
		err = ErrAbsent
	}
	return o, err
}
