package node

import (
	"sync"
	"time"

	"sluice/alert"
	"sluice/cluster"
	"sluice/internal/resources"
	"sluice/telemetry/series"
	"sluice/waf/bans"
)

// localSignals adds this node's state, bypasses set by operators, and actions of the detector.
func (al *alerts) localSignals(now time.Time, add func(kind string, value float64, labels map[string]string)) {
	a := al.app
	node := map[string]string{"node": a.startConfig.Node.Name}
	if used, ok := resources.MemoryUsed(); ok {
		if available, _ := resources.MemoryLimit(); available > 0 {
			add(alert.Memory, float64(used)/float64(available), node)
		}
	}
	if open, ok := resources.OpenFiles(); ok && resources.MaxOpenFiles() > 0 {
		add(alert.OpenFiles, float64(open)/float64(resources.MaxOpenFiles()), node)
	}
	if n := a.gossip.Current(); n != nil {
		for _, m := range n.Members() {
			if m.State == cluster.Dead {
				add(alert.NodeLost, 1, map[string]string{"node": m.Name})
			}
		}
	}
	failures, givenUp := a.certs.ACME.Signals()
	for _, domain := range givenUp {
		add(alert.DomainGivenUp, 1, map[string]string{"domain": domain})
	}
	for _, f := range failures {
		add(alert.ACME, float64(f.Tries), map[string]string{"domain": f.Domain})
	}
	_, refused := a.reloader.Document()
	add(alert.ConfigRefused, number(refused), nil)
	if a.limits.Shared() {
		add(alert.LimitsAlone, number(a.limits.Stats().Cluster.Authority == "none"), nil)
	}
	for _, b := range a.policies.Bypasses() {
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
	for _, e := range a.bans.Entries(bans.Detected) {
		switch {
		case e.Kind != bans.Address:
			add(alert.CredentialBanned, 1, map[string]string{"target": e.Target.String()})
		case now.Sub(e.Since) < recentBans:
			banned++
		}
	}
	add(alert.Bans, float64(banned), nil)
	add(alert.Attacks, al.counters.increase("attacks", float64(a.events.Attacks()), now), nil)
	a.logs.collect(func(name string, n float64, labels ...string) {
		if name == "sluice_log_dropped_total" {
			dropped := al.counters.increase("log "+labels[0], n, now)
			add(alert.LogsDropped, dropped, map[string]string{"node": node["node"], "log": labels[0]})
		}
	})
}

// outlierSignals adds details that help to find the cause of an alert.
func (al *alerts) outlierSignals(now time.Time, add func(kind string, value float64, labels map[string]string)) {
	a := al.app
	var minute series.Point
	a.traffic.Store.Window(&minute, series.Key{Kind: series.Total}, now, time.Minute)
	add(alert.NodeErrors, float64(minute.Classes[series.Class5xx]), map[string]string{"node": a.startConfig.Node.Name})
	for _, s := range a.upstreams.Snapshot() {
		for _, e := range s.Endpoints {
			failed := al.counters.increase("upstream "+s.Name+" "+e.URL, float64(e.Failures), now)
			add(alert.UpstreamErrors, failed, map[string]string{"service": s.Name, "upstream": e.URL})
		}
	}
	worst := a.detector.Offenders(10)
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

// recentBans is how long a ban counts for the alert on many of them.
const recentBans = 10 * time.Minute

// counterWindow computes by how much counters rose within the last minute.
type counterWindow struct {
	mu      sync.Mutex
	samples map[string][]counterSample // guarded by mu; oldest first
}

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
	past := append(w.samples[name], counterSample{now, n})
	for len(past) > 2 && now.Sub(past[1].at) >= time.Minute {
		past = past[1:]
	}
	w.samples[name] = past
	return max(0, n-past[0].n)
}
