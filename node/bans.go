package node

import (
	"path/filepath"

	"sluice/conf"
	"sluice/node/policies"
	"sluice/proxy/ban"
	"sluice/telemetry"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/waf/geo"
	"sluice/waf/openapi"
)

// newSecurity builds the components that detect attackers and ban them.
func (a *app) newSecurity(doc *conf.Document) {
	a.apiDocuments = openapi.NewLibrary(filepath.Join(doc.Node.DataDir, "openapi"), a.log)
	a.geo = geo.NewFiles(a.log)
	a.events = event.New(a.logs.security, a.logs.redactor)
	a.bans = policies.NewBanRegistry(a.replicated, a.log)
	a.bans.Subscribe(ban.EntryEvents(a.events))
	a.detector = detector.New(detector.Options{Bans: a.bans, Report: ban.DetectorEvents(a.events), Log: a.log})
}

// collectBans emits metrics of bans and allowances.
func collectBans(b *bans.Registry, emit telemetry.Emit) {
	for _, l := range []bans.List{bans.Banned, bans.Detected, bans.Allowed} {
		counts := make(map[bans.Kind]int)
		for _, e := range b.Entries(l) {
			counts[e.KindOn(l)]++
		}
		for kind, n := range counts {
			if l == bans.Allowed {
				emit("sluice_allowances", float64(n), kind.String())
			} else {
				emit("sluice_bans", float64(n), kind.String(), l.Source())
			}
		}
	}
	emit("sluice_emergency_active", float64(len(b.Entries(bans.Banned))), "ban")
}
