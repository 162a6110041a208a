package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/internal/resources"
	"sluice/internal/task"
	"sluice/internal/wait"
	"sluice/telemetry"
)

// troubleInterval is how often watchTrouble checks.
const troubleInterval = time.Second

// handshakesComponent is degraded while most TLS handshakes are rejected. Anybody can cause that, so it never pages.
const handshakesComponent = "handshakes"

// watchTrouble reports what is switched on and does not work. From there it reaches /readyz, sluice status, the admin UI,
// the metrics and the alert degraded. None of it makes this node unready. docs/reference/metrics.md lists them.
func (a *app) watchTrouble(ctx context.Context) error {
	liveMemory := task.Start(a.gateway.Memory().Watch) // it checks more often, and sheds load
	var lost droppedLines
	var overload overloadWatch
	var roots, prefixes rootWatch
	var memory cachedMemoryLimit
	var visitors visitorNotice
	for range wait.Poll(ctx, troubleInterval) {
		a.health.Degrade("configuration", a.reloader.Trouble())
		a.health.Degrade("logs", lost.update(a.logs.collect, time.Now()))
		a.health.Degrade("nodes", a.gossip.DeadMembers())
		a.health.Degrade("clocks", a.clock.Trouble())
		a.health.Degrade("certificates", telemetry.Troubles(a.certs.ACME.Trouble(), a.certs.Expired(time.Now())))
		a.health.Degrade("kubernetes", a.served.trouble())
		a.health.Degrade("memory", a.fullMemory(memory.get(time.Now())))
		a.health.Degrade("overload", overload.update(a.gateway.Memory().Stats(), time.Now()))
		a.health.Degrade("proxies", telemetry.Troubles(
			a.gateway.ProxyTrouble(time.Now()), domainHostTrouble(&a.certs.ACME.Domains, a.reloader.InForce())))
		a.health.Degrade(handshakesComponent, a.listeners.HandshakeTrouble(time.Now()))
		a.health.Degrade("sessions", telemetry.Troubles(a.logins.Store.Trouble(), a.logins.Store.Full()))
		a.health.Degrade("authorizers", a.gateway.AuthorizerTrouble(time.Now()))
		a.health.Degrade("refunds", a.gateway.RefundTrouble(time.Now()))
		a.health.Degrade("validation", a.gateway.ValidationTrouble())
		a.health.Degrade("routes", roots.update(a.gateway.OpenedByRoots(a.reloader.InForce()), a.log))
		prefixes.logNew(a.gateway.RepeatedPrefixes(), a.log)
		visitors.logOnce(&a.certs.ACME.Domains, a.reloader.InForce(), a.log)
		a.health.Degrade("geoip", a.gateway.GeoIPTrouble())
		a.health.Degrade("firewall", a.gateway.FirewallTrouble())
		a.health.Degrade("policies", a.gateway.PolicyTrouble())
		a.health.Degrade("tenants", telemetry.Troubles(a.gateway.TenantClaims().Trouble(), a.lastSeen.Trouble(time.Now())))
		a.health.Degrade("tiers", a.gateway.TierTrouble())
		a.health.Degrade("issuers", a.gateway.IssuerTrouble())
		a.health.Degrade("logins", a.logins.Trouble())
		a.health.Degrade("bans", telemetry.Troubles(a.bans.Trouble(), a.detector.Trouble()))
		a.health.Degrade("tls", a.certs.Trouble())
		a.health.Degrade("alerts", a.alerts.trouble())
		a.health.Degrade("notices", a.notices.Trouble())
		a.health.Degrade("disk", telemetry.Troubles(
			a.replicated.Trouble(), a.policies.Store.SnapshotTrouble(), a.unsavedCustomers.Trouble()))
	}
	return liveMemory.Stop(context.WithoutCancel(ctx))
}

// awaitingRestart returns which changed settings are not in force, or nil.
func awaitingRestart(warnings conf.Problems) error {
	var list []error
	for _, w := range warnings {
		list = append(list, errors.New(w.Path+" has changed, which takes effect with the next start or upgrade"))
	}
	return telemetry.Troubles(list...)
}

// memoryFull is the share of memory above which operators get details of its use. The memory alert ends at
// the same share.
const memoryFull = 0.85

// memoryLimitTTL is how long the memory limit is cached. It changes only when a container is resized, and reading it
// parses the list of mounts and several files of control groups.
const memoryLimitTTL = 30 * time.Second

// cachedMemoryLimit caches [resources.MemoryLimit] for one goroutine.
type cachedMemoryLimit struct {
	bytes   uint64
	expires time.Time
}

func (c *cachedMemoryLimit) get(now time.Time) uint64 {
	if now.After(c.expires) {
		c.bytes, _ = resources.MemoryLimit() // limitMemory has logged the error
		c.expires = now.Add(memoryLimitTTL)
	}
	return c.bytes
}

// fullMemory returns what uses the memory when few of the available bytes are left, or nil when there are enough.
func (a *app) fullMemory(available uint64) error {
	used, ok := resources.MemoryUsed()
	if !ok || available == 0 || float64(used) < memoryFull*float64(available) {
		return nil
	}
	sums := map[string]float64{}
	add := func(name string, value float64, _ ...string) { sums[name] += value }
	a.listeners.Collect(add)
	a.logs.collect(add)
	streams := 0
	for _, n := range a.gateway.Streams().Count() {
		streams += n
	}
	requests := 0
	for _, s := range a.upstreams.Status() {
		for _, e := range s.Endpoints {
			requests += int(e.Inflight)
		}
	}
	return fmt.Errorf("%s of %s are in use, with %.0f connections, %d requests at services, "+
		"%d WebSockets and other streams, and %s of log lines that wait",
		humanize.Bytes(float64(used)), humanize.Bytes(float64(available)), sums["sluice_connections"], requests,
		streams, humanize.Bytes(sums["sluice_log_queue_bytes"]))
}

// droppedReportTime is how long dropped lines are reported.
const droppedReportTime = 5 * time.Minute

// droppedLines records which logs have recently dropped lines.
type droppedLines struct {
	dropped  map[string]float64   // by sink, at the last check
	lastDrop map[string]time.Time // when the sink last dropped lines
}

// update reads the logs' metrics. It returns which logs have dropped lines or cannot deliver them.
func (l *droppedLines) update(collect func(telemetry.Emit), now time.Time) error {
	if l.dropped == nil {
		l.dropped, l.lastDrop = map[string]float64{}, map[string]time.Time{}
	}
	var wrong []string
	collect(func(name string, value float64, labels ...string) {
		if len(labels) != 1 {
			return
		}
		sink := labels[0]
		switch name {
		case "sluice_log_dropped_total":
			if value > l.dropped[sink] {
				l.dropped[sink], l.lastDrop[sink] = value, now
			}
			if at, ok := l.lastDrop[sink]; ok && now.Sub(at) < droppedReportTime {
				text := fmt.Sprintf("%s has dropped %.0f lines, the last at %s", sink, value, at.Format(time.TimeOnly))
				wrong = append(wrong, text)
			}
		case "sluice_log_output_up":
			if value == 0 {
				wrong = append(wrong, sink+" does not take lines")
			}
		}
	})
	if len(wrong) == 0 {
		return nil
	}
	slices.Sort(wrong)
	return errors.New(strings.Join(wrong, "; "))
}
