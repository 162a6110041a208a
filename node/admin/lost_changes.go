package admin

import (
	"errors"
	"net/http"
	"time"

	"sluice/tenant/store"
)

func (s *Server) listLostChanges(c *call) error {
	return c.ok(list[store.LostChange]{Items: s.deps.Store.LostChanges()})
}

func (s *Server) discardLostChange(c *call) error {
	kind, id := c.path("kind"), c.path("id")
	err := s.deps.Store.Discard(c.r.Context(), c.entryAt(time.Now(), http.StatusNoContent), kind, id)
	if errors.Is(err, store.ErrAbsent) {
		return notFound("lost change on this node", kind+"/"+id)
	}
	if err != nil {
		return storeError(kind, store.Object{}, id, err)
	}
	c.audited = true
	return c.noContent()
}
