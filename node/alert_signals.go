package node

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"sluice/cluster"
	"sluice/internal/resources"
	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/waf/bans"
)

// localSignals adds this node's state, bypasses set by operators, and actions of the detector.
func (a *alerts) localSignals(now time.Time, add func(kind string, value float64, labels map[string]string)) {
	app := a.app
	node := map[string]string{"node": app.startConfig.Node.Name}
	if used, ok := resources.MemoryUsed(); ok {
		if available, _ := resources.MemoryLimit(); available > 0 {
			add(alert.Memory, float64(used)/float64(available), node)
		}
	}
	if open, ok := resources.OpenFiles(); ok && resources.MaxOpenFiles() > 0 {
		add(alert.OpenFiles, float64(open)/float64(resources.MaxOpenFiles()), node)
	}
	for _, name := range a.members(cluster.Dead) {
		add(alert.NodeLost, 1, map[string]string{"node": name})
	}
	for _, e := range app.certs.Expiries() {
		labels := map[string]string{"name": e.Name}
		if e.Intermediate != "" {
			labels["intermediate"] = e.Intermediate
		} else if app.certs.ACME.Renews(e.Name) { // some CAs issue certificates for a day
			continue
		}
		add(alert.Certificate, float64(e.NotAfter.Unix()-now.Unix()), labels)
	}
	for _, name := range app.certs.GivenExpired(now) {
		add(alert.CertificateExpired, 1, map[string]string{"name": name})
	}
	failures, givenUp := app.certs.ACME.Signals()
	for _, domain := range givenUp {
		add(alert.DomainGivenUp, 1, map[string]string{"domain": domain})
	}
	for _, f := range failures {
		add(alert.ACME, float64(f.Tries), map[string]string{"domain": f.Domain})
	}
	app.billingSignals(add)
	add(alert.ConfigRefused, number(app.reloader.Refused()), nil)
	for _, r := range app.health.Degraded() {
		if signalsDegraded(r, a.Rules(), now) {
			add(alert.Degraded, 1, map[string]string{"what": r.Name})
		}
	}
	if app.limits.Shared() {
		add(alert.LimitsAlone, number(app.limits.Stats().Cluster.Authority == "none"), nil)
	}
	for _, b := range app.bypasses.List() {
		of := "of " + b.ID
		if b.Tenant != "" {
			of += ", tenant " + b.Tenant
		}
		if b.Route != "" {
			of += ", route " + b.Route
		}
		add(alert.Bypass, now.Sub(b.Since).Seconds(), map[string]string{"bypass": of})
	}
	banned := 0
	for _, e := range app.bans.Entries(bans.Detected) {
		switch {
		case e.Kind != bans.Address:
			add(alert.CredentialBanned, 1, map[string]string{"target": e.Target.String()})
		case now.Sub(e.Since) < alert.BansWindow:
			banned++
		}
	}
	for _, t := range app.detector.Unbanned(now) {
		add(alert.CredentialSuspected, 1, alert.SuspectedLabels(unambiguous(t)))
	}
	add(alert.Bans, float64(banned), nil)
	add(alert.Attacks, a.counters.increase("attacks", float64(app.events.Attacks()), now), nil)
	app.logs.collect(func(name string, n float64, labels ...string) {
		if name == "sluice_log_dropped_total" {
			dropped := a.counters.increase("log "+labels[0], n, now)
			add(alert.LogsDropped, dropped, map[string]string{"node": node["node"], "log": labels[0]})
		}
	})
}

// unambiguous returns the text of a target. It is quoted, and so rejected by commands, if they would take it for another
// target: somebody may choose the subject "ann and tenant=acme".
func unambiguous(t bans.Target) string {
	parsed, err := bans.ParseTarget(t.String())
	if err != nil || parsed != t {
		return strconv.Quote(t.String())
	}
	return t.String()
}

// hasOwnAlert has the components for whose problems there is another default rule than degraded.
var hasOwnAlert = map[string]bool{
	"configuration": true, "logs": true, "nodes": true, "certificates": true, "memory": true, "store": true,
	"redis": true, "limits": true, "limits shares": true,
}

