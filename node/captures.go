package node

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/telemetry/payload"
)

// captures are the rules that decide which payloads are logged. Rules come from the configuration and from
// operators; the latter are replicated to every node.
type captures struct {
	recorder    *payload.Recorder
	byOperators api.Temporary[logapi.Capture]

	mu  sync.Mutex
	doc *conf.Document // guarded by mu; the current configuration
}

func newCaptures(doc *conf.Document, l *logs, byOperators api.Temporary[logapi.Capture]) *captures {
	o := payload.Options{Writer: l.payload, Redact: l.redactor, MaxBody: int(doc.Logs.Payload.MaxBody)}
	c := &captures{recorder: payload.New(o), byOperators: byOperators, doc: doc}
	byOperators.Watch(func(all []logapi.Capture) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.useOperatorRulesLocked(all)
	})
	return c
}

// apply uses the rules of doc.
func (c *captures) apply(doc *conf.Document) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.doc = doc
	p := &doc.Logs.Payload
	var rules []payload.Rule
	if p.Sample > 0 {
		rules = append(rules, payload.Rule{Name: "sample", Sample: float64(p.Sample), Until: p.Until.Time})
	}
	for _, name := range slices.Sorted(maps.Keys(p.Capture)) {
		r := p.Capture[name]
		rules = append(rules, payload.Rule{
			Name: name, Routes: routeNames(doc, r.Route), Tenant: r.Tenant, Status: r.Status, Sample: float64(r.Sample),
			Until: r.Until.Time,
		})
	}
	c.recorder.Use(rules)
	c.useOperatorRulesLocked(c.byOperators.List()) // a route's name may have changed
}

// routeNames returns the names of the routes with that name or path, or nil for any route.
func routeNames(doc *conf.Document, route string) []string {
	if route == "" {
		return nil
	}
	names := []string{route}
	for _, rt := range doc.Routes {
		if rt.Path == route {
			names = append(names, rt.Name)
		}
	}
	return names
}

func (c *captures) useOperatorRulesLocked(all []logapi.Capture) {
	var rules []payload.Rule
	for _, m := range all {
		rules = append(rules, payload.Rule{
			Name: m.Name, Routes: routeNames(c.doc, m.Route), Tenant: m.Tenant, Status: m.Status, Sample: m.Sample,
			Until: m.Until,
		})
	}
	c.recorder.UseOperatorRules(rules)
}

// active returns the rules in force.
func (c *captures) active() (all []logapi.Capture) {
	made := c.byOperators.List()
	for _, r := range c.recorder.Active(time.Now()) {
		same := func(m logapi.Capture) bool { return m.Name == r.Name && m.Until.Equal(r.Until) }
		if i := slices.IndexFunc(made, same); i >= 0 {
			all = append(all, made[i])
			continue
		}
		all = append(all, logapi.Capture{
			Name: r.Name, Route: strings.Join(r.Routes[:min(len(r.Routes), 1)], ""), Tenant: r.Tenant, Status: r.Status,
			Sample: r.Sample, Until: r.Until.UTC(), Source: "file",
		})
	}
	return all
}

// samePayloadFile reports whether the settings that need a restart are the same.
func samePayloadFile(a, b *conf.PayloadLog) bool {
	return a.File == b.File && a.Keep == b.Keep && a.MaxSize == b.MaxSize && a.MaxBody == b.MaxBody
}
