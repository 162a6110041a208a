package admin

import (
	"cmp"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sluice/tenant/store"
)

// NoDatabase begins the detail of the error for a policy in a cluster that has no shared database.
const NoDatabase = "This node has no database."

// put writes an object and the call's entry in the audit log in one transaction. status is the status of the
// respond. A nil body deletes the object.
func (c *call) put(kind, id string, match int64, status int, body any) (store.Object, error) {
	c.setSubject(kind, id)
	ctx, entry := c.r.Context(), c.entryAt(time.Now(), status)
	var o store.Object
	err := c.s.deps.Store.Change(ctx, entry, func(tx *store.Tx) (err error) {
		for _, step := range c.steps {
			if err := step(tx); err != nil {
				return err
			}
		}
		o, err = tx.Put(match, kind, id, asJSON(body))
		return err
	})
	c.audited = err == nil
	return o, storeError(kind, o, id, err)
}

// checkRevision returns the error that [call.put] would return because of match. It is for dry runs.
func (c *call) checkRevision(kind, id string, match int64) error {
	now, err := c.get(kind, id)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return err
	}
	if !now.Matches(match) {
		return storeError(kind, now, id, store.ErrChanged)
	}
	return nil
}

// remove deletes an object, and responds.
func (c *call) remove(kind, id string, match int64) error {
	if _, err := c.put(kind, id, match, http.StatusNoContent, nil); err != nil {
		return err
	}
	return c.noContent()
}

// objects yields the objects of a query from all its pages. After an error it ends.
func (c *call) objects(q store.Query) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for q.Limit = cmp.Or(q.Limit, maxPage); ; q.Limit = maxPage {
			batch, err := c.s.deps.Store.List(c.r.Context(), q)
			if err != nil {
				yield(store.Object{}, storeError(q.Kind, store.Object{}, "", err))
				return
			}
			for _, o := range batch {
				q.AfterID = o.ID
				q.AfterRevision = o.Revision
				if !yield(o, nil) {
					return
				}
			}
			if len(batch) < q.Limit {
				return
			}
		}
	}
}

// objectsOfKinds is [call.objects] for one kind after the other. The position in q is one in the first kind.
func (c *call) objectsOfKinds(q store.Query, kinds []string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for _, q.Kind = range kinds {
			for o, err := range c.objects(q) {
				if !yield(o, err) || err != nil {
					return
				}
			}
			q.AfterID = ""
			q.AfterRevision = 0
		}
	}
}

// get reads an object.
func (c *call) get(kind, id string) (store.Object, error) {
	o, err := c.s.deps.Store.Get(c.r.Context(), kind, id)
	return o, storeError(kind, o, id, err)
}

// load reads a policy.
func load[T any, P store.Policy[T]](c *call, kind, id string) (policy T, _ error) {
	o, err := c.get(kind, id)
	if err != nil {
		return policy, err
	}
	return store.Parse[T, P](o)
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
	case errors.Is(err, store.ErrNoDatabase):
		return unavailable(NoDatabase + " Set store.url to one that all nodes of the cluster share, such as PostgreSQL.")
	}
	return err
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

// stored describes how the API shows the objects of one kind.
type stored[T any] struct {
	kind string
	read func(*call, store.Object) (T, error)
}

// respond sends an object and its revision.
func (s stored[T]) respond(c *call, status int, o store.Object) error {
	v, err := s.read(c, o)
	if err != nil {
		return err
	}
	c.etag(o.Revision)
	return c.respond(status, v)
}

// get returns the handler that shows the object which a wildcard of the path names.
func (s stored[T]) get(wildcard string) handler {
	return func(c *call) error {
		o, err := c.get(s.kind, c.path(wildcard))
		if err != nil {
			return err
		}
		return s.respond(c, http.StatusOK, o)
	}
}

// write is [call.put] that responds with the new object.
func (s stored[T]) write(c *call, id string, match int64, status int, body any) error {
	o, err := c.put(s.kind, id, match, status, body)
	if err != nil {
		return err
	}
	return s.respond(c, status, o)
}

// objectsOf returns a page of a list in the store, with the objects that keep accepts. By q, the store leaves out most
// of what keep would refuse. The objects of further kinds follow those of q.
func objectsOf[T any](
	c *call, q store.Query, keep func(store.Object) (T, bool, error), furtherKinds ...string,
) (*list[T], error) {
	p, err := c.page("id", "updated")
	if err != nil {
		return nil, err
	}
	q.ByRevision = p.sort == "updated"
	q.Descending = p.descending
	q.Limit = p.limit + 1
	if p.after != nil && !q.ByRevision {
		q.AfterID = p.after[0]
	} else if p.after != nil {
		if q.AfterRevision, err = strconv.ParseInt(p.after[0], 10, 64); err != nil {
			return nil, badParameter("after", notNext)
		}
	}
	out := &list[T]{Items: []T{}}
	var last []string // the cursor of the last item
	kinds := append([]string{q.Kind}, furtherKinds...)
	if len(p.after) == 3 && slices.Contains(furtherKinds, p.after[2]) {
		kinds = kinds[slices.Index(kinds, p.after[2]):]
	}
	for o, err := range c.objectsOfKinds(q, kinds) {
		if err != nil {
			return nil, err
		}
		item, wanted, err := keep(o)
		switch {
		case err != nil:
			return nil, err
		case !wanted:
		case len(out.Items) == p.limit:
			out.Next = p.next(last...)
			return out, nil
		default:
			out.Items = append(out.Items, item)
			last = []string{o.ID}
			if q.ByRevision {
				last = []string{strconv.FormatInt(o.Revision, 10), o.ID}
			}
			if o.Kind != q.Kind {
				last = []string{last[0], o.ID, o.Kind}
			}
		}
	}
	return out, nil
}
