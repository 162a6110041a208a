package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sluice/conf"
	"sluice/store"
)

// ErrNoStore is the error of Policies when there is no database.
var ErrNoStore = errors.New("no database is configured")

// Policies gives access to what operators set for tenants, tiers, keys and bypasses. All methods are safe for
// concurrent use.
type Policies interface {
	// Get, List, Put, Delete, DeleteTenant, ChangeTenants and Entries are those of store.Store. Without a database
	// they fail with ErrNoStore.
	Get(ctx context.Context, kind, id string) (store.Object, error)
	List(context.Context, store.Query) ([]store.Object, error)
	Put(ctx context.Context, by store.Entry, match int64, kind, id string, body json.RawMessage) (store.Object, error)
	Delete(ctx context.Context, by store.Entry, match int64, kind, id string) (store.Object, error)
	// DeleteTenant removes a tenant, and its keys and domains, which it returns.
	DeleteTenant(ctx context.Context, by store.Entry, match int64, id string) (now store.Object, keys []store.Object, err error)
	ChangeTenants(ctx context.Context, by store.Entry, changes []store.TenantChange) ([]store.Object, error)
	Entries(ctx context.Context, before int64, limit int, f store.Filter) ([]store.Entry, error)
	// Used returns when keys were last used. Keys that were never used are left out.
	Used(ctx context.Context, ids []string) (map[string]time.Time, error)

	Tiers() map[string]conf.Limit // of the configuration, by name
	Routes() map[string]string    // the current ones: names with their paths
	KeyPrefix() string            // of API keys; "": none are accepted
	// CheckExclusion reports an error when the firewall has no such rule, or no rule with the tag.
	CheckExclusion(rule int, tag string) error

	Bypasses() []Bypass
	StartBypass(Bypass) error
	EndBypass(id string) (bool, error) // false: there is no such bypass
}

// Stored returns the entry in the form of the store.
func (e *Entry) Stored() store.Entry {
	return store.Entry{
		Time: e.Time, Operator: e.Operator, Role: e.Role.String(), Method: e.Method, Address: e.Address.String(), RequestID: e.RequestID,
		Action: e.Action, Kind: e.Kind, ID: e.ID, Status: e.Status, Reason: e.Reason, Before: e.Before, After: e.After,
	}
}

// put writes an object and the call's entry in the audit log in one transaction. status is the status of the
// answer.
func (c *call) put(kind, id string, match int64, status int, body any) (store.Object, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return store.Object{}, err
	}
	c.setSubject(kind, id)
	o, err := c.s.deps.Policies.Put(c.r.Context(), c.storedEntry(status), match, kind, id, text)
	c.audited = err == nil
	return o, storeError(kind, o, id, err)
}

// remove deletes an object, and writes the call's entry in the audit log.
func (c *call) remove(kind, id string, match int64) error {
	c.setSubject(kind, id)
	o, err := c.s.deps.Policies.Delete(c.r.Context(), c.storedEntry(http.StatusNoContent), match, kind, id)
	c.audited = err == nil
	return storeError(kind, o, id, err)
}

// get reads an object.
func (c *call) get(kind, id string) (store.Object, error) {
	o, err := c.s.deps.Policies.Get(c.r.Context(), kind, id)
	return o, storeError(kind, o, id, err)
}

// storedEntry returns the call's entry before the call has ended.
func (c *call) storedEntry(status int) store.Entry {
	c.fillEntry(time.Now(), status)
	return c.entry.Stored()
}

// storeError turns an error of the store into one of the API.
func storeError(kind string, now store.Object, id string, err error) error {
	switch {
	case errors.Is(err, store.ErrAbsent):
		return notFound(kind, id)
	case errors.Is(err, store.ErrChanged) && now.Body == nil:
		return changedMeanwhile("The " + kind + " " + strconv.Quote(id) + " no longer exists.")
	case errors.Is(err, store.ErrChanged):
		return stale(kind, id, now.Revision)
	case errors.Is(err, store.ErrDown):
		return unavailable(store.Explain(err))
	case errors.Is(err, ErrNoStore):
		return unavailable("This node has no database. Set store.url to one that all nodes of the cluster share, such as PostgreSQL.")
	}
	return err
}

// limitFault adds what is wrong with a limit.
func (s *Server) limitFault(faults []Fault, pointer string, l *store.Limit) []Fault {
	if l == nil {
		return faults
	}
	if err := s.deps.CheckLimit(l.Conf()); err != nil {
		for _, e := range unjoin(errors.Unwrap(err)) {
			faults = append(faults, Fault{Pointer: pointer, Detail: asSentence(e)})
		}
	}
	return faults
}

