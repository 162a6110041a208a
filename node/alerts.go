package node

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"sluice/cluster"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/node/admin/liveapi"
	"sluice/node/admin/logapi"
	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/telemetry/series"
	"sluice/tenant/store"
)

// alerts connects the alert evaluator with the configuration, the cluster and this node's state. It
// implements alertapi.Alerts.
type alerts struct {
	*alert.Evaluator
	app    *app
	mounts []string // directories that are written to

	counters  counterWindow
	customers atomic.Pointer[alert.Customers] // at this node's last evaluation

	mu            sync.Mutex // guards the fields below
	doc           *conf.Document
	databaseRules map[string]string
	invalid       []error // rules that are not in force
}

func newAlerts(a *app, doc *conf.Document) *alerts {
	al := &alerts{app: a, mounts: []string{doc.Node.DataDir}}
	for _, log := range logapi.Names {
		if file := a.logs.files[log]; file != "" {
			al.mounts = append(al.mounts, filepath.Dir(file))
		}
	}
	al.Evaluator = alert.New(alert.Options{
		Replicated: alertState{a.replicated}, IsLeader: al.isLeader, Measure: al.measure, HourRate: al.hourRate,
		SearchLog: al.searchLog, TenantName: a.tenancy.NameOf, Instances: al.instances,
		AdmitsVisitors: a.gateway.AdmitsVisitors, Node: doc.Node.Name, Log: a.log,
	})
	a.traffic.Signals, a.traffic.State = al.signals, a.localNode
	al.apply(doc)
	a.metrics.Watch(al.watchedTenants)
	return al
}

// watchedTenants returns the tenants that have an alert, or that a rule names.
func (a *alerts) watchedTenants() telemetry.Watched {
	watched := telemetry.Watched{}
	for _, v := range a.List() {
		if tenant := v.Labels["tenant"]; tenant != "" && v.State != alert.Resolved {
			watched[tenant] = false
		}
	}
	for _, r := range a.Rules() {
		if r.By == "tenant" && r.Only != "" {
			watched[r.Only] = true
		}
	}
	return watched
}

// apply uses the rules and receivers of doc.
func (a *alerts) apply(doc *conf.Document) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.compileLocked(doc, a.databaseRules)
}

// useObjects applies the rules of the database, which replace those of the file with the same names.
func (a *alerts) useObjects(objects []store.Object, all bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	rules, faults := changedRules(a.databaseRules, objects, all)
	for _, err := range faults {
		a.app.log.Error("a policy cannot be used; the previous one stays", telemetry.KeyError, err)
	}
	if !maps.Equal(rules, a.databaseRules) {
		a.compileLocked(a.doc, rules)
	}
}

func (a *alerts) compileLocked(doc *conf.Document, databaseRules map[string]string) {
	c, invalid := alert.Compile(doc, databaseRules)
	a.doc, a.databaseRules = doc, databaseRules
	a.invalid = nil
	for name, err := range invalid {
		a.invalid = append(a.invalid, fmt.Errorf("the rule %s is not in force: %w", name, err))
		a.app.log.Warn("an alert rule cannot be read, and is not in force", telemetry.KeyName, name, telemetry.KeyError,
			err)
	}
	for _, r := range c.Rules {
		if r.Source == "database" && r.HidesDefault() { // the file's warnings name its own rules
			a.app.log.Warn("a stored alert rule has the name of a default rule that measures something else; "+
				"rename it, so that both are in force", telemetry.KeyName, r.Name)
		}
	}
	a.SetConfig(c)
}

// trouble returns why some alerts are not raised or not delivered, or nil.
func (a *alerts) trouble() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return telemetry.Troubles(append(slices.Clone(a.invalid), a.Trouble())...)
}

// isLeader reports whether this node evaluates the rules for the cluster. The leader is the alive member
// whose name sorts first.
func (a *alerts) isLeader() bool {
	if a.app.replicated.Frozen() {
		return false // another process of this node evaluates them
	}
	if !a.app.gossip.Configured() {
		return true
	}
	n := a.app.gossip.Current()
	before := func(name string) bool { return name < n.Name() }
	return n != nil && !slices.ContainsFunc(a.members(cluster.Alive), before)
}

// measure collects measurements from all nodes. It asks for each time span separately, so that a response
// fits a message.
func (a *alerts) measure(ctx context.Context, periods alert.Periods) *alert.Measurements {
	l := &alert.Measurements{Reports: map[time.Duration]*series.Report{}}
	windows := []time.Duration{time.Minute, 24 * time.Hour}
	request := &view.TrafficRequest{Signals: true, Totals: windows, Node: true, NoHealthChecks: true}
	responses, _, missing := a.app.traffic.Ask(ctx, request, true)
	customers, isWhole := a.countCustomers(ctx, responses)
	l.Customers = customers
	l.Partial = len(missing) > 0 || !isWhole
	if a.isInMinority() {
		l.Minority = a.app.startConfig.Node.Name
	}
	lists := make([][]alert.Signal, len(responses))
	totals := []*series.Point{&l.Minute, &l.Day} // of the windows
	for i, response := range responses {
		lists[i] = response.Signals
		for k, short := range response.Totals[:min(len(response.Totals), len(totals))] {
			if err := totals[k].Add(short); err != nil {
				a.app.log.Debug("a node's total cannot be read", telemetry.KeyError, err)
			}
		}
	}
	l.Signals = dropAlive(alert.MergeSignals(lists...), a.members(cluster.Alive))
	l.Signals = append(l.Signals, driftSignals(responses)...)
	for _, d := range slices.Sorted(maps.Keys(periods)) {
		l.Reports[d] = a.app.traffic.Report(ctx, d, periods[d])
	}
	return l
}

