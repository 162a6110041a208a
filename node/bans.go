package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"sluice/conf"
	"sluice/node/policies"
	"sluice/node/view"
	"sluice/proxy"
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
	a.bans.Subscribe(proxy.BanEvents(a.events))
	a.detector = detector.New(detector.Options{Bans: a.bans, Report: proxy.DetectorEvents(a.events), Log: a.log})
}

// durableBans are the bans as operators change them: a change is on disk when it is acknowledged, so that
// it survives any end of this process. The detector's bans are written within a second.
type durableBans struct {
	*bans.Registry
	*view.BanNodes
	app *app
}

// Check implements admin.Bans. It refuses a ban that would stop no request.
func (b durableBans) Check(e bans.Entry) (bans.Entry, error) {
	if err := checkTarget(b.app.inForce(), e.Target); err != nil {
		return e, err
	}
	return b.Registry.Check(e)
}

// checkTarget returns why a ban of t would stop no request, or nil.
func checkTarget(doc *conf.Document, t bans.Target) error {
	switch t.Kind {
	case bans.All:
		for _, part := range t.Parts() {
			if err := checkTarget(doc, part); err != nil {
				return err
			}
		}
	case bans.Route:
		names := make([]string, len(doc.Routes))
		for i := range doc.Routes {
			names[i] = doc.Routes[i].Name
		}
		if !slices.Contains(names, t.Value) {
			return &bans.BadEntry{Message: fmt.Sprintf("no route is called %q; %s", t.Value,
				conf.DidYouMean(t.Value, "routes", names))}
		}
	case bans.Country, bans.ASN:
		if doc.WAF.Geo == nil {
			return &bans.BadEntry{Message: "the location of addresses is not known, so this ban would have no effect: set waf.geo.database first"}
		}
	}
	return nil
}

func (b durableBans) Add(e bans.Entry) (bans.Entry, error) {
	e, err := b.Check(e)
	if err != nil {
		return e, err
	}
	e, err = b.Registry.Add(e)
	if err == nil {
		err = b.save()
	}
	return e, err
}

func (b durableBans) Remove(l bans.List, t bans.Target) (bool, error) {
	was, err := b.Registry.Remove(l, t)
	if err == nil && was {
		err = b.save()
	}
	return was, err
}

func (b durableBans) save() error {
	if err := b.app.replicated.Save(); err != nil {
		return fmt.Errorf("the change is in force, but is not saved and would be lost by a restart: %w", err)
	}
	return nil
}

// Hits implements admin.Bans.
func (b durableBans) Hits(ctx context.Context) map[string]uint64 {
	answers, _, _ := b.app.traffic.Ask(ctx, &view.TrafficQuestion{Hits: true}, true)
	all := map[string]uint64{}
	for _, a := range answers {
		for target, n := range a.Hits {
			all[target] += n
		}
	}
	return all
}

// maxTargets is how many targets one node reports to another, so that they fit a message: those with the
// most hits.
const maxTargets = 2000

func (a *app) localHits() map[string]uint64 {
	hits := a.bans.Hits(context.Background())
	if len(hits) <= maxTargets {
		return hits
	}
	targets := slices.SortedFunc(maps.Keys(hits), func(x, y string) int { return cmp.Compare(hits[y], hits[x]) })
	for _, t := range targets[maxTargets:] {
		delete(hits, t)
	}
	return hits
}

// collectBans emits metrics of bans and allowances.
func collectBans(b *bans.Registry, emit telemetry.Emit) {
	for _, l := range []bans.List{bans.Banned, bans.Detected, bans.Allowed} {
		counts := make(map[bans.Kind]int)
		for _, e := range b.Entries(l) {
			counts[e.Kind]++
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
