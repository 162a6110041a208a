package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"sluice/cluster"
	"sluice/internal/must"
	"sluice/limiter/lease"
	"sluice/node/upgrade"
	"sluice/telemetry"
	"sluice/telemetry/series"
	"sluice/tenant/store"
)

// parts returns the state that this process takes over and hands over.
func (a *app) parts() []upgrade.Part {
	whole := func(export func() []byte) func(func([]byte) error) error {
		return func(send func([]byte) error) error { return send(export()) }
	}
	sessions, live := a.logins.Store, a.metrics.Live()
	customers := func() []byte { return a.customers.Encode(time.Now()) }
	return []upgrade.Part{
		{Name: "keys", Early: true, Export: whole(a.keys.Export), Restore: a.keys.Import},
		{Name: "upstreams", Early: true, Export: whole(a.upstreams.Export), Restore: a.upstreams.Import},
		{Name: "tenants seen", Early: true, Export: whole(a.lastSeen.Encode), Restore: a.lastSeen.Restore},
		{Name: "limit hits", Early: true, Export: whole(a.ownHits.Export), Restore: a.ownHits.Restore},
		{Name: "customers", Early: true, Export: whole(customers), Restore: a.customers.Restore},
		{Name: "session tickets", Early: true, Export: whole(a.certs.Tickets.Export), Restore: a.certs.Tickets.Import},
		a.limitsPart(), // before gossip, which is needed to return tokens
		a.clusterLimitsPart(),
		{Name: "limiters", Export: whole(a.gossip.Limiters), Restore: a.gossip.Inherit},
		{ // before gossip, so that no request of it is lost
			Name: "sessions", Optional: true, Export: whole(sessions.Pause), Restore: sessions.Restore,
			Resume: sessions.Resume, HandedOver: sessions.HandedOver,
		},
		{Name: "unsaved sessions", Optional: true, Export: sessions.ExportUnsaved, Restore: sessions.RestoreUnsaved},
		a.gossip.Part(),
		replicatedPart(a.replicated), // after gossip, which adds entries
		{ // the traffic of the last day, and then what the predecessor counts until its end
			Name: "series", Optional: true, Export: whole(live.Store().HandOver), Restore: a.metrics.RestoreLive,
			Resume: func() error { live.Store().Resume(); return nil }, Follow: live.Follow,
		},
		seriesPart("health checks", live.HealthChecks()),
		seriesPart("clients that gave up", live.GaveUp()),
	}
}

// seriesPart hands over a store of series.
func seriesPart(name string, s *series.Store) upgrade.Part {
	return upgrade.Part{
		Name:     name,
		Optional: true,
		Export:   func(send func([]byte) error) error { return send(s.HandOver()) },
		Restore:  s.Restore,
		Resume:   func() error { s.Resume(); return nil },
	}
}

// clusterLimitsPart is what the limiter knows about the cluster, including the allocation tables that it
// has when there is no Redis. A successor that cannot read it collects what it needs, as after a restart.
func (a *app) clusterLimitsPart() upgrade.Part {
	return upgrade.Part{
		Name: "limits of the cluster",
		Export: func(send func([]byte) error) error {
			for _, p := range a.limitsHandover.ClusterState() {
				if err := send(p); err != nil {
					return err
				}
			}
			return nil
		},
		Restore: func(p []byte) error {
			self, err := a.limits.ImportClusterState(p)
			if errors.Is(err, lease.ErrMessage) {
				a.log.Warn("the predecessor's state of cluster limits cannot be read", telemetry.KeyError, err)
				return nil
			}
			if err == nil && self != 0 {
				a.gossip.AdoptID(cluster.NodeID(self))
			}
			return err
		},
	}
}

// limitsPart is the limiter's part of a handover.
func (a *app) limitsPart() upgrade.Part {
	p := upgrade.Part{Name: "limits", Restore: a.limits.Import}
	p.Export = func(send func([]byte) error) error {
		h, err := a.limits.BeginHandover()
		if err != nil {
			return err
		}
		a.limitsHandover = h
		return h.Export(send)
	}
	p.Resume = func() error {
		if a.limitsHandover == nil {
			return nil
		}
		h := a.limitsHandover
		a.limitsHandover = nil
		return h.Resume()
	}
	p.HandedOver = func(ask func([]byte) ([]byte, error)) { a.limitsHandover.Forward(ask) }
	return p
}

// recordUpgrade writes the upgrade that has started this process to the audit log, which the charts take it from.
func (a *app) recordUpgrade(ctx context.Context) error {
	if doc := a.startConfig; a.chain.HasPredecessor() {
		a.policies.RecordFile(ctx, store.Entry{
			Time: time.Now(), Operator: "sluice", Method: "signal", Address: doc.Node.Name,
			Action: "upgrade", Kind: "node", ID: doc.Node.Name, Status: http.StatusOK,
			After: must.JSON(map[string]any{"release": a.version, "hash": doc.Hash(), "generation": a.chain.Generation}),
		})
	}
	return nil
}