// searchLog returns the newest matching requests of all nodes. A node without a log file searches those in its memory.
func (a *alerts) searchLog(ctx context.Context, conditions url.Values, limit int) (alert.LogLines, error) {
	q := logapi.Query{Log: "access", Conditions: maps.Clone(conditions)}
	q.Conditions.Set("memory", "true")
	q.Conditions.Set("health_checks", "false")
	q.Conditions.Set("limit", strconv.Itoa(limit))
	page, err := logapi.SearchNodes(ctx, a.app.explainer.LogNodes(), q, limit, "")
	if err != nil {
		return alert.LogLines{}, err
	}
	return alert.LogLines{Lines: page.Items, Missing: len(page.Missing) > 0, Sampled: page.Sample}, nil
}

// driftSignals counts the configurations of each version beyond the first. Versions are not compared, because each has
// its own defaults, and so its own hashes. A rejected file and different limits raise other alerts.
func driftSignals(responses []*view.TrafficResponse) (signals []alert.Signal) {
	hashes := map[string][]string{} // by version
	for _, r := range responses {
		n := r.Node
		if n == nil || n.Config == nil || n.Config.Refused {
			continue
		}
		if slices.ContainsFunc(n.Degraded, func(d telemetry.Reason) bool { return d.Name == "limits differ" }) {
			return nil
		}
		if !slices.Contains(hashes[n.Version], n.Config.Hash) {
			hashes[n.Version] = append(hashes[n.Version], n.Config.Hash)
		}
	}
	for version, all := range hashes {
		labels := map[string]string{"version": version}
		signals = append(signals, alert.Signal{Kind: alert.ConfigDrift, Labels: labels, Value: float64(len(all) - 1)})
	}
	return signals
}

// hourRate returns the cluster's requests per second in the hour that starts at began. It returns false
// when this node has not seen the whole hour.
func (a *alerts) hourRate(ctx context.Context, began time.Time) (float64, bool) {
	now := time.Now()
	back := now.Sub(began)
	if a.app.traffic.Store.Covered(now, back) < back {
		return 0, false
	}
	scope := liveapi.Scope{Cluster: true, NoHealthChecks: true}
	h := a.app.traffic.History(ctx, series.Key{Kind: series.Total}, 24*time.Hour, scope)
	var n uint64
	for i, start := range h.Starts {
		if start >= began.Unix() && start < began.Add(time.Hour).Unix() {
			n += h.Points[i].Requests()
		}
	}
	return float64(n) / time.Hour.Seconds(), true
}

// members returns the names of the members in a state.
func (a *alerts) members(state cluster.State) (names []string) {
	for _, m := range a.app.gossip.Members() {
		if m.State == state {
			names = append(names, m.Name)
		}
	}
	return names
}

// isInMinority reports whether this node reaches at most half of the members, itself included.
func (a *alerts) isInMinority() bool {
	unreached := len(a.members(cluster.Suspect)) + len(a.members(cluster.Dead))
	return unreached > 0 && unreached >= len(a.members(cluster.Alive))
}

// instances returns the number of a service's instances. An upstream with a DNS name has one for each address.
func (a *alerts) instances(service string) (n int) {
	for _, s := range a.app.upstreams.Status() {
		if s.Name != service {
			continue
		}
		for _, e := range s.Endpoints {
			n += max(1, len(e.Addresses))
		}
	}
	return n
}

// dropAlive removes signals that report a member as lost which this node sees alive. The signals come from
// all nodes, because a node that started later does not know members that died before.
func dropAlive(signals []alert.Signal, alive []string) []alert.Signal {
	return slices.DeleteFunc(signals, func(s alert.Signal) bool {
		return s.Kind == alert.NodeLost && slices.Contains(alive, s.Labels["node"])
	})
}

// collect emits metrics of alerts and of disk space.
func (a *alerts) collect(emit telemetry.Emit) {
	a.Collect(emit)
	a.collectCustomers(emit)
	a.mu.Lock()
	emit("sluice_policies", float64(len(a.databaseRules)), "alert_rule")
	a.mu.Unlock()
	for _, b := range a.app.tenancy.BudgetUse() {
		emit("sluice_budget_used_ratio", b.Share, b.Tenant, b.Limit)
	}
	a.localSignals(time.Now(), func(kind string, value float64, labels map[string]string) {
		if kind != alert.ConfigRefused && kind != alert.LogsDropped { // these have their own metrics
			about := labels["target"] + labels["bypass"] + labels["domain"] + labels["what"] + labels["name"]
			if kind == alert.NodeLost {
				about = labels["node"]
			}
			if labels["export"] != "" {
				about = labels["export"] + " " + labels["reason"]
			}
			emit("sluice_alert_signal", value, kind, about)
		}
	})
	for _, dir := range a.mounts {
		if d, ok := diskUse(dir); ok {
			emit("sluice_disk_used_ratio", d.used, dir)
			emit("sluice_disk_free_bytes", d.free, dir)
		}
	}
}

// alertState gives the alert evaluator access to the replicated entries.
type alertState struct{ *replicated.Store }

// All returns the values of a kind by key.
func (s alertState) All(kind string) map[string][]byte {
	all := map[string][]byte{}
	for _, entry := range s.List(kind) {
		all[entry.Key] = entry.Value
	}
	return all
}
