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

// maxLogins bounds the connections that are kept for one connection of a client, which may be a load balancer's. The
// user of the oldest one has to log in again.
const maxLogins = 64

// Logins keeps the connections on which the callers of one client connection have logged in. Such a connection never
// returns to its pool, and does not count for the pool's limit while it is kept here. The zero value is empty. It is
// safe for concurrent use.
type Logins struct {
	used atomic.Bool
	mu   sync.Mutex
	idle []*conn // guarded by mu; the oldest first
}

// login says for whom a connection is logged in.
type login struct {
	keeper   *Logins // nil: the connection ends with its exchange
	caller   string
	endpoint *Endpoint
}

// Used reports whether a connection was ever kept.
func (l *Logins) Used() bool { return l.used.Load() }

// Endpoint returns the endpoint of s at which the caller is logged in, or nil. An endpoint that has left the service's
// choice does not count.
func (l *Logins) Endpoint(s *Service, caller string) *Endpoint {
	if l == nil {
		return nil
	}
	members := s.table.Load().members
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range slices.Backward(l.idle) {
		at := c.login.endpoint
		if c.login.caller == caller && slices.ContainsFunc(members, func(m member) bool { return m.Endpoint == at }) {
			return at
		}
	}
	return nil
}

// take returns the connection on which the caller is logged in at e, or nil.
func (l *Logins) take(e *Endpoint, caller string) *conn {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, c := range slices.Backward(l.idle) {
		if c.login.endpoint == e && c.login.caller == caller {
			return l.remove(i)
		}
	}
	return nil
}

// keep stores a connection whose exchange has ended.
func (l *Logins) keep(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.idle) == maxLogins {
		oldest := l.remove(0)
		oldest.pool.drop(oldest)
	}
	l.idle = append(l.idle, c)
	l.used.Store(true)
	c.pool.releasePermit()
}

// remove takes a connection out of the list, and lets it count for its pool again. l.mu is held.
func (l *Logins) remove(i int) *conn {
	c := l.idle[i]
	l.idle = slices.Delete(l.idle, i, i+1)
	c.pool.open.Add(1)
	return c
}

// Close closes the connections, after the client's connection has ended.
func (l *Logins) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.idle) > 0 {
		c := l.remove(0)
		c.pool.drop(c)
	}
	return nil
}
