package store

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"sluice/telemetry/usage"
)

// BillingIDs has the billing ids that tenants have given up, by tenant, oldest first. They come from the audit log,
// which nodes of all versions write, and from the records of deletions.
type BillingIDs map[string][]formerID

// formerID is a billing id that was replaced or removed, or whose tenant was deleted.
type formerID struct {
	id    string
	until int64 // the last second in which it applied
}

// Index returns the number of ids that a tenant had given up before a time. Usage with the same index has the same
// customer.
func (b BillingIDs) Index(tenant string, at int64) (index int) {
	for _, former := range b[tenant] {
		if former.until >= at {
			break
		}
		index++
	}
	return index
}

// separate keeps cells from being merged with those that came before a change of the billing id in their quarter of
// an hour: it lets them start after the change.
func (b BillingIDs) separate(cells []usage.Cell) {
	for i := range cells {
		c := &cells[i]
		last := c.Last()
		for _, former := range b[c.Tenant] {
			if c.Start <= former.until && former.until < last {
				c.Start = former.until + 1
				c.LastSec = uint16(last - c.Start)
			}
		}
	}
}

// formerIDs returns the billing ids that were given up in the entries of the audit log that meet a condition, and by
// deletions. One of a tenant without an id gives up the empty id, so that no later customer pays for its usage.
func (t *txn) formerIDs(deletions map[string][]Deletion, where string, args ...any) BillingIDs {
	text := `SELECT id, time_ms / 1000, before, after FROM audit
		WHERE ` + where + ` AND before LIKE '%billing_id%' ORDER BY n + 0` // the sum keeps the planner from the key
	ids := BillingIDs{}
	var tenant string
	var at int64
	var before, after []byte
	for range t.rows(text, args, &tenant, &at, &before, &after) {
		was := decoded[Tenant](before).BillingID
		if was != "" && was != decoded[Tenant](after).BillingID {
			ids[tenant] = append(ids[tenant], formerID{id: was, until: at})
		}
	}
	for tenant, list := range deletions {
		for _, d := range list {
			ids[tenant] = append(ids[tenant], formerID{id: d.BillingID, until: d.At.Unix()})
		}
		slices.SortStableFunc(ids[tenant], func(a, b formerID) int { return cmp.Compare(a.until, b.until) })
	}
	return ids
}

// nameInClaims reads the name of a tenant from the body of its claims. What cannot be read counts as absent.
func nameInClaims(body []byte) string {
	type claims struct{ Name struct{ Value string } }
	return decoded[claims](body).Name.Value
}

// formerIDsOfQueue returns the billing ids that were given up since the oldest usage in the queue of an export.
func (s *Store) formerIDsOfQueue(ctx context.Context, export string, r *recentDeletions) (ids BillingIDs, err error) {
	err = s.call(ctx, false, func(tx *txn) {
		var oldest sql.NullInt64
		tx.row("SELECT MIN(oldest) FROM usage_queue WHERE export = $1", []any{export}, &oldest)
		if oldest.Valid {
			deletions := r.since(tx, (oldest.Int64-usage.Hour)*1000) // a fold needs those of the whole hour
			ids = tx.formerIDs(deletions, tenantEntriesSince, oldest.Int64*1000)
		}
	})
	return ids, err
}

// Customers are those who have paid for the usage of one tenant. Each deletion ends one, and the next one begins.
type Customers struct {
	present   usage.Customer
	deletions []Deletion
	former    []formerID
}

// At returns the customer of a time, with its last name and billing id.
func (c Customers) At(at time.Time) usage.Customer {
	for _, d := range c.deletions {
		if !d.At.Before(at) {
			return usage.Customer{Name: d.Name, BillingID: d.BillingID}
		}
	}
	return c.present
}

// BillingIDAt returns the billing id for usage at a time: the one that applied then, or else the next one of the same
// customer.
func (c Customers) BillingIDAt(at int64) string {
	for _, former := range c.former {
		if former.until >= at {
			return former.id
		}
	}
	return c.present.BillingID
}

// Customers returns the customers of tenants, which may have been deleted. Unknown tenants have the zero value.
func (s *Store) Customers(ctx context.Context, tenants []string) (customers map[string]Customers, err error) {
	err = s.inReadTransaction(ctx, func(tx *txn) {
		customers = make(map[string]Customers, len(tenants))
		for some := range slices.Chunk(tenants, statementRows) {
			tx.readCustomers(some, customers)
		}
	})
	return customers, err
}

func (t *txn) readCustomers(tenants []string, customers map[string]Customers) {
	args := anySlice(tenants)
	among := "id IN " + placeholders(1, len(args))
	names, settings := map[string]string{}, map[string]Tenant{}
	var tenant, kind string
	var body []byte
	text := "SELECT id, kind, body FROM objects WHERE kind IN ('claims', 'tenant') AND " + among
	for range t.rows(text, args, &tenant, &kind, &body) {
		if kind == KindClaims {
			names[tenant] = nameInClaims(body)
		} else {
			settings[tenant] = decoded[Tenant](body)
		}
	}
	entries := "kind = 'tenant' AND " + among
	deletions := t.deletions(among, entries, args...)
	former := t.formerIDs(deletions, entries, args...)
	for _, tenant := range tenants {
		own := settings[tenant]
		customers[tenant] = Customers{
			present:   usage.Customer{Name: cmp.Or(own.Name, names[tenant]), BillingID: own.BillingID},
			deletions: deletions[tenant], former: former[tenant],
		}
	}
}

func anySlice[T any](values []T) []any {
	all := make([]any, len(values))
	for i, v := range values {
		all[i] = v
	}
	return all
}
