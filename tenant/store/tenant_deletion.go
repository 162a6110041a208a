package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"sluice/internal/must"
)

// KindDeletedTenant is the kind of the records that deletions of tenants leave. The id is the tenant's. They are kept
// for ever, because the id may be given to another customer. Earlier versions neither read nor write them.
const KindDeletedTenant = "deleted-tenant"

// DeletedTenant is the body of such a record.
type DeletedTenant struct {
	Deletions []Deletion `json:"deletions"` // oldest first
}

// Deletion says who had the id of a tenant until it was deleted.
type Deletion struct {
	At         time.Time `json:"at"`
	Name       string    `json:"name,omitempty"`
	BillingID  string    `json:"billing_id,omitempty"`
	BillingDay int       `json:"billing_day,omitempty"`
}

// maxDeletions bounds a record, for an id that a script uses again and again.
const maxDeletions = 100

// deletionOf returns the deletion of a tenant with these objects.
func deletionOf(at time.Time, objects []Object) Deletion {
	d := Deletion{At: at.UTC().Truncate(time.Millisecond)}
	for _, o := range objects {
		switch o.Kind {
		case KindTenant:
			settings := decoded[Tenant](o.Body)
			d.Name = cmp.Or(settings.Name, d.Name)
			d.BillingID = settings.BillingID
			d.BillingDay = settings.BillingDay
		case KindClaims:
			d.Name = cmp.Or(d.Name, nameInClaims(o.Body))
		}
	}
	return d
}

// DeletionsIn reads the body of a record. What cannot be read counts as absent.
func DeletionsIn(body []byte) []Deletion { return decoded[DeletedTenant](body).Deletions }

// recordDeletion adds a deletion to the tenant's record. The audit log has the objects that were deleted.
func (t *txn) recordDeletion(tenant string, by Entry, d Deletion) {
	n, o := t.readNext(KindDeletedTenant, tenant)
	all := append(DeletionsIn(o.Body), d)
	o.Body = must.JSON(DeletedTenant{all[max(len(all)-maxDeletions, 0):]})
	o.Revision = n
	o.UpdatedMS = by.Time.UnixMilli()
	o.UpdatedBy = by.Operator
	t.replace(o)
}

// Conditions for the entries of the audit log about tenants. An expression hides the kind from the planner. SQLite would
// take the index of objects for it, and read the entries of all tenants and of all times.
const (
	tenantEntriesSince = "kind || '' = 'tenant' AND time_ms >= $1"
	tenantEntriesAfter = "kind || '' = 'tenant' AND n > $1"
)

// deletions returns the deletions of tenants, oldest first. The conditions select records, and entries of the audit
// log, which alone has the deletions by earlier versions.
func (t *txn) deletions(ofRecords, ofAudit string, args ...any) map[string][]Deletion {
	all := map[string][]Deletion{}
	var tenant string
	var body []byte
	text := "SELECT id, body FROM objects WHERE kind = '" + KindDeletedTenant + "' AND " + ofRecords
	for range t.rows(text, args, &tenant, &body) {
		all[tenant] = DeletionsIn(body)
	}
	var at time.Time
	text = "SELECT id, time_ms, before FROM audit WHERE after IS NULL AND before IS NOT NULL AND " + ofAudit
	for range t.rows(text, args, &tenant, (*millis)(&at), &body) {
		if !slices.ContainsFunc(all[tenant], func(d Deletion) bool { return d.At.Equal(at) }) {
			all[tenant] = append(all[tenant], deletionOf(at, []Object{{Kind: KindTenant, Body: body}}))
		}
	}
	for _, list := range all {
		slices.SortStableFunc(list, func(a, b Deletion) int { return a.At.Compare(b.At) })
	}
	return all
}

// recentDeletions lets the transactions of one job share what they have read about deletions.
type recentDeletions struct {
	byTenant   map[string][]Deletion // nil: not read yet
	sinceMS, n int64                 // it has those from this time on, up to this number of the sequence
}

// since returns at least the deletions from a time on. It reads them again only if they may have changed.
func (r *recentDeletions) since(tx *txn, ms int64) map[string][]Deletion {
	var n int64
	tx.row("SELECT n FROM sequence", nil, &n)
	outdated := r.byTenant == nil || ms < r.sinceMS || n < r.n
	if !outdated && n > r.n {
		outdated = len(tx.deletions("revision > $1", tenantEntriesAfter, r.n)) > 0
	}
	if outdated {
		r.byTenant = tx.deletions("updated_ms >= $1", tenantEntriesSince, ms)
		r.sinceMS = ms
	}
	r.n = n
	if tx.err != nil { // the transaction may be repeated
		r.byTenant = nil
	}
	return r.byTenant
}

// DeletionsSince returns when tenants were deleted from a time on, oldest first.
func (s *Store) DeletionsSince(ctx context.Context, since time.Time) (times map[string][]time.Time, err error) {
	err = s.inReadTransaction(ctx, func(tx *txn) {
		times = map[string][]time.Time{}
		for tenant, list := range tx.deletions("updated_ms >= $1", tenantEntriesSince, since.UnixMilli()) {
			for _, d := range list {
				if !d.At.Before(since) {
					times[tenant] = append(times[tenant], d.At)
				}
			}
		}
	})
	return times, err
}

// LastDeletion returns when a tenant was last deleted, or the zero time. While the database is down, it goes by the
// last known objects.
func (s *Store) LastDeletion(ctx context.Context, tenant string) (time.Time, error) {
	var list []Deletion
	err := s.call(ctx, false, func(tx *txn) {
		list = tx.deletions("id = $1", "kind = 'tenant' AND id = $1", clean(tenant))[tenant]
	})
	if errors.Is(err, ErrDown) && s.hasLastKnown() {
		s.mu.RLock()
		list, err = DeletionsIn(s.lastKnown.get(KindDeletedTenant, tenant).Body), nil
		s.mu.RUnlock()
	}
	if len(list) == 0 {
		return time.Time{}, err
	}
	return list[len(list)-1].At, err
}
