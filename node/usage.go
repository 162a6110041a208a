package node

import (
	"context"
	"fmt"

	"sluice/conf"
	"sluice/node/policies"
	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/telemetry/usage"
	"sluice/tenant/consumption"
)

// newMeter builds what keeps usage, and returns the counter for requests. It returns nil when usage is off, or has no
// place: that must not keep a node from serving.
func (a *app) newMeter(doc *conf.Document) *usage.Counter {
	if doc.Usage.Mode == "off" {
		return nil
	}
	counter := usage.NewCounter(a.metrics.Stripes())
	var err error
	a.meter, err = consumption.New(consumption.Options{
		Counter: counter, Node: doc.Node, URL: policies.UsageURL(doc), Member: a.gossip, Health: a.health, Log: a.log,
		Pools: &a.databases, Clock: a.clock,
		Config: func() *conf.Document { return a.reloader.InForce() }, // the reloader is made later
	})
	if err != nil {
		a.log.Warn("usage is not counted", telemetry.KeyError, err)
		a.health.Degrade("usage", fmt.Errorf("usage is not counted: %w", err))
		return nil
	}
	a.metrics.Collect(a.meter.Collect)
	return counter
}

func (a *app) runMeter(ctx context.Context) error {
	if a.meter == nil {
		return nil
	}
	return a.meter.Run(ctx, a.joined)
}

// billingSignals adds the usage that waits for an operator.
func (a *app) billingSignals(add func(kind string, value float64, labels map[string]string)) {
	if a.meter == nil {
		return
	}
	for _, p := range a.meter.Problems() {
		kind := alert.Billing
		if p.Reason == usage.WaitBillingID {
			kind = alert.BillingID
		}
		add(kind, float64(p.Events), map[string]string{"export": p.Export, "reason": p.Reason})
	}
}
