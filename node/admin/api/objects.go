package api

import (
	"cmp"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/tenant/store"
)

// NoDatabase begins the error detail for a call that needs the database, in a cluster that has no shared database.
const NoDatabase = "This node has no database."

// Step checks or changes other objects in the transaction of [Call.Put]. It may run more than once.
type Step func(*store.Tx) error

// Put writes an object and the call's entry in the audit log in one transaction. status is the HTTP status that the
// entry records. A nil body deletes the object.
func (c *Call) Put(kind, id string, match int64, status int, body any) (store.Object, error) {
	c.SetSubject(kind, id)
	ctx, entry := c.R.Context(), c.EntryAt(time.Now(), status)
	var o store.Object
	err := c.env.Store.Change(ctx, entry, func(tx *store.Tx) (err error) {
		for _, step := range c.Steps {
			if err := step(tx); err != nil {
				return err
			}
		}
		o, err = tx.Put(match, kind, id, AsJSON(body))
		return err
	})
	c.Audited = err == nil
	return o, StoreError(kind, o, id, err)
}

// CheckShared returns the error that [Call.Put] would return because the nodes use different databases. It is for dry
// runs, and asks the other nodes once for each call.
func (c *Call) CheckShared() error {
	if !c.DryRun || c.shared {
		return nil
	}
	err := c.env.Store.CheckShared(c.R.Context())
	c.shared = err == nil
	return StoreError("", store.Object{}, "", err)
}

// CheckRevision returns the error that [Call.Put] would return because of match or of [Call.CheckShared]. It is for dry
// runs.
func (c *Call) CheckRevision(kind, id string, match int64) error {
	if err := c.CheckShared(); err != nil {
		return err
	}
	now, err := c.Get(kind, id)
	if err != nil && !HasStatus(err, http.StatusNotFound) {
		return err
	}
	if !now.Matches(match) {
		return StoreError(kind, now, id, store.ErrChanged)
	}
	return nil
}

// Remove deletes an object, and responds.
func (c *Call) Remove(kind, id string, match int64) error {
	if _, err := c.Put(kind, id, match, http.StatusNoContent, nil); err != nil {
		return err
	}
	return c.NoContent()
}

