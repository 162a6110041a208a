package upstream

import (
	"slices"
	"strings"
	"time"
)

// ServiceStatus is the current state of a service.
type ServiceStatus struct {
	Name      string           `json:"name"`
	Balance   string           `json:"balance"`
	Panic     bool             `json:"panic"` // no endpoint is available, so unhealthy ones are tried
	Endpoints []EndpointStatus `json:"endpoints"`
}

// The values of EndpointStatus.State.
const (
	Healthy   = "healthy"   // or not checked
	Unhealthy = "unhealthy" // its checks fail, or it does not accept connections
	Ejected   = "ejected"   // its circuit is open or half-open
)

// EndpointStatus is the current state of an endpoint.
type EndpointStatus struct {
	URL          string    `json:"url"`
	State        string    `json:"state"`
	Weight       int       `json:"weight"`
	Backup       bool      `json:"backup,omitempty"`
	Inflight     int       `json:"inflight"` // exchanges in flight, tunnels included
	Connections  int       `json:"connections"`
	Idle         int       `json:"idle"`
	Waiting      int       `json:"waiting"` // requests that wait for a connection
	Exchanges    uint64    `json:"exchanges"`
	Failures     uint64    `json:"failures"` // caused by the upstream; 502, 503 and 504 included
	Ejections    uint64    `json:"ejections"`
	EjectedUntil time.Time `json:"ejected_until,omitzero"`
	LastError    string    `json:"last_error,omitempty"` // of the last failed check or exchange
	Drained      bool      `json:"drained,omitempty"`    // no new requests, as long as another endpoint is left

	// ServerErrors is the number of responses with 5xx. It is nil only in the report of a node of 0.11.0.
	ServerErrors *uint64 `json:"server_errors"`

	// Addresses are those of the URL's host, when it is a DNS name. The counts above are then sums, and the
	// state is that of the best address.
	Addresses []AddressStatus `json:"addresses,omitempty"`
}

// AddressStatus is the state of one address of an endpoint's name.
type AddressStatus struct {
	Address   string `json:"address"` // with the port
	State     string `json:"state"`
	Inflight  int    `json:"inflight"`
	Exchanges uint64 `json:"exchanges"`
	Failures  uint64 `json:"failures"`
	LastError string `json:"last_error,omitempty"`
}

// Status returns the state of the services in use, sorted by name. HTTP/2 connections are not counted.
func (r *Registry) Status() []ServiceStatus { return r.statusOf(func(*Service) bool { return true }) }

// NotableStatus is [Registry.Status] without the discovered services whose endpoints have never failed. There may be
// tens of thousands of these.
func (r *Registry) NotableStatus() []ServiceStatus { return r.statusOf((*Service).isNotable) }

// InFlight returns the exchanges in flight by service and URL, for the services that have some.
func (r *Registry) InFlight() map[string]map[string]int {
	isBusy := func(s *Service) bool {
		return slices.ContainsFunc(s.endpoints(), func(m member) bool { return m.inflight() > 0 })
	}
	all := map[string]map[string]int{}
	for _, s := range r.statusOf(isBusy) {
		all[s.Name] = map[string]int{}
		for _, e := range s.Endpoints {
			all[s.Name][e.URL] = e.Inflight
		}
	}
	return all
}

func (s *Service) isNotable() bool {
	hasFailed := func(m member) bool { return m.failures.Load()+m.faults.Load() > 0 || m.state.unreachable.Load() }
	return !s.discovered || s.health != nil || slices.ContainsFunc(s.listed(), hasFailed)
}

func (r *Registry) statusOf(wanted func(*Service) bool) []ServiceStatus {
	r.mu.Lock() // addresses do not change meanwhile, so sums never decrease
	defer r.mu.Unlock()
	list := []ServiceStatus{}
	for _, s := range r.byName {
		if !wanted(s) {
			continue
		}
		status := ServiceStatus{Name: s.name, Balance: s.balance.String(), Panic: s.table.Load().panic}
		for _, m := range s.listed() {
			e := m.withAddresses(m.weight)
			e.Backup = m.backup
			status.Endpoints = append(status.Endpoints, e)
		}
		list = append(list, status)
	}
	slices.SortFunc(list, func(a, b ServiceStatus) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// withAddresses returns the status of e with that of its addresses.
func (e *Endpoint) withAddresses(weight int) EndpointStatus {
	sum := e.status(weight)
	best := e.bestAddress()
	for _, x := range e.addressEndpoints() {
		if x == e {
			return sum
		}
		s := x.status(weight)
		sum.Inflight += s.Inflight
		sum.Connections += s.Connections
		sum.Idle += s.Idle
		sum.Waiting += s.Waiting
		sum.Exchanges += s.Exchanges
		sum.Failures += s.Failures
		*sum.ServerErrors += *s.ServerErrors
		sum.Ejections += s.Ejections
		if x == best {
			sum.State = s.State
			sum.EjectedUntil = s.EjectedUntil
			sum.LastError = s.LastError
		}
		sum.Addresses = append(sum.Addresses, AddressStatus{
			Address: x.addr, State: s.State, Inflight: s.Inflight,
			Exchanges: s.Exchanges, Failures: s.Failures, LastError: s.LastError,
		})
	}
	return sum
}

func (e *Endpoint) status(weight int) EndpointStatus {
	s := EndpointStatus{
		URL: e.url, State: Healthy, Weight: weight,
		Inflight: e.inflight(), Exchanges: e.load.Load() >> loadBits,
		Connections: int(e.pool.open.Load()), Idle: e.pool.idle(), Waiting: int(e.pool.waiting.Load()),
		Failures: e.failures.Load(), ServerErrors: new(e.serverErrors.Load()), Drained: e.isDrained(),
	}
	e.state.mu.Lock()
	defer e.state.mu.Unlock()
	s.Ejections, s.LastError = e.state.openings.Load(), e.state.lastError
	switch {
	case !e.state.is(circuitClosed):
		s.State = Ejected
		if e.state.is(circuitOpen) {
			s.EjectedUntil = e.state.openUntil
		}
	case !e.state.healthy, e.state.unreachable.Load():
		s.State = Unhealthy
	}
	return s
}
