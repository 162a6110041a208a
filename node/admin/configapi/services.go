package configapi

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/node/admin/api"
)

// Service is a service with its endpoints.
type Service struct {
	Name      string     `json:"name"`
	Location  string     `json:"place"` // file and line in the configuration
	Balance   string     `json:"balance"`
	Checked   bool       `json:"health_checked"`
	Routes    []string   `json:"routes"` // that lead to this service
	Endpoints []Endpoint `json:"endpoints"`

	Capacity []CapacitySeen `json:"capacity,omitempty"` // absent: the service has no concurrency limit
}

// CapacitySeen is the state of a service's concurrency limit and queue on one node.
type CapacitySeen struct {
	Node     string `json:"node"`
	Requests int    `json:"requests"` // the maximum number of requests in flight
	InFlight int    `json:"under_way"`
	Waiting  int    `json:"waiting"`
	Refused  uint64 `json:"refused"` // because the service was busy, since the node started or the capacity was added

	PerTenant bool `json:"per_tenant,omitempty"` // requests applies to each tenant or anonymous address; no total does

	Holders []Holder `json:"holders"` // the largest, in order
}

// Holder is a caller that has slots of a service's capacity.
type Holder struct {
	Tenant  string     `json:"tenant,omitempty"`
	Address netip.Addr `json:"address,omitzero"` // of a caller without a tenant
	Slots   int        `json:"slots"`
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
	api.Revised
}

func (g *Group) listServices(c *api.Call) error {
	all, nodes, missing := g.Routing.Services(c.R.Context())
	return c.OK(struct {
		Nodes   []string  `json:"nodes"`
		Missing []string  `json:"missing"`
		Items   []Service `json:"items"`
	}{nodes, api.NotNil(missing), all})
}

// NewDrains returns the set of endpoint drains, which is kept in the replicated store entries.
func NewDrains(entries *replicated.Store, log *slog.Logger) api.Temporary[Drain] {
	return api.NewTemporary("drain", entries, log, func(d Drain) string { return d.ID })
}

func (g *Group) listDrains(c *api.Call) error {
	key := func(d Drain) []string { return []string{api.Sortable(d.Since), d.ID} }
	return api.RespondWithPage(c, g.Drains.List(), "since", key)
}

// maxDrain is how long a drain with an end can last.
const maxDrain = 90 * 24 * time.Hour

type drainBody struct {
	Service, Endpoint, For, Reason string
	Until                          *time.Time
}

func (g *Group) startDrain(c *api.Call, body drainBody) error {
	c.SetSubject("drain", body.Service+" "+body.Endpoint)
	d := Drain{
		Service: body.Service, Endpoint: body.Endpoint, Reason: body.Reason, By: c.By.Name,
		Since: time.Now().UTC().Truncate(time.Second),
	}
	var faults []api.Fault
	if body.For != "" || body.Until != nil {
		d.Until, faults = api.ParseEnd(body.For, body.Until, maxDrain)
	}
	all, _, _ := g.Routing.Services(c.R.Context())
	left, wrong := undrained(all, &d)
	faults = append(faults, wrong...)
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	if left == 0 {
		return api.Conflict(fmt.Sprintf("%s is the last endpoint of %s that is not drained, so it would still get "+
			"requests. End another drain first, or add an endpoint to the configuration.", d.Endpoint, d.Service))
	}
	// An endpoint has at most one drain, because the id depends only on service and endpoint.
	sum := sha256.Sum256([]byte(d.Service + "\x00" + d.Endpoint))
	id := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:10])
	if err := g.Drains.CheckSeen(c, id); err != nil {
		return err
	}
	if was, drained := g.Drains.Find(id).(Drain); drained {
		if c.MustNotExist() {
			return api.Exists(d.Endpoint + " is drained already.")
		}
		c.WarnOfReplacing("the drain of "+was.Endpoint, was.By, was.Reason, was.Until)
	}
	if c.DryRun {
		return c.OK(d)
	}
	d.ID = id
	defer c.SetSubject("drain", d.Service+" "+d.Endpoint) // the id alone would mean nothing in the audit log
	return g.Drains.Start(c, d, d.Until)
}

// undrained returns how many endpoints of the service would still get requests if d were added. It returns faults if
// the service or the endpoint of d does not exist.
func undrained(all []Service, d *Drain) (left int, faults []api.Fault) {
	i := slices.IndexFunc(all, func(s Service) bool { return s.Name == d.Service })
	if i < 0 {
		var names []string
		for _, s := range all {
			names = append(names, s.Name)
		}
		detail := fmt.Sprintf("There is no service %q; %s.", d.Service, conf.DidYouMean(d.Service, "services", names))
		return 0, []api.Fault{{Pointer: "#/service", Detail: detail}}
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
		return 0, []api.Fault{{Pointer: "#/endpoint", Detail: detail}}
	}
	return left, nil
}

func (g *Group) endDrain(c *api.Call) error {
	if d, ok := g.Drains.Find(c.Path("id")).(Drain); ok {
		defer c.SetSubject("drain", d.Service+" "+d.Endpoint) // the id alone would mean nothing in the audit log
	}
	if err := g.Drains.CheckSeen(c, c.Path("id")); err != nil {
		return err
	}
	return g.Drains.End(c, c.Path("id"))
}