// Objects yields the objects of a query from all its pages. After an error it ends.
func (c *Call) Objects(q store.Query) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for q.Limit = cmp.Or(q.Limit, MaxPage); ; q.Limit = MaxPage {
			batch, err := c.env.Store.List(c.R.Context(), q)
			if err != nil {
				yield(store.Object{}, StoreError(q.Kind, store.Object{}, "", err))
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

// objectsOfKinds is [Call.Objects] for several kinds in turn. The cursor in q applies only to the first kind.
func (c *Call) objectsOfKinds(q store.Query, kinds []string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for _, q.Kind = range kinds {
			for o, err := range c.Objects(q) {
				if !yield(o, err) || err != nil {
					return
				}
			}
			q.AfterID = ""
			q.AfterRevision = 0
		}
	}
}

// Get reads an object.
func (c *Call) Get(kind, id string) (store.Object, error) {
	o, err := c.env.Store.Get(c.R.Context(), kind, id)
	return o, StoreError(kind, o, id, err)
}

// Load reads a stored object, such as a tenant or an API key, and parses it into T.
func Load[T any, P store.Policy[T]](c *Call, kind, id string) (policy T, _ error) {
	o, err := c.Get(kind, id)
	if err != nil {
		return policy, err
	}
	return store.Parse[T, P](o)
}

// StoreError turns an error of the store into one of the API.
func StoreError(kind string, now store.Object, id string, err error) error {
	switch {
	case errors.Is(err, store.ErrAbsent):
		return NotFound(kind, id)
	case errors.Is(err, store.ErrChanged) && now.Body == nil:
		return changedMeanwhile("The " + kind + " " + strconv.Quote(id) + " no longer exists.")
	case errors.Is(err, store.ErrChanged):
		return stale(kind, id, now.Revision)
	case errors.Is(err, store.ErrDown):
		return Unavailable(store.Explain(err))
	case errors.Is(err, store.ErrNotShared):
		return Unavailable("Nothing was changed, because another node of the cluster uses another database, and would " +
			"not apply the change. Set store.url to one that all nodes share, such as PostgreSQL. " +
			"Until then, a ban stops a key or a tenant on all nodes: see sluice ban create.")
	case errors.Is(err, store.ErrNoDatabase):
		return Unavailable(NoDatabase +
			" Set store.url to one that all nodes of the cluster share, such as PostgreSQL.")
	}
	return err
}

// First returns the first item for which is returns true, or nil.
func First[T any](list []T, is func(T) bool) any {
	if i := slices.IndexFunc(list, is); i >= 0 {
		return list[i]
	}
	return nil
}

// Stored describes how the API shows the objects of one kind.
type Stored[T any] struct {
	Kind string
	Read func(*Call, store.Object) (T, error)
}

// respond sends an object and its revision.
func (s Stored[T]) respond(c *Call, status int, o store.Object) error {
	v, err := s.Read(c, o)
	if err != nil {
		return err
	}
	c.ETag(o.Revision)
	return c.Respond(status, v)
}

// Get returns the handler that shows the object which a wildcard of the path names.
func (s Stored[T]) Get(wildcard string) Handler {
	return func(c *Call) error {
		o, err := c.Get(s.Kind, c.Path(wildcard))
		if err != nil {
			return err
		}
		return s.respond(c, http.StatusOK, o)
	}
}

// Write stores an object like [Call.Put], and then responds with it.
func (s Stored[T]) Write(c *Call, id string, match int64, status int, body any) error {
	o, err := c.Put(s.Kind, id, match, status, body)
	if err != nil {
		return err
	}
	return s.respond(c, status, o)
}

// ObjectsOf returns a page of the stored objects that keep accepts. q is a coarse filter that the database applies
// first, so that keep sees fewer objects. The objects of furtherKinds are listed after those of q.Kind.
func ObjectsOf[T any](
	c *Call, q store.Query, keep func(store.Object) (T, bool, error), furtherKinds ...string,
) (*List[T], error) {
	p, err := c.Page("id", "updated")
	if err != nil {
		return nil, err
	}
	q.ByRevision = p.Sort == "updated"
	q.Descending = p.Descending
	q.Limit = p.Limit + 1
	if p.After != nil && !q.ByRevision {
		q.AfterID = p.After[0]
	} else if p.After != nil {
		if q.AfterRevision, err = strconv.ParseInt(p.After[0], 10, 64); err != nil {
			return nil, BadParameter("after", NotNext)
		}
	}
	out := &List[T]{Items: []T{}}
	var last []string // the cursor of the last item
	kinds := append([]string{q.Kind}, furtherKinds...)
	if len(p.After) == 3 && slices.Contains(furtherKinds, p.After[2]) {
		kinds = kinds[slices.Index(kinds, p.After[2]):]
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
		case len(out.Items) == p.Limit:
			out.Next = p.Next(last...)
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

// PlainWords keeps the words that pass [PlainWord], because only those can be searched for in the JSON of an object.
func PlainWords(words ...string) []string {
	return slices.DeleteFunc(words, func(word string) bool { return !PlainWord(word) })
}

// PlainWord reports whether s is non-empty and has only ASCII letters, digits, spaces and ._-, which JSON never
// escapes.
func PlainWord(s string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._- "
	return s != "" && strings.Trim(s, plain) == ""
}

// ContainsFold reports whether s contains part, which is in lower case. It does not allocate for ASCII texts.
func ContainsFold(s, part string) bool {
	for i := 0; i+len(part) <= len(s); i++ {
		if strings.EqualFold(s[i:i+len(part)], part) {
			return true
		}
	}
	return false
}
