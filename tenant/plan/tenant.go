package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// RecentChange is how long a changed limit must be marked as the newer one: longer than any window that still counts
// requests from before the change.
const RecentChange = 32 * 24 * time.Hour

// Tenant has the settings by which limits differ for one tenant. It does not depend on the configuration.
type Tenant struct {
	ChangedMS  int64 // when the tenant or its account last changed, in Unix milliseconds
	BillingDay int   // 0: the 1st

	overrides []Override
	account   *store.Account  // nil: none
	deletion  *store.Deletion // that has removed a billing day lately; nil: none has
}

// NewTenant reads the settings t of a tenant, which were changed at a time in Unix milliseconds. account and the record
// of its deletions may be objects without a body.
func NewTenant(t *store.Tenant, atMS int64, account, deletions store.Object, now time.Time) (Tenant, error) {
	out := Tenant{ChangedMS: max(atMS, account.UpdatedMS), BillingDay: t.BillingDay, overrides: overridesIn(t)}
	if t.BillingDay < 0 || t.BillingDay > 31 {
		return out, fmt.Errorf("billing_day: %d is outside 1 to 31", t.BillingDay)
	}
	if deletions.Body != nil {
		for _, d := range store.DeletionsIn(deletions.Body) {
			if d.BillingDay >= 1 && d.BillingDay <= 31 && now.Sub(d.At) < RecentChange {
				out.deletion = &d
			}
		}
	}
	if account.Body == nil {
		return out, nil
	}
	parsed, err := store.Parse[store.Account](account)
	if err != nil {
		return out, fmt.Errorf("account: %w", err)
	}
	out.account = &parsed
	return out, nil
}

// Written yields each whole limit that an operator has written for the tenant, with a name for errors. If the limiter
// accepts these, it accepts all that [Resolve] returns.
func (t *Tenant) Written(yield func(string, conf.Limit) bool) {
	for i := range t.overrides {
		if o := &t.overrides[i]; o.Kind != OfName && !yield(o.String(), o.written()) {
			return
		}
	}
}

func (o *Override) written() conf.Limit {
	l := o.Limit.Conf()
	if o.Kind == OfRoute && o.Limit.Budget != 0 {
		l.Requests = Steps(o.Limit.Budget, conf.Unit{})
	}
	if o.IsRaise {
		l.Requests = max(1, l.Requests) // a lower one does not apply
	}
	return l
}

// IsPlain reports whether the tenant has the limits of its tier and of the routes, apart from their revisions.
func (t *Tenant) IsPlain() bool {
	return t.overrides == nil && t.account == nil && t.BillingDay == 0 && t.deletion == nil
}

// Overrides reports whether the tenant has an override of the limit with a name.
func (t *Tenant) Overrides(name string) bool { return len(t.overridesOf(name)) > 0 }

// overridesOf returns the overrides that have the name of a limit, the raise last. t may be nil.
func (t *Tenant) overridesOf(name string) []Override {
	if t == nil {
		return nil
	}
	byName := func(o Override, name string) int { return cmp.Compare(o.Name, name) }
	from, _ := slices.BinarySearchFunc(t.overrides, name, byName)
	to := from
	for to < len(t.overrides) && t.overrides[to].Name == name {
		to++
	}
	return t.overrides[from:to]
}

// Key has the limit of an API key. It does not depend on the configuration.
type Key struct {
	limit     store.Limit
	raise     *Override // nil: none
	changedMS int64
}

// NewKey reads an API key that has a limit, and was changed at a time in Unix milliseconds.
func NewKey(k *store.Key, atMS int64) Key {
	out := Key{limit: *k.Limit, changedMS: atMS}
	out.limit.Budget = 0
	if k.Raise != nil {
		out.raise = new(raiseOf(OfKey, KeyName, *k.Raise))
		out.raise.Limit.Budget = 0
	}
	return out
}

// Written is [Tenant.Written] for a key.
func (k *Key) Written(yield func(string, conf.Limit) bool) {
	if yield(KeyName, k.limit.Conf()) && k.raise != nil {
		yield(k.raise.String(), k.raise.written())
	}
}
