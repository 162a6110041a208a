package api

import (
	"fmt"
	"net/http"
	"strings"

	"sluice/tenant/store"
)

// named serves objects of one kind that are read and written as a whole, by name.
type named[T any, P store.Policy[T]] struct {
	Stored[T]
	most    int                                    // the largest number of objects
	prepare func(c *Call, name string, v *T) error // checks and completes an object before it is written
}

// NamedRoutes adds the routes that list, read, replace and delete the objects of a kind by name. Only admins can write.
// check is the validation that the schema cannot express.
func NamedRoutes[T any, P store.Policy[T]](
	r Router, collection, kind string, most int, check func(*Call, string, *T) []Fault,
) {
	PreparedRoutes[T, P](r, collection, kind, most, func(c *Call, name string, v *T) error {
		return Faults(check(c, name, v)).Err()
	})
}

// PreparedRoutes is [NamedRoutes] for a kind whose check can also complete the object, and fail with any error.
func PreparedRoutes[T any, P store.Policy[T]](
	r Router, collection, kind string, most int, prepare func(*Call, string, *T) error,
) {
	read := func(_ *Call, o store.Object) (T, error) { return store.Parse[T, P](o) }
	remove := func(c *Call, name string, match int64) error { return c.Remove(kind, name, match) }
	n, path := named[T, P]{Stored[T]{kind, read}, most, prepare}, "/api/v1/"+collection
	r.Viewer("GET "+path, n.list)
	r.Viewer("GET "+path+"/{name}", n.Get("name"))
	r.Admin("PUT "+path+"/{name}", n.put)
	r.Admin("DELETE "+path+"/{name}", WithObject(kind, "name", remove))
}

func (n named[T, P]) list(c *Call) error {
	q := strings.ToLower(c.Query("q"))
	return c.Result(ObjectsOf(c, store.Query{Kind: n.Kind}, func(o store.Object) (v T, wanted bool, err error) {
		if !strings.Contains(strings.ToLower(o.ID+"\n"+string(o.Body)), q) {
			return v, false, nil
		}
		v, err = n.Read(c, o)
		return v, true, err
	}))
}

func (n named[T, P]) put(c *Call) error {
	name, err := c.ObjectName(n.Kind)
	if err != nil {
		return err
	}
	var given T
	if err := c.Decode(&given); err != nil {
		return err
	}
	if err := n.prepare(c, name, &given); err != nil {
		return err
	}
	match, status, err := c.PutRevision(n.Kind, name)
	if err != nil {
		return err
	}
	if status == http.StatusCreated {
		all, err := c.env.Store.List(c.R.Context(), store.Query{Kind: n.Kind, Limit: n.most})
		if err == nil && len(all) == n.most {
			return Conflict(fmt.Sprintf("There are already %d, which is the largest possible number.", n.most))
		}
	}
	if c.DryRun {
		return c.Result(store.Body[T, P](given), c.CheckShared())
	}
	return n.Write(c, name, match, status, store.Body[T, P](given))
}

// WithObject returns a handler that calls h with the id from the path wildcard, and with the revision from If-Match.
func WithObject(kind, wildcard string, h func(c *Call, id string, match int64) error) Handler {
	return func(c *Call) error {
		c.SetSubject(kind, c.Path(wildcard))
		match, err := c.IfMatchOrAny()
		if err != nil {
			return err
		}
		return h(c, c.Path(wildcard), match)
	}
}

// ObjectName returns the name in the path, if it is valid.
func (c *Call) ObjectName(kind string) (string, error) {
	name := c.Path("name")
	c.SetSubject(kind, name)
	if !PlainWord(name) || len(name) > 64 || strings.Contains(name, " ") {
		return "", BadParameter("name", "is not 1 to 64 letters, digits, dots, dashes and underscores")
	}
	return name, nil
}

// PutRevision returns the revision that a PUT expects, and the status when it succeeds. PUT replaces a whole
// object. So the caller must name the revision that it replaces, or use * for any revision.
func (c *Call) PutRevision(kind, id string) (match int64, status int, err error) {
	if match, err = c.IfMatch(); err != nil {
		return 0, 0, err
	}
	now, err := c.Get(kind, id)
	switch there := err == nil; {
	case err != nil && !HasStatus(err, http.StatusNotFound):
		return 0, 0, err
	case there && c.MustNotExist():
		return 0, 0, Exists(fmt.Sprintf("The %s %q exists already.", kind, id))
	case !there && (match == noIfMatch || c.MustNotExist()):
		return store.NoRevision, http.StatusCreated, nil
	case match == noIfMatch: // the caller may never have seen the object (RFC 6585 §3)
		return 0, 0, unconditional(fmt.Sprintf(`The %s %q exists, and PUT replaces it completely. `+
			`Confirm this with If-Match: "%d", or with If-Match: * for any revision.`, kind, id, now.Revision))
	case !there: // RFC 9110 §13.1.1: * needs an existing object
		return 0, 0, changedMeanwhile(fmt.Sprintf("There is no %s %q.", kind, id))
	case c.DryRun && !now.Matches(match): // in a real write, the store detects the mismatch
		return 0, 0, stale(kind, id, now.Revision)
	}
	return match, http.StatusOK, nil
}
