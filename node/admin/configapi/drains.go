package configapi

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/node/admin/api"
)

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
		if err := checkLastDrain(c, &d, all, g.Routing.Routes()); err != nil {
			return err
		}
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

// checkLastDrain returns an error unless other services can take the requests of the service whose last endpoint d
// drains. Otherwise it tells the caller where these go.
func checkLastDrain(c *api.Call, d *Drain, all []Service, routes []Route) error {
	refuse := func(why string) error {
		return api.Conflict(fmt.Sprintf("%s is the last endpoint of %s that is not drained, %s", d.Endpoint, d.Service, why))
	}
	service := serviceNamed(all, d.Service)
	use := useOf(service, routes)
	if use.irreplaceable || (use.byName && use.instead == nil) {
		return refuse("so it would still get requests that no other service can take. Add an endpoint to the " +
			"configuration, or end the drain of another one.")
	}
	for _, name := range use.instead {
		if nodes := nodesWithoutEndpoint(serviceNamed(all, name)); nodes != nil {
			return refuse(fmt.Sprintf("and %s, which would get its callers, has no healthy endpoint on %s.",
				name, api.Listed(nodes)))
		}
	}
	warn := func(format string, args ...any) { c.Warn(api.ASCIIOnly(fmt.Sprintf(format, args...))) }
	if use.instead != nil {
		warn("With all endpoints of %s drained, the callers of its splits get %s.", d.Service, api.Listed(use.instead))
	}
	for _, name := range use.instead {
		if !serviceNamed(all, name).Checked {
			warn("%s has no health check, so see in sluice service list whether it responds.", name)
		}
	}
	if use.byName {
		warn("The tenants of service_for still reach all endpoints of %s.", d.Service)
	}
	var older []string
	for _, seen := range service.Endpoints[0].Nodes {
		if seen.ServerErrors == nil {
			older = append(older, seen.Node)
		}
	}
	if older != nil {
		warn("Nodes of 0.11.0 still send requests to all endpoints of %s: %s. Remove it from their files.",
			d.Service, api.Listed(older))
	}
	return nil
}

// serviceUse says how requests get to a service.
type serviceUse struct {
	irreplaceable bool     // as the service of a route or of an authorizer
	byName        bool     // by service_for
	instead       []string // by splits: the own services of those routes
}

func useOf(s *Service, routes []Route) (use serviceUse) {
	users := map[string]bool{}
	for _, name := range s.Routes {
		users[name] = true
	}
	has := func(services map[string]string) bool {
		return slices.Contains(slices.Collect(maps.Values(services)), s.Name)
	}
	for _, r := range routes {
		bySplit := slices.ContainsFunc(r.Split, func(split Split) bool { return split.Service == s.Name })
		byName := r.ServiceFor != nil && (has(r.ServiceFor.Tenants) || has(r.ServiceFor.Tiers))
		if r.Service == s.Name || (users[r.Name] && !bySplit && !byName) {
			use.irreplaceable = true
		}
		use.byName = use.byName || byName
		if bySplit && !slices.Contains(use.instead, r.Service) {
			use.instead = append(use.instead, r.Service)
		}
	}
	return use
}

// serviceNamed returns a service of the list. One that a reload has just removed has no endpoints.
func serviceNamed(all []Service, name string) *Service {
	if i := slices.IndexFunc(all, func(s Service) bool { return s.Name == name }); i >= 0 {
		return &all[i]
	}
	return &Service{Name: name}
}

// nodesWithoutEndpoint returns the nodes on which every endpoint of s is drained or not healthy.
func nodesWithoutEndpoint(s *Service) (nodes []string) {
	served := map[string]bool{}
	for _, e := range s.Endpoints {
		for _, seen := range e.Nodes {
			served[seen.Node] = served[seen.Node] || (e.Drain == nil && seen.State == "healthy")
		}
	}
	for _, node := range slices.Sorted(maps.Keys(served)) {
		if !served[node] {
			nodes = append(nodes, node)
		}
	}
	return nodes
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