// noRoute returns an error text when there is no route with that name or, if orPath is set, with that path.
// Otherwise it returns "".
func (s *Server) noRoute(name string, orPath bool) string {
	routes := s.deps.Policies.Routes()
	if _, ok := routes[name]; ok {
		return ""
	}
	for _, path := range routes {
		if orPath && path == name {
			return ""
		}
	}
	return fmt.Sprintf("There is no route %q; %s.", name, conf.DidYouMean(name, "routes", slices.Sorted(maps.Keys(routes))))
}

func unjoin(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok { //nolint:errorlint // the joined error itself is wanted
		return joined.Unwrap()
	}
	return []error{err}
}

// first returns the first item for which is returns true, or nil.
func first[T any](list []T, is func(T) bool) any {
	if i := slices.IndexFunc(list, is); i >= 0 {
		return list[i]
	}
	return nil
}

// endTemporary ends an object that is not in the store, by calling stop. was is the object for the audit log.
func (c *call) endTemporary(kind, id string, was any, stop func(id string) (bool, error)) error {
	c.setSubject(kind, id)
	switch there, err := stop(id); {
	case err != nil:
		return unavailable(asSentence(err))
	case !there:
		return notFound(kind, id)
	}
	c.recordChange(kind, id, was, nil)
	return c.noContent()
}

// parseEnd returns the end that a body sets with for or until.
func parseEnd(lasts string, until *time.Time, most time.Duration) (time.Time, []Fault) {
	now := time.Now()
	fault := func(pointer, detail string) (time.Time, []Fault) {
		return time.Time{}, []Fault{{Pointer: pointer, Detail: detail}}
	}
	at := time.Time{}
	switch d, err := conf.ParseDuration(lasts); {
	case until != nil && lasts != "":
		return fault("#/until", "Give either for or until, not both.")
	case until != nil:
		at = *until
	case lasts == "":
		return fault("#/for", "An end is required: give for, such as 30m, 12h or 7d, or until.")
	case err != nil:
		return fault("#/for", asSentence(err))
	default:
		at = now.Add(d.Std())
	}
	pointer := "#/for"
	if until != nil {
		pointer = "#/until"
	}
	if !at.After(now) || at.After(now.Add(most)) {
		return fault(pointer, "It has to end later than now, and within "+conf.Duration(most).String()+".")
	}
	return at.UTC().Truncate(time.Second), nil
}

// objects returns a page of a list in the store, with the objects that keep accepts.
func objects[T any](c *call, kind string, keep func(store.Object) (T, bool, error)) (*list[T], error) {
	return objectsOf(c, store.Query{Kind: kind}, keep)
}

// objectsOf is objects for a query by which the store leaves out most of what keep would refuse.
func objectsOf[T any](c *call, q store.Query, keep func(store.Object) (T, bool, error)) (*list[T], error) {
	p, err := c.page("id", "updated")
	if err != nil {
		return nil, err
	}
	q.ByRevision, q.Descending = p.sort == "updated", p.descending
	if p.after != nil {
		if q.ByRevision {
			if q.AfterRevision, err = strconv.ParseInt(p.after[0], 10, 64); err != nil {
				return nil, invalid(Fault{Parameter: "after", Detail: "is not the next of a page with this order"})
			}
		} else {
			q.AfterID = p.after[0]
		}
	}
	out := &list[T]{Items: []T{}}
	var last store.Object
	for q.Limit = p.limit + 1; ; q.Limit = maxPage { // further pages are needed only when some objects are left out
		batch, err := c.s.deps.Policies.List(c.r.Context(), q)
		if err != nil {
			return nil, storeError(q.Kind, store.Object{}, "", err)
		}
		for _, o := range batch {
			item, wanted, err := keep(o)
			if err != nil {
				return nil, err
			}
			if wanted {
				if len(out.Items) == p.limit {
					if q.ByRevision {
						out.Next = p.next(strconv.FormatInt(last.Revision, 10), last.ID)
					} else {
						out.Next = p.next(last.ID)
					}
					return out, nil
				}
				out.Items, last = append(out.Items, item), o
			}
			q.AfterID, q.AfterRevision = o.ID, o.Revision
		}
		if len(batch) < q.Limit {
			return out, nil
		}
	}
}
