package node

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/admin"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/telemetry/payload"
)

// captureKind is the kind of the replicated entries that have captures.
const captureKind = "capture"

// captures are the rules that decide which payloads are logged. Rules come from the configuration and from
// operators; the latter are replicated to every node.
type captures struct {
	recorder   *payload.Recorder
	log        *slog.Logger
	replicated *replicated.Store

	mu          sync.Mutex
	doc         *conf.Document           // guarded by mu; the current configuration
	byOperators map[string]admin.Capture // guarded by mu; by name
}

func newCaptures(o payload.Options, log *slog.Logger) *captures {
	return &captures{recorder: payload.New(o), log: log, byOperators: map[string]admin.Capture{}}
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
	c.useOperatorRulesLocked() // a route's name may have changed
}

// routeNames returns the names of the routes with that name or path, or nil for any route.
func routeNames(doc *conf.Document, route string) []string {
	if route == "" || doc == nil {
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

func (c *captures) useOperatorRulesLocked() {
	var rules []payload.Rule
	for _, name := range slices.Sorted(maps.Keys(c.byOperators)) {
		m := c.byOperators[name]
		rules = append(rules, payload.Rule{
			Name: name, Routes: routeNames(c.doc, m.Route), Tenant: m.Tenant, Status: m.Status, Sample: m.Sample, Until: m.Until,
		})
	}
	c.recorder.UseOperatorRules(rules)
}

// follow uses the rules that operators create on any node.
func (c *captures) follow(store *replicated.Store) {
	c.replicated = store
	store.Watch(captureKind, func(changes []replicated.Change) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, change := range changes {
			if change.Removed {
				delete(c.byOperators, change.Key)
				continue
			}
			var m admin.Capture
			if err := json.Unmarshal(change.Value, &m); err != nil {
				c.log.Warn("a capture of another node cannot be read", telemetry.KeyName, change.Key, telemetry.KeyError, err)
				continue
			}
			c.byOperators[change.Key] = m
		}
		c.useOperatorRulesLocked()
	})
}

// Captures returns the rules in force; see [admin.Captures].
func (c *captures) Captures() []admin.Capture {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []admin.Capture
	for _, r := range c.recorder.Active(time.Now()) {
		if m, ok := c.byOperators[r.Name]; ok && m.Until.Equal(r.Until) {
			all = append(all, m)
			continue
		}
		all = append(all, admin.Capture{
			Name: r.Name, Route: strings.Join(r.Routes[:min(len(r.Routes), 1)], ""), Tenant: r.Tenant, Status: r.Status,
			Sample: r.Sample, Until: r.Until.UTC(), Source: "file",
		})
	}
	return all
}

// StartCapture creates a rule on every node.
func (c *captures) StartCapture(m admin.Capture) error {
	if err := c.replicated.Set(captureKind, m.Name, must.JSON(m), m.Until); err != nil {
		return fmt.Errorf("save the capture: %w", err)
	}
	return nil
}

// StopCapture ends a rule on every node. It returns false when there is none.
func (c *captures) StopCapture(name string) (bool, error) {
	if _, ok := c.replicated.Get(captureKind, name); !ok {
		return false, nil
	}
	return true, c.replicated.Delete(captureKind, name)
}

// samePayloadFile reports whether the settings that need a restart are the same.
func samePayloadFile(a, b *conf.PayloadLog) bool {
	return a.File == b.File && a.Keep == b.Keep && a.MaxSize == b.MaxSize && a.MaxBody == b.MaxBody
}
