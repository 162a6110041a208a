package node

import (
	"context"
	"path/filepath"
	"time"

	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/telemetry/outage"
)

// This file connects package outage with the data folder, the other nodes and the metrics.

func (a *app) customersFile() string { return filepath.Join(a.startConfig.Node.DataDir, "outage.json") }

// openCustomers returns the customers that this node knew when it last ran.
func (a *app) openCustomers() *outage.Watch {
	stripes, ownStripe := a.metrics.Stripes()
	w := outage.New(a.started, stripes, ownStripe)
	if err := w.Load(a.customersFile()); err != nil {
		a.log.Warn("the customers of the alert outage cannot be read, and are learnt again",
			"file", a.customersFile(), telemetry.KeyError, err)
	}
	return w
}

func (a *app) keepCustomers(ctx context.Context) error {
	return a.customers.Run(ctx, outage.File{
		Path: a.customersFile(), IsOurs: func() bool { return !a.replicated.Frozen() }, Failed: a.unsavedCustomers.Fail,
	})
}

// countCustomers takes the census of the cluster. states are the nodes' responses with their state. The reports have a
// request of their own, so that they fit a message.
func (a *alerts) countCustomers(ctx context.Context, states []*view.TrafficResponse) (_ *alert.Customers, isWhole bool) {
	watch := a.app.customers
	q := watch.Query(time.Now(), a.HasOutage())
	responses, _, missing := a.app.traffic.Ask(ctx, &view.TrafficRequest{Customers: q}, true)
	var reports []*outage.Report
	for _, r := range responses {
		if r.Customers != nil {
			reports = append(reports, r.Customers)
		}
	}
	c := alert.NewCustomers(watch.Count(q, reports), lastLoaded(states))
	a.customers.Store(c)
	return c, len(missing) == 0
}

// lastLoaded returns when a node has last started, or applied a configuration.
func lastLoaded(states []*view.TrafficResponse) (last time.Time) {
	for _, r := range states {
		if r.Node != nil && r.Node.Config != nil && !r.Node.Config.Refused && r.Node.Config.Since.After(last) {
			last = r.Node.Config.Since
		}
	}
	return last
}

// collectCustomers emits the last census while this node evaluates the rules.
func (a *alerts) collectCustomers(emit telemetry.Emit) {
	if !a.isLeader() {
		a.customers.Store(nil) // it would be stale when this node leads again
	}
	if c := a.customers.Load(); c != nil {
		emit("sluice_outage_cut_off", float64(c.CutOff))
		emit("sluice_outage_voters", float64(c.Voters))
	}
}
