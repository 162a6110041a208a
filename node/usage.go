package node

import (
	"context"

	"sluice/admin"
	"sluice/conf"
	"sluice/node/member"
	"sluice/node/meter"
	"sluice/node/policies"
	"sluice/telemetry/usage"
)

// newUsageCounter returns the counter of usage, or nil when usage is off.
func (a *app) newUsageCounter(doc *conf.Document) *usage.Counter {
	if doc.Usage.Mode == "off" {
		return nil
	}
	return usage.NewCounter(a.metrics.Stripes())
}

// newMeter connects the counter, if there is one, with the database and the other nodes.
func (a *app) newMeter(doc *conf.Document, counter *usage.Counter) (err error) {
	if counter == nil {
		return nil
	}
	a.meter, err = meter.New(meter.Options{
		Counter: counter, URL: policies.UsageURL(doc), Health: a.health, Log: a.log,
		Config: func() *conf.Document { d, _ := a.reloader.Document(); return d },
	})
	if err != nil {
		return err
	}
	if doc.Cluster != nil {
		flush, report := a.meter.Topics()
		a.meter.Join(meter.Peers{Flush: member.AddTopic(a.gossip, flush), Report: member.AddTopic(a.gossip, report)})
	}
	a.metrics.Collect(a.meter.Collect)
	return nil
}

func (a *app) runMeter(ctx context.Context) error {
	if a.meter == nil {
		return nil
	}
	return a.meter.Run(ctx, a.joined)
}

// usageReports returns what answers the admin API's calls for usage, or nil when usage is off.
func (a *app) usageReports() admin.UsageReports {
	if a.meter == nil {
		return nil
	}
	return a.meter.Report
}
