package admin

import (
	"fmt"
	"net/http"
	"strings"

	"sluice/tenant/store"
)

// named serves objects of one kind that are read and written as a whole, by name.
type named[T any, P store.Policy[T]] struct {
	stored[T]
	most  int                                      // the largest number of objects
	check func(c *call, name string, v *T) []Fault // what the schema cannot
}

// namedRoutes adds the calls for such objects in a collection. Only admins can write them.
func namedRoutes[T any, P store.Policy[T]](
	s *Server, collection, kind string, most int, check func(*call, string, *T) []Fault,
) {
	read := func(_ *call, o store.Object) (T, error) { return store.Parse[T, P](o) }
	n, path := named[T, P]{stored[T]{kind, read}, most, check}, "/api/v1/"+collection
	s.viewer("GET "+path, n.list)
	s.viewer("GET "+path+"/{name}", n.get("name"))
	s.admin("PUT "+path+"/{name}", n.put)
	s.admin("DELETE "+path+"/{name}", deleteObject(kind, "name"))
}

func (n named[T, P]) list(c *call) error {
	q := strings.ToLower(c.query("q"))
	return c.result(objectsOf(c, store.Query{Kind: n.kind}, func(o store.Object) (v T, wanted bool, err error) {
		if !strings.Contains(strings.ToLower(o.ID+"\n"+string(o.Body)), q) {
			return v, false, nil
		}
		v, err = n.read(c, o)
		return v, true, err
	}))
}

func (n named[T, P]) put(c *call) error {
	name, err := c.objectName(n.kind)
	if err != nil {
		return err
	}
	var given T
	if err := c.decode(&given); err != nil {
		return err
	}
	if faults := n.check(c, name, &given); len(faults) > 0 {
		return invalid(faults...)
	}
	match, status, err := c.putRevision(n.kind, name)
	if err != nil {
		return err
	}
	if status == http.StatusCreated {
		all, err := c.s.deps.Store.List(c.r.Context(), store.Query{Kind: n.kind, Limit: n.most})
		if err == nil && len(all) == n.most {
			return conflict(fmt.Sprintf("There are already %d, which is the largest possible number.", n.most))
		}
	}
	if c.dry {
		return c.ok(store.Body[T, P](given))
	}
	return n.write(c, name, match, status, store.Body[T, P](given))
}

// withObject returns a handler that passes on the id in a wildcard of the path, and the revision that the call is for.
func withObject(kind, wildcard string, h func(c *call, id string, match int64) error) handler {
	return func(c *call) error {
		c.setSubject(kind, c.path(wildcard))
		match, err := c.ifMatchOrAny()
		if err != nil {
			return err
		}
		return h(c, c.path(wildcard), match)
	}
}

// deleteObject returns the handler that deletes the object which a wildcard of the path names.
func deleteObject(kind, wildcard string) handler {
	return withObject(kind, wildcard, func(c *call, id string, match int64) error { return c.remove(kind, id, match) })
}

// objectName returns the name in the path, if it is valid.
func (c *call) objectName(kind string) (string, error) {
	name := c.path("name")
	c.setSubject(kind, name)
	if !plainWord(name) || len(name) > 64 || strings.Contains(name, " ") {
		return "", badParameter("name", "is not 1 to 64 letters, digits, dots, dashes and underscores")
	}
	return name, nil
}

// putRevision returns the revision that a PUT expects, and the status when it succeeds. PUT replaces a whole
// object. So the caller must name the revision that it replaces, or use * for any revision.
func (c *call) putRevision(kind, id string) (match int64, status int, err error) {
	if match, err = c.ifMatch(); err != nil {
		return 0, 0, err
	}
	now, err := c.get(kind, id)
	switch there := err == nil; {
	case err != nil && !hasStatus(err, http.StatusNotFound):
		return 0, 0, err
	case there && c.mustNotExist():
		return 0, 0, stale(kind, id, now.Revision)
	case !there && (match == noIfMatch || c.mustNotExist()):
		return store.NoRevision, http.StatusCreated, nil
	case match == noIfMatch: // the caller may never have seen the object (RFC 6585 §3)
		return 0, 0, unconditional(fmt.Sprintf(`The %s %q exists, and PUT replaces it completely. `+
			`Confirm this with If-Match: "%d", or with If-Match: * for any revision.`, kind, id, now.Revision))
	case !there: // RFC 9110 §13.1.1: * needs an existing object
		return 0, 0, changedMeanwhile(fmt.Sprintf("There is no %s %q.", kind, id))
	case c.dry && !now.Matches(match): // otherwise the store finds it
		return 0, 0, stale(kind, id, now.Revision)
	}
	return match, http.StatusOK, nil
}