// signalsDegraded reports whether the rules of the kind degraded get to see a problem.
func signalsDegraded(problem telemetry.Reason, rules []alert.Rule, now time.Time) bool {
	if problem.Name != handshakesComponent {
		return !hasOwnAlert[problem.Name]
	}
	// The problem outlasts a burst of rejections by up to its window of a minute. Without its first minute, the signal
	// lasts no longer than the burst. Strangers can cause it, so it must not page.
	return now.Sub(problem.Since) >= time.Minute && !pagesWhenDegraded(rules)
}

// pagesWhenDegraded reports whether an operator has made a rule of the kind degraded page.
func pagesWhenDegraded(rules []alert.Rule) bool {
	return slices.ContainsFunc(rules, func(r alert.Rule) bool { return r.Kind == alert.Degraded && r.Severity == "page" })
}

// outlierSignals adds details that help to find the cause of an alert.
func (a *alerts) outlierSignals(now time.Time, add func(kind string, value float64, labels map[string]string)) {
	app := a.app
	for _, s := range app.upstreams.NotableStatus() {
		for _, e := range s.Endpoints {
			failed := a.counters.increase("upstream "+s.Name+" "+e.URL, float64(e.Failures), now)
			add(alert.UpstreamErrors, failed, map[string]string{"service": s.Name, "upstream": e.URL})
		}
	}
	worst := app.detector.Offenders(10)
	for _, o := range worst.Attackers {
		add(alert.AddressAttacks, o.Faults, map[string]string{"address": o.Name})
	}
	for _, o := range worst.Networks {
		add(alert.NetworkGuesses, o.Faults, map[string]string{"network": o.Name})
	}
	for _, o := range worst.Programs {
		add(alert.AgentGuesses, o.Faults, map[string]string{"agent": o.Name})
	}
}

// counterWindow computes by how much counters rose within the last minute.
type counterWindow struct {
	mu      sync.Mutex
	samples map[string][]counterSample // guarded by mu; oldest first
	swept   time.Time                  // guarded by mu
}

// forgottenAfter is when the samples of a counter that has gone, such as that of a pod, are dropped.
const forgottenAfter = time.Hour

type counterSample struct {
	at time.Time
	n  float64
}

func (w *counterWindow) increase(name string, n float64, now time.Time) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.samples == nil {
		w.samples = map[string][]counterSample{}
	}
	if now.Sub(w.swept) > forgottenAfter {
		w.swept = now
		maps.DeleteFunc(w.samples, func(_ string, past []counterSample) bool {
			return now.Sub(past[len(past)-1].at) > forgottenAfter
		})
	}
	past := append(w.samples[name], counterSample{now, n})
	for len(past) > 2 && now.Sub(past[1].at) >= time.Minute {
		past = past[1:]
	}
	w.samples[name] = past
	return max(0, n-past[0].n)
}

// signals returns this node's state, except its requests. A healthy component has a signal with the value
// 0.
func (a *alerts) signals() (list []alert.Signal) {
	add := func(kind string, value float64, labels map[string]string) {
		list = append(list, alert.Signal{Kind: kind, Value: value, Labels: labels})
	}
	app := a.app
	for _, s := range app.upstreams.NotableStatus() {
		for _, e := range s.Endpoints {
			add(alert.UpstreamDown, number(e.State != "healthy"),
				map[string]string{"service": s.Name, "upstream": e.URL})
		}
	}
	if app.startConfig.Redis != nil {
		add(alert.RedisDown, number(!app.limits.Stats().Cluster.RedisUp), nil)
	}
	if s := app.policies.Store; s.Configured() {
		add(alert.StoreDown, number(!s.Up()), map[string]string{"engine": s.Dialect()})
	}
	now := time.Now()
	a.localSignals(now, add)
	a.outlierSignals(now, add)
	for _, b := range app.tenancy.BudgetUse() {
		add(alert.Budget, b.Share, map[string]string{"tenant": b.Tenant, "limit": b.Limit, "budget": b.Budget})
	}
	seen := map[uint64]bool{}
	for _, dir := range a.mounts {
		if d, ok := diskUse(dir); ok && !seen[d.device] {
			seen[d.device] = true
			add(alert.Disk, d.used, map[string]string{"node": app.startConfig.Node.Name, "path": dir})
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
	return disk{uint64(stat.Dev), float64(taken) / float64(max(taken+fs.Bavail, 1)),
		float64(fs.Bavail) * float64(fs.Bsize)}, true
}
