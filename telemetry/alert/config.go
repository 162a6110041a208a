package alert

import (
	"maps"
	"slices"
	"time"

	"sluice/conf"
)

// Config is a compiled configuration. It never changes.
type Config struct {
	Interval  time.Duration // time between evaluations
	GroupWait time.Duration // how long a change waits for other changes of its rule
	Repeat    time.Duration // how often a receiver is notified again of an alert that still fires
	Rules     []Rule        // sorted by name
	Receivers []*Receiver
	Services  map[string]string // service of each route, to relate alerts on routes and on services
	AdminURL  string            // address of the admin listener for browsers; "": unknown, and alerts have no link

	hasOwnQueues bool            // a service has capacity.per_tenant
	upstreams    map[string]bool // the URLs of the instances of all services
}

// Compile returns the configuration of doc with the rules of the database. A rule of the database replaces one of
// the file with the same name, and that replaces the default rule. Rules that cannot be read are left out, because
// another version may have written them. The errors of these are returned by name.
func Compile(doc *conf.Document, database map[string]string) (c *Config, invalid map[string]error) {
	a := &doc.Alerts
	c = &Config{
		Interval: a.Interval.Std(), GroupWait: a.GroupWait.Std(), Repeat: a.Repeat.Std(),
		Receivers: Receivers(a), Services: make(map[string]string, len(doc.Routes)), AdminURL: doc.Admin.URL,
		upstreams: map[string]bool{},
	}
	for i := range doc.Routes {
		c.Services[doc.Routes[i].Name] = doc.Routes[i].Service
	}
	for _, s := range doc.Services {
		if s.Capacity != nil && s.Capacity.PerTenant > 0 {
			c.hasOwnQueues = true
		}
		for _, u := range s.Upstreams {
			c.upstreams[u.URL] = true
		}
	}
	c.Rules, invalid = CompileRules(a.Rules, database)
	return c, invalid
}

// CompileRules returns the rules that [Compile] puts in force, sorted by name.
func CompileRules(file, database map[string]string) (rules []Rule, invalid map[string]error) {
	texts, sources := map[string]string{}, map[string]string{}
	for _, s := range []struct {
		source string
		rules  map[string]string
	}{{"default", conf.DefaultAlertRules}, {"file", file}, {"database", database}} {
		for name, text := range s.rules {
			texts[name], sources[name] = text, s.source
		}
	}
	invalid = map[string]error{}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if texts[name] == conf.AlertOff {
			continue
		}
		r, err := conf.ParseAlertRule(name, texts[name])
		if err != nil {
			invalid[name] = err
			continue
		}
		rules = append(rules, Rule{r, sources[name]})
	}
	return rules, invalid
}

// configured returns a copy of the alert with what its texts and searches need of the configuration.
func (c *Config) configured(stored *Alert) *Alert {
	a := *stored
	a.hasOwnQueues = c.hasOwnQueues
	if i := slices.IndexFunc(c.Rules, func(r Rule) bool { return r.Name == a.Rule && r.Kind == a.Kind }); i >= 0 {
		a.fire = c.Rules[i].Fire
	}
	if a.Labels["operation"] == "" {
		return &a
	}
	for _, service := range c.Services {
		if service != "" && service != a.Labels["service"] {
			a.namesService = true
			break
		}
	}
	return &a
}
