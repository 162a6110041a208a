package node

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"sluice/admin"
	"sluice/alert"
	"sluice/cluster"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/series"
)

// alerts connects the alert evaluator with the configuration, the cluster and this node's state. It
// implements admin.Alerts.
type alerts struct {
	*alert.Evaluator
	app    *app
	mounts atomic.Pointer[[]string] // directories that are written to

	counters counterWindow

	mu            sync.Mutex // guards the fields below
	doc           *conf.Document
	databaseRules map[string]string
}

func newAlerts(a *app, doc *conf.Document) *alerts {
	al := &alerts{app: a}
	al.Evaluator = alert.New(alert.Options{
		Replicated: alertState{a.replicated}, IsLeader: al.isLeader, Measure: al.measure, HourRate: al.hourRate, Node: doc.Node.Name, Log: a.log,
	})
	a.traffic.Signals, a.traffic.Hits = al.signals, a.localHits
	a.traffic.State = a.localNode
	al.apply(doc)
	return al
}

// apply uses the rules and receivers of doc.
func (al *alerts) apply(doc *conf.Document) {
	al.mu.Lock()
	defer al.mu.Unlock()
	dirs := []string{doc.Node.DataDir}
	for _, log := range admin.LogNames {
		if file := al.app.logs.file(log); file != "" {
			dirs = append(dirs, filepath.Dir(file))
		}
	}
	al.mounts.Store(&dirs)
	al.doc = doc
	al.compileLocked()
}

// Use applies the rules of the database, which replace those of the file with the same names.
func (al *alerts) Use(rules map[string]string) {
	al.mu.Lock()
	defer al.mu.Unlock()
	al.databaseRules = maps.Clone(rules)
	al.compileLocked()
}

func (al *alerts) compileLocked() {
	c, invalid := alert.Compile(al.doc, al.databaseRules)
	for name, err := range invalid {
		al.app.log.Warn("an alert rule cannot be read, and is not in force", telemetry.KeyName, name, telemetry.KeyError, err)
	}
	al.SetConfig(c)
}

// isLeader reports whether this node evaluates the rules for the cluster. The leader is the alive member
// whose name sorts first.
func (al *alerts) isLeader() bool {
	if al.app.replicated.Frozen() {
		return false // another process of this node evaluates them
	}
	if !al.app.gossip.Configured() {
		return true
	}
	n := al.app.gossip.Current()
	if n == nil {
		return false
	}
	for _, m := range n.Members() {
		if m.State == cluster.Alive && m.Name < n.Name() {
			return false
		}
	}
	return true
}

// measure collects measurements from all nodes. It asks for each time span separately, so that an answer
// fits a message.
func (al *alerts) measure(ctx context.Context, over []time.Duration) *alert.Measurements {
	l := &alert.Measurements{Reports: map[time.Duration]*series.Report{}}
	answers, _, missing := al.app.traffic.Ask(ctx, &view.TrafficQuestion{Signals: true, Totals: comparedWindows[:]}, true)
	l.Partial = len(missing) > 0
	lists := make([][]alert.Signal, len(answers))
	var totals [len(comparedWindows)]series.Point
	for i, a := range answers {
		lists[i] = a.Signals
		for k, short := range a.Totals[:min(len(a.Totals), len(totals))] {
			if err := totals[k].Add(short); err != nil {
				al.app.log.Debug("a node's total cannot be read", telemetry.KeyError, err)
			}
		}
	}
	l.Signals = dropAlive(alert.MergeSignals(lists...), al.aliveNames())
	if errors, refused, known := compareWithDay(&totals[0], &totals[1]); known {
		l.Signals = append(l.Signals, alert.Signal{Kind: alert.ClientErrors, Value: errors}, alert.Signal{Kind: alert.AuthRise, Value: refused})
	}
	for _, d := range over {
		l.Reports[d] = al.app.traffic.Window(ctx, d, true).Report
	}
	return l
}

// comparedWindows are the time spans of compareWithDay: the last minute and the last day. Compared with a
// shorter span, a permanent problem would soon look normal.
var comparedWindows = [2]time.Duration{time.Minute, 24 * time.Hour}

// compareWithDay compares the last minute with the rest of the day. errors is the increase of the share of
// 4xx responses, without refused credentials and exceeded limits, which have their own rules. refused is
// how many times more often credentials were refused. known is false when there are too few requests.
func compareWithDay(minute, day *series.Point) (errors, refused float64, known bool) {
	const (
		least    = 20 // requests needed in the last minute, and before it
		expected = 5  // refused credentials in a minute that are always considered normal
	)
	others := func(p *series.Point) float64 {
		return float64(p.Classes[series.Class4xx]) - float64(p.Unauthenticated) - float64(p.Limited)
	}
	now, unauthenticated := float64(minute.Requests()), float64(minute.Unauthenticated)
	past := float64(day.Requests()) - now
	if now < least || past < least {
		return 0, 0, false
	}
	usual := (float64(day.Unauthenticated) - unauthenticated) / past * now
	return others(minute)/now - (others(day)-others(minute))/past, unauthenticated / max(usual, expected), true
}

