package connlimit

import "sync"

// Pool shares connections among the owners of listeners. An owner may have three quarters of what the others leave. So
// an idle owner takes nothing from the others, and a flooded one leaves them room. Switches share their buffers in this
// way (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998).
//
// The zero value is ready to use.
type Pool struct {
	mu      sync.Mutex // guards the fields below
	total   int
	byOwner map[string]int
}

// Share is an owner's access to a [Pool]. The zero value has no bound.
type Share struct {
	pool  *Pool
	owner string
	size  int
}

// Share returns the share of an owner, if the pool has size connections. The size 0 means no bound.
func (p *Pool) Share(owner string, size int) Share { return Share{p, owner, size} }

// acquire counts a connection, unless the owner has reached its limit.
func (s Share) acquire() (limit int, ok bool) {
	if s.size == 0 {
		return 0, true
	}
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.byOwner[s.owner]
	others := p.total - own
	limit = (s.size - others) * 3 / 4
	if own >= limit {
		return limit, false
	}
	if p.byOwner == nil {
		p.byOwner = make(map[string]int)
	}
	p.byOwner[s.owner]++
	p.total++
	return limit, true
}

func (s Share) release() {
	if s.size == 0 {
		return
	}
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total--
	p.byOwner[s.owner]--
	if p.byOwner[s.owner] == 0 {
		delete(p.byOwner, s.owner)
	}
}
