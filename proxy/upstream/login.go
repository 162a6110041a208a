package upstream

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// LogsIn reports whether the request has a credential of a scheme that logs in its connection: NTLM, or Negotiate
// with its variants (RFC 4559 §6). Every later request on that connection is then taken to be of the same user.
func (r *Request) LogsIn() bool {
	for i := range r.Set {
		if f := &r.Set[i]; f.Name == "Authorization" && isLogin(f.Value) {
			return true
		}
	}
	return slices.ContainsFunc(r.field("Authorization"), isLogin)
}

func isLogin(credential string) bool {
	scheme := credential[:min(4, len(credential))]
	return scheme != "Bear" &&
		(strings.EqualFold(scheme, "NTLM") || strings.EqualFold(scheme, "Nego") || strings.EqualFold(scheme, "Kerb"))
}

// maxPinnedConns bounds the connections that are kept for one connection of a client, which may be a load balancer's.
// The user of the oldest one has to log in again.
const maxPinnedConns = 64

// PinnedConns keeps the connections on which the callers of one client connection have logged in. Such a connection
// never returns to its pool, and does not count for the pool's limit while it is kept here. The zero value is empty. It
// is safe for concurrent use.
type PinnedConns struct {
	used atomic.Bool
	mu   sync.Mutex
	idle []*conn // guarded by mu; the oldest first
}

// login says for whom a connection is logged in.
type login struct {
	keeper   *PinnedConns // nil: the connection ends with its exchange
	caller   string
	endpoint *Endpoint
}

// Used reports whether a connection was ever kept.
func (p *PinnedConns) Used() bool { return p.used.Load() }

// Endpoint returns the endpoint of s at which the caller is logged in, or nil. An endpoint that has left the service's
// choice does not count.
func (p *PinnedConns) Endpoint(s *Service, caller string) *Endpoint {
	if p == nil {
		return nil
	}
	members := s.table.Load().members
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range slices.Backward(p.idle) {
		at := c.login.endpoint
		if c.login.caller == caller && slices.ContainsFunc(members, func(m member) bool { return m.Endpoint == at }) {
			return at
		}
	}
	return nil
}

// take returns the connection on which the caller is logged in at e, or nil.
func (p *PinnedConns) take(e *Endpoint, caller string) *conn {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, c := range slices.Backward(p.idle) {
		if c.login.endpoint == e && c.login.caller == caller {
			return p.remove(i)
		}
	}
	return nil
}

// keep stores a connection whose exchange has ended.
func (p *PinnedConns) keep(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == maxPinnedConns {
		oldest := p.remove(0)
		oldest.pool.drop(oldest)
	}
	p.idle = append(p.idle, c)
	p.used.Store(true)
	c.pool.releasePermit()
}

// remove takes a connection out of the list, and lets it count for its pool again. p.mu is held.
func (p *PinnedConns) remove(i int) *conn {
	c := p.idle[i]
	p.idle = slices.Delete(p.idle, i, i+1)
	c.pool.open.Add(1)
	return c
}

// Close closes the connections, after the client's connection has ended.
func (p *PinnedConns) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.idle) > 0 {
		c := p.remove(0)
		c.pool.drop(c)
	}
	return nil
}