// hourRate returns the cluster's requests per second in the hour that starts at began. It returns false
// when this node has not seen the whole hour.
func (al *alerts) hourRate(ctx context.Context, began time.Time) (float64, bool) {
	now := time.Now()
	back := now.Sub(began)
	if back > 24*time.Hour || al.app.traffic.Store.Window(new(series.Point), series.Key{Kind: series.Total}, now, back) < back {
		return 0, false
	}
	h := al.app.traffic.History(ctx, series.Key{Kind: series.Total}, 24*time.Hour, true)
	var n uint64
	for i, start := range h.Starts {
		if start >= began.Unix() && start < began.Add(time.Hour).Unix() {
			n += h.Points[i].Requests()
		}
	}
	return float64(n) / time.Hour.Seconds(), true
}

// aliveNames returns the names of the members that are alive.
func (al *alerts) aliveNames() map[string]bool {
	names := map[string]bool{}
	if n := al.app.gossip.Current(); n != nil {
		for _, m := range n.Members() {
			if m.State == cluster.Alive {
				names[m.Name] = true
			}
		}
	}
	return names
}

// dropAlive removes signals that report a member as lost which this node sees alive. The signals come from
// all nodes, because a node that started later does not know members that died before.
func dropAlive(signals []alert.Signal, alive map[string]bool) []alert.Signal {
	return slices.DeleteFunc(signals, func(s alert.Signal) bool {
		return s.Kind == alert.NodeLost && alive[s.Labels["node"]]
	})
}

// signals returns this node's state, except its requests. A healthy component has a signal with the value
// 0.
func (al *alerts) signals() (list []alert.Signal) {
	add := func(kind string, value float64, labels map[string]string) {
		list = append(list, alert.Signal{Kind: kind, Value: value, Labels: labels})
	}
	a := al.app
	for _, s := range a.upstreams.Snapshot() {
		for _, e := range s.Endpoints {
			add(alert.UpstreamDown, number(e.State != "healthy"), map[string]string{"service": s.Name, "upstream": e.URL})
		}
	}
	if a.startConfig.Redis != nil {
		add(alert.RedisDown, number(!a.limits.Stats().Cluster.RedisUp), nil)
	}
	if s := a.policies.Store(); s != nil {
		add(alert.StoreDown, number(!s.Up()), map[string]string{"engine": s.Dialect()})
	}
	now := time.Now()
	a.certs.Collect(func(_ string, notAfter float64, labels ...string) {
		if !a.certs.ACME.Renews(labels[0]) { // some authorities issue certificates for a day
			add(alert.Certificate, notAfter-float64(now.Unix()), map[string]string{"name": labels[0]})
		}
	})
	al.localSignals(now, add)
	al.outlierSignals(now, add)
	for _, b := range a.tenancy.BudgetUse() {
		add(alert.Budget, b.Share, map[string]string{"tenant": b.Tenant, "limit": b.Limit, "budget": b.Budget})
	}
	seen := map[uint64]bool{}
	for _, dir := range *al.mounts.Load() {
		if d, ok := diskUse(dir); ok && !seen[d.device] {
			seen[d.device] = true
			add(alert.Disk, d.used, map[string]string{"node": a.startConfig.Node.Name, "path": dir})
		}
	}
	return list
}

// disk is the state of a directory's disk.
type disk struct {
	device uint64  // identifies the disk
	used   float64 // share without the blocks reserved for root, as df shows it
	free   float64 // bytes
}

func diskUse(dir string) (d disk, ok bool) {
	var stat unix.Stat_t
	var fs unix.Statfs_t
	if unix.Stat(dir, &stat) != nil || unix.Statfs(dir, &fs) != nil || fs.Blocks == 0 {
		return d, false
	}
	taken := fs.Blocks - fs.Bfree
	return disk{uint64(stat.Dev), float64(taken) / float64(max(taken+fs.Bavail, 1)), float64(fs.Bavail) * float64(fs.Bsize)}, true
}

// collect emits metrics of alerts and of disk space.
func (al *alerts) collect(emit telemetry.Emit) {
	al.Collect(emit)
	for _, b := range al.app.tenancy.BudgetUse() {
		emit("sluice_budget_used_ratio", b.Share, b.Tenant, b.Limit)
	}
	al.localSignals(time.Now(), func(kind string, value float64, labels map[string]string) {
		if kind != alert.ConfigRefused && kind != alert.LogsDropped { // these have their own metrics
			about := labels["target"] + labels["bypass"] + labels["domain"]
			if kind == alert.NodeLost {
				about = labels["node"]
			}
			emit("sluice_alert_signal", value, kind, about)
		}
	})
	for _, dir := range *al.mounts.Load() {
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
	for _, entry := range s.Snapshot(kind) {
		all[entry.Key] = entry.Value
	}
	return all
}
