package admin

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/conf"
)

// Service is a service with its endpoints.
type Service struct {
	Name      string     `json:"name"`
	Location  string     `json:"place"` // file and line in the configuration
	Balance   string     `json:"balance"`
	Checked   bool       `json:"health_checked"`
	Routes    []string   `json:"routes"` // that lead to this service
	Endpoints []Endpoint `json:"endpoints"`

	Capacity []CapacitySeen `json:"capacity,omitempty"` // absent: the service has none
}

// CapacitySeen is the capacity of a service on one node.
type CapacitySeen struct {
	Node     string `json:"node"`
	Requests int    `json:"requests"` // most requests at the service
	InFlight int    `json:"under_way"`
	Waiting  int    `json:"waiting"`
	Refused  uint64 `json:"refused"` // because the service was busy, since the node started or the capacity was added
}

// Endpoint is one endpoint of a service, as seen by each node.
type Endpoint struct {
	URL    string         `json:"url"`
	Weight int            `json:"weight"`
	Backup bool           `json:"backup,omitempty"`
	Drain  *Drain         `json:"drain,omitempty"`
	Nodes  []EndpointSeen `json:"nodes"`
}

// EndpointStates are the values of [EndpointSeen.State].
var EndpointStates = []string{"healthy", "unhealthy", "ejected"}

// EndpointSeen is the state of an endpoint on one node.
type EndpointSeen struct {
	Node         string    `json:"node"`
	State        string    `json:"state"` // one of EndpointStates
	Drained      bool      `json:"drained,omitempty"`
	Inflight     int       `json:"inflight"` // current requests, including WebSockets
	Requests     uint64    `json:"requests"` // since the node started
	Failures     uint64    `json:"failures"`
	EjectedUntil time.Time `json:"ejected_until,omitzero"`
	LastError    string    `json:"last_error,omitempty"`
	Addresses    []string  `json:"addresses,omitempty"` // healthy addresses of its host name
}

// Drain stops new requests to an endpoint on every node.
type Drain struct {
	ID       string    `json:"id"`
	Service  string    `json:"service"`
	Endpoint string    `json:"endpoint"` // its URL
	Reason   string    `json:"reason"`
	By       string    `json:"by"`
	Since    time.Time `json:"since"`
	Until    time.Time `json:"until,omitzero"` // absent: until an operator ends it
}

func (s *Server) listServices(c *call) error {
	all, nodes, missing := s.deps.Routing.Services(c.r.Context())
	return c.ok(struct {
		Nodes   []string  `json:"nodes"`
		Missing []string  `json:"missing"`
		Items   []Service `json:"items"`
	}{nodes, NotNil(missing), all})
}

func (s *Server) listDrains(c *call) error {
	key := func(d Drain) []string { return []string{sortable(d.Since), d.ID} }
	return respondWithPage(c, s.deps.Drains.List(), "since", key)
}

// maxDrain is how long a drain with an end can last.
const maxDrain = 90 * 24 * time.Hour

type drainBody struct {
	Service, Endpoint, For, Reason string
	Until                          *time.Time
}

func (s *Server) startDrain(c *call, body drainBody) error {
	c.setSubject("drain", body.Service+" "+body.Endpoint)
	d := Drain{
		Service: body.Service, Endpoint: body.Endpoint, Reason: body.Reason, By: c.by.Name,
		Since: time.Now().UTC().Truncate(time.Second),
	}
	var faults []Fault
	if body.For != "" || body.Until != nil {
		d.Until, faults = parseEnd(body.For, body.Until, maxDrain)
	}
	all, _, _ := s.deps.Routing.Services(c.r.Context())
	left, wrong := undrained(all, &d)
	faults = append(faults, wrong...)
	if len(faults) > 0 {
		return invalid(faults...)
	}
	if left == 0 {
		return conflict(fmt.Sprintf("%s is the last endpoint of %s that is not drained, so it would still get "+
			"requests. End another drain first, or add an endpoint to the configuration.", d.Endpoint, d.Service))
	}
	if c.dry {
		return c.ok(d)
	}
	// An endpoint has at most one drain, because the id depends only on service and endpoint.
	sum := sha256.Sum256([]byte(d.Service + "\x00" + d.Endpoint))
	d.ID = strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:10])
	was := s.deps.Drains.find(d.ID)
	err := s.deps.Drains.start(c, d, d.Until)
	if err == nil {
		c.recordChange("drain", d.Service+" "+d.Endpoint, was, d)
	}
	return err
}

// undrained returns how many endpoints of the service still get requests when d applies, too, or what is wrong
// with d.
func undrained(all []Service, d *Drain) (left int, faults []Fault) {
	i := slices.IndexFunc(all, func(s Service) bool { return s.Name == d.Service })
	if i < 0 {
		var names []string
		for _, s := range all {
			names = append(names, s.Name)
		}
		detail := fmt.Sprintf("There is no service %q; %s.", d.Service, conf.DidYouMean(d.Service, "services", names))
		return 0, []Fault{{Pointer: "#/service", Detail: detail}}
	}
	var urls []string
	for _, e := range all[i].Endpoints {
		urls = append(urls, e.URL)
		if e.URL != d.Endpoint && e.Drain == nil {
			left++
		}
	}
	if !slices.Contains(urls, d.Endpoint) {
		instead := conf.DidYouMean(d.Endpoint, "endpoints", urls)
		detail := fmt.Sprintf("%s has no endpoint %q; %s.", d.Service, d.Endpoint, instead)
		return 0, []Fault{{Pointer: "#/endpoint", Detail: detail}}
	}
	return left, nil
}

func (s *Server) endDrain(c *call) error {
	if d, ok := s.deps.Drains.find(c.path("id")).(Drain); ok {
		defer c.setSubject("drain", d.Service+" "+d.Endpoint) // in place of its id, which says nothing later
	}
	return s.deps.Drains.end(c, c.path("id"))
}
