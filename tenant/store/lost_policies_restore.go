package store

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"sluice/internal/must"
)

// Restored is the result of [Store.RestoreLostPolicies].
type Restored struct {
	AsOf     time.Time `json:"as_of"`
	Policies int       `json:"policies"` // that were written, without revocations
	// The database had these in other versions. It has kept the skipped ones.
	Skipped  []PolicyID `json:"skipped"`
	Replaced []PolicyID `json:"replaced"`
}

// PolicyID identifies a policy.
type PolicyID struct {
	Kind string `json:"kind"`
	ID   string `json:"id"`
}

// restoreBatch is how many objects one transaction restores.
const restoreBatch = 500

// RestoreLostPolicies writes this node's copy of lost policies to the database, and then makes all nodes delete theirs.
// It overwrites no later change and no deletion, and can be repeated after a failure. Errors: ErrAbsent if this node
// has no copy, ErrDown.
func (s *Store) RestoreLostPolicies(ctx context.Context, by Entry) (Restored, error) {
	c := s.lostCopy.Load()
	if c == nil {
		return Restored{}, ErrAbsent
	}
	if err := s.CheckShared(ctx); err != nil {
		return Restored{}, err
	}
	// A backup of the lost database may still be restored. With lower numbers, the revocations of the copy would seem to be
	// earlier than that backup's entries in the audit log, which would then lift them.
	if _, err := s.exec(ctx, "UPDATE sequence SET n = $1 WHERE n < $1", c.revision); err != nil {
		return Restored{}, err
	}
	database, err := s.readDatabaseName(ctx)
	if err != nil {
		return Restored{}, err
	}
	isOrigin := c.isOf(database)
	objects := slices.Clone(c.objects)
	slices.SortFunc(objects, func(a, b Object) int {
		return cmp.Or(cmp.Compare(restoreOrder(&a), restoreOrder(&b)), cmp.Compare(a.ID, b.ID))
	})
	all := Restored{AsOf: time.UnixMilli(c.asOfMS).UTC(), Skipped: []PolicyID{}, Replaced: []PolicyID{}}
	for part := range slices.Chunk(objects, restoreBatch) {
		var some Restored
		if err := s.change(ctx, func(tx *txn) { some = tx.restore(by, part, isOrigin) }); err != nil {
			return Restored{}, err
		}
		all.Policies += some.Policies
		all.Skipped = append(all.Skipped, some.Skipped...)
		all.Replaced = append(all.Replaced, some.Replaced...)
	}
	return all, s.settle(ctx, by, c)
}

// restoreOrder ranks an object, so that nothing gives access before all that restricts it is back.
func restoreOrder(o *Object) int {
	switch {
	case o.Kind == KindTier:
		return 0
	case o.Kind == KindKey && o.Body != nil, o.Kind == KindDomain:
		return 2
	}
	return 1
}

// restore writes those of the objects that the database lacks, or has in an earlier version. They keep the time of
// their last change, by which a later copy of another node is known to be later. isOrigin says that the objects come
// from this database, which has been restored from a backup since.
func (t *txn) restore(by Entry, objects []Object, isOrigin bool) (result Restored) {
	var n int64
	t.row("UPDATE sequence SET n = n + $1 RETURNING n - $1", []any{len(objects)}, &n)
	stored := t.storedVersions(objects)
	var writes []Object
	for _, o := range objects {
		n++
		by.N = n
		was, exists := stored[o.key()]
		if exists && bytes.Equal(was.Body, o.Body) {
			continue
		}
		record := stored[[2]string{KindDeletedTenant, tenantOf(&o)}]
		writable := !deletedAfter(&record, o.UpdatedMS)
		if writable && exists {
			writable = t.reconcile(&o, &was, isOrigin)
		}
		if isPolicy(o.Kind) {
			t.auditRestored(by, &o, &was, writable)
			result.count(&o, exists, writable)
		}
		if writable {
			o.Revision = n
			writes = append(writes, o)
		}
	}
	t.replace(writes...)
	return result
}

