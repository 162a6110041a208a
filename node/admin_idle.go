package node

import (
	"container/list"
	"net"
	"net/http"
	"sync"
)

// idleConns limits the idle connections of the admin listener. When there are too many, it closes those
// that have been idle longest, so that tools which keep their connections open do not block new ones.
type idleConns struct {
	limit int

	mu       sync.Mutex // guards the fields below
	waiting  list.List  // of net.Conn, the longest idle first
	elements map[net.Conn]*list.Element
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
	if e, ok := i.elements[c]; ok {
		i.waiting.Remove(e)
		delete(i.elements, c)
	}
	if state != http.StateIdle {
		return nil
	}
	if i.elements == nil {
		i.elements = map[net.Conn]*list.Element{}
	}
	i.elements[c] = i.waiting.PushBack(c)
	if i.waiting.Len() <= i.limit {
		return nil
	}
	longest := i.waiting.Remove(i.waiting.Front()).(net.Conn)
	delete(i.elements, longest)
	return longest
}
