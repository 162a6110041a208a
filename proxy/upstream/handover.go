package upstream

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"sluice/internal/must"
)

// handoverVersion is the version of the format. A successor ignores versions that it does not know.
const handoverVersion = 1

// healthRecord is what a successor process is told about the health of an endpoint.
type healthRecord struct {
	Service      string        `json:"service"`
	URL          string        `json:"url"`
	Address      string        `json:"address,omitempty"` // an address of the URL's host; "": the URL as a whole
	Healthy      bool          `json:"healthy"`
	Responded    bool          `json:"answered"`
	Unchecked    bool          `json:"unchecked,omitempty"`
	Joining      bool          `json:"joining,omitempty"`
	Streak       uint32        `json:"streak,omitempty"`
	EjectedUntil time.Time     `json:"ejected_until,omitzero"`
	EjectedFor   time.Duration `json:"ejected_for,omitempty"` // nanoseconds
	LastError    string        `json:"last_error,omitempty"`
}

type handover struct {
	Version   int            `json:"version"`
	Endpoints []healthRecord `json:"endpoints"`
}

// Export returns the health and ejections of the endpoints in use for a successor process, so that it starts
// with the same choice of endpoints.
func (r *Registry) Export() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := handover{Version: handoverVersion}
	for _, e := range r.inUse {
		for _, x := range e.addressEndpoints() {
			if x != e && !x.mayReachOther() {
				h.Endpoints = append(h.Endpoints, x.health())
			}
		}
		whole := e.bestAddress().health()
		whole.Address = "" // this entry stands for the whole URL
		h.Endpoints = append(h.Endpoints, whole)
	}
	return must.JSON(h)
}

func (e *Endpoint) health() healthRecord {
	s := &e.state
	s.mu.Lock()
	defer s.mu.Unlock()
	f := healthRecord{
		Service: e.id.service, URL: e.url, Healthy: s.healthy, Responded: s.responded,
		Unchecked: s.unchecked, Joining: s.joining,
		Streak: uint32(e.streak.hard()), EjectedFor: s.openFor, LastError: s.lastError,
	}
	if e.named != nil {
		f.Address = e.address.String()
	}
	if !s.is(circuitClosed) {
		f.EjectedUntil = s.openUntil
	}
	return f
}

// bestAddress returns the endpoint of the healthiest address of e, whose state counts for the whole URL.
func (e *Endpoint) bestAddress() *Endpoint {
	byRank := func(a, b *Endpoint) int { return cmp.Compare(a.state.rank(), b.state.rank()) }
	return slices.MinFunc(e.addressEndpoints(), byRank)
}

// Import reads what a predecessor exported. It must be called before the first Service, whose endpoints start
// with that state. After an error nothing is imported, which is harmless: the state is then learnt again.
func (r *Registry) Import(data []byte) error {
	var h handover
	if err := json.Unmarshal(data, &h); err != nil {
		return fmt.Errorf("upstream: import health: %w", err)
	}
	if h.Version != handoverVersion {
		return fmt.Errorf("upstream: import health: version %d is not known", h.Version)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.imported = make(map[[2]string][]healthRecord, len(h.Endpoints))
	for _, f := range h.Endpoints {
		id := [2]string{f.Service, f.URL}
		r.imported[id] = append(r.imported[id], f)
	}
	return nil
}

// restore gives a new endpoint the state, and the addresses of its name, that it had in the predecessor, and
// reports whether that had it. r.mu is held.
func (r *Registry) restore(e *Endpoint) bool {
	var list []*Endpoint
	records := r.imported[[2]string{e.id.service, e.url}]
	for _, f := range records {
		if f.Address == "" {
			e.restoreHealth(f)
		} else if a, err := netip.ParseAddr(f.Address); err == nil && e.name != "" {
			x := e.at(a)
			x.restoreHealth(f)
			list = append(list, x)
		}
	}
	if list != nil {
		e.addresses.Store(&list)
	}
	return len(records) > 0
}

// restoreHealth sets the health of e to that of f.
func (e *Endpoint) restoreHealth(f healthRecord) {
	s := &e.state
	s.mu.Lock()
	defer s.mu.Unlock()
	s.healthy = f.Healthy
	s.responded = f.Responded
	s.unchecked, s.joining = f.Unchecked, f.Joining
	s.lastError = f.LastError
	e.streak.n.Store(uint64(f.Streak))
	if !f.EjectedUntil.IsZero() {
		s.openUntil, s.openFor = f.EjectedUntil, f.EjectedFor
		s.circuit.Store(uint32(circuitOpen))
		e.streak.n.Or(notClosed)
	}
}