// count adds a policy of the copy to the result.
func (r *Restored) count(o *Object, existed, written bool) {
	if !written {
		r.Skipped = append(r.Skipped, PolicyID{o.Kind, o.ID})
		return
	}
	if existed {
		r.Replaced = append(r.Replaced, PolicyID{o.Kind, o.ID})
	}
	if o.Body != nil && o.Kind != KindDeletedTenant {
		r.Policies++
	}
}

// reconcile reports whether an object of the copy replaces the stored one, and then makes it the version to write.
func (t *txn) reconcile(o, stored *Object, isOrigin bool) bool {
	isLater := o.UpdatedMS > stored.UpdatedMS
	switch {
	case stored.Body == nil:
		return false
	case o.Kind == KindAccount && !(isLater && isOrigin): // a purchase must not replace the earlier ones
		account := decoded[Account](stored.Body)
		if !account.addBookings(decoded[Account](o.Body), t.books(o.ID).bookingIDs()) {
			return false
		}
		o.Body = must.JSON(account)
	case o.Kind == KindKey && !isLater: // an import gives a key its old id, and knows nothing of what happened to it
		if !t.isAsCreated(stored) {
			return false
		}
	case !isLater:
		return false
	}
	o.UpdatedMS = max(o.UpdatedMS, stored.UpdatedMS+1) // limits are ordered by this time
	return true
}

// isAsCreated reports whether the audit log has the creation of an object as its last change.
func (t *txn) isAsCreated(o *Object) bool {
	const text = "SELECT 1 FROM audit WHERE n = $1 AND kind = $2 AND id = $3 AND before IS NULL AND after IS NOT NULL"
	return t.find(text, []any{o.Revision, o.Kind, o.ID}, new(int))
}

// auditRestored records a policy of the copy that the database has in another version, was.
func (t *txn) auditRestored(by Entry, o, was *Object, written bool) {
	switch {
	case !written: // the entry keeps its settings, so that an operator can still set them again
		by.Kind, by.ID = KindLostPolicies, o.Kind+"/"+o.ID
		by.Before = o.Body
		if o.Kind == KindKey {
			by.Before = withMembers(o.Body, nil, "hash", "rotated")
		}
	case was.Body != nil: // without the entry, nodes would take a rotated key for a lost change
		by.Kind, by.ID = o.Kind, o.ID
		by.Before, by.After = was.Body, o.Body
	default:
		return
	}
	t.audit(&by)
}

// storedVersions returns what the database has under the ids of the objects, also if that is a deletion, and the
// records of the deletions of their tenants.
func (t *txn) storedVersions(objects []Object) map[[2]string]Object {
	ids := map[string][]string{}
	for _, o := range objects {
		ids[o.Kind] = append(ids[o.Kind], o.ID)
		if tenant := tenantOf(&o); tenant != "" {
			ids[KindDeletedTenant] = append(ids[KindDeletedTenant], tenant)
		}
	}
	stored := map[[2]string]Object{}
	for kind, ofKind := range ids {
		for some := range slices.Chunk(ofKind, 4*statementRows) {
			text := "SELECT " + columns + " FROM objects WHERE kind = $1 AND id IN " + placeholders(2, len(some))
			for _, o := range allRows(t, (*Object).fields, text, append([]any{kind}, anySlice(some)...)...) {
				stored[o.key()] = o
			}
		}
	}
	return stored
}

// tenantOf returns the tenant whose deletion deletes the object, or "".
func tenantOf(o *Object) string {
	switch o.Kind {
	case KindTenant, KindAccount, KindClaims:
		return o.ID
	case KindKey, KindDomain, KindDomainClaim:
		return decoded[struct{ Tenant string }](o.Body).Tenant
	}
	return ""
}

// deletedAfter reports whether the record of a tenant's deletions has one after a time.
func deletedAfter(record *Object, ms int64) bool {
	return slices.ContainsFunc(DeletionsIn(record.Body), func(d Deletion) bool { return d.At.UnixMilli() > ms })
}
