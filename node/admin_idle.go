package node

import (
	"net"
	"net/http"
	"slices"
	"sync"
)

// idleConns limits the idle connections of the admin listener. When there are too many, it closes those
// that have been idle longest, so that tools which keep their connections open do not block new ones.
type idleConns struct {
	limit int

	mu      sync.Mutex
	waiting []net.Conn // guarded by mu; the longest idle first
}

// observe is used as [http.Server.ConnState].
func (i *idleConns) observe(c net.Conn, state http.ConnState) {
	if longest := i.update(c, state); longest != nil {
		_ = longest.Close() // the client sees the same as after the idle timeout
	}
}

// update returns the connection to close, or nil.
func (i *idleConns) update(c net.Conn, state http.ConnState) net.Conn {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.waiting = slices.DeleteFunc(i.waiting, func(idle net.Conn) bool { return idle == c })
	if state == http.StateIdle {
		i.waiting = append(i.waiting, c)
	}
	if len(i.waiting) <= i.limit {
		return nil
	}
	longest := i.waiting[0]
	i.waiting = slices.Delete(i.waiting, 0, 1)
	return longest
}
