package store

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
)

// Tx is a change of several objects that depends on what is stored. No other writer changes anything meanwhile. After
// an error of the database its reads find nothing, and the change fails with that error.
type Tx struct {
	s       *Store
	tx      *txn
	by      Entry
	changed []Object
}

// Change makes all changes of f, each with its entry in the audit log, or none if f returns an error. f may be called
// again, and must not call the store. Errors: that of f, ErrDown.
func (s *Store) Change(ctx context.Context, by Entry, f func(*Tx) error) error {
	var t *Tx
	var rejected error
	err := s.changeBy(ctx, &by, func(tx *txn) {
		t = &Tx{s: s, tx: tx, by: by}
		tx.exec("UPDATE sequence SET n = n") // the row for which all writers queue
		rejected = f(t)
		if rejected != nil {
			tx.fail(ErrChanged)
		}
	})
	if rejected != nil && isCallersFault(err) {
		return rejected
	}
	if err == nil {
		s.changed(by, t.changed)
	}
	return err
}

// Get returns an object. Without one, its body is nil.
func (t *Tx) Get(kind, id string) Object { return t.tx.get(kind, id) }

// Put is [Store.Put] within the change, which fails if Put does.
func (t *Tx) Put(match int64, kind, id string, body json.RawMessage) (Object, error) {
	o := t.tx.set(t.by, match, kind, id, body)
	t.changed = append(t.changed, o)
	return o, t.tx.err
}

// Owned returns at most so many keys, domains or claims to domains of a tenant.
func (t *Tx) Owned(kind, tenant string, most int) []Object {
	return allRows(t.tx, (*Object).fields, t.s.ownedQuery(kind)+" LIMIT $2", tenant, most)
}

// KeyWithPrefix returns the id of a key that begins with prefix, which has only letters and digits, or "".
func (t *Tx) KeyWithPrefix(prefix string) (id string) {
	begins := t.s.byDialect("id >= $1 AND id < $1 || '~'", "id LIKE $1 || '%'")
	t.tx.find("SELECT id FROM objects WHERE kind = 'key' AND body IS NOT NULL AND "+begins, []any{prefix}, &id)
	return id
}

// RevokeKeysOf deletes the keys that a key has made, and returns their ids.
func (t *Tx) RevokeKeysOf(maker *Key) (ids []string) {
	from, tenant := t.s.byTenant(KindKey)
	text := "SELECT " + columns + " FROM " + from + " WHERE kind = 'key' AND body IS NOT NULL AND " + tenant +
		" = $1 AND body LIKE $2 ORDER BY id"
	for _, o := range allRows(t.tx, (*Object).fields, text, maker.Tenant, "%"+maker.ID+"%") {
		k, _ := Parse[Key](o) // one that cannot be read gives no access
		if k.MakerKey() == maker.ID {
			_, _ = t.Put(AnyRevision, KindKey, o.ID, nil) // the change fails with the error
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// GetAll is [Store.Get] for several objects. It leaves out those that do not exist.
func (s *Store) GetAll(ctx context.Context, kind string, ids []string) (map[string]Object, error) {
	found := map[string]Object{}
	if len(ids) == 0 {
		return found, nil
	}
	err := s.call(ctx, false, func(tx *txn) {
		for some := range slices.Chunk(ids, 4*statementRows) {
			text := "SELECT " + columns + " FROM objects WHERE kind = $1 AND body IS NOT NULL AND id IN " +
				placeholders(2, len(some))
			for _, o := range allRows(tx, (*Object).fields, text, append([]any{kind}, anySlice(some)...)...) {
				found[o.ID] = o
			}
		}
	})
	if !errors.Is(err, ErrDown) || !s.hasLastKnown() {
		return found, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, id := range ids {
		if o := s.lastKnown[kind][id]; o != nil {
			found[id] = *o
		}
	}
	return found, nil
}

// byTenant returns the table and the expression with which a query uses the index keys_by_tenant or domains_by_tenant.
// Without the index, all objects of the kind would be read. Claims have none, because they expire.
func (s *Store) byTenant(kind string) (from, tenant string) {
	switch {
	case s.postgres:
		return "objects", "CAST(body AS JSONB) ->> 'tenant'"
	case kind == KindDomainClaim:
		return "objects", "body ->> '$.tenant'"
	}
	return "objects INDEXED BY " + kind + "s_by_tenant", "body ->> '$.tenant'" // otherwise SQLite uses the index by kind
}

func (s *Store) ownedQuery(kind string) string {
	from, of := s.byTenant(kind)
	return "SELECT " + columns + " FROM " + from + " WHERE kind = '" + kind + "' AND body IS NOT NULL AND " + of +
		" = $1 ORDER BY id"
}
