package node

import (
	"context"
	"time"

	"sluice/conf"
	"sluice/internal/task"
	"sluice/internal/wait"
	"sluice/node/upgrade"
	"sluice/proxy"
)

// Limits of a drain.
const (
	// stopIdleGrace and upgradeIdleGrace are how long an idle connection may still send a request, but at
	// most half of node.drain_timeout. After an upgrade it may take longer, because clients that are asked
	// to reconnect reach the successor.
	stopIdleGrace    = time.Second
	upgradeIdleGrace = 5 * time.Second
	// drainMargin is the time after node.drain_timeout in which streams can end as their protocol
	// specifies.
	drainMargin = 2 * time.Second
)

// drain stops accepting requests and lets those in progress finish, also those of the predecessor. It has its own
// limits: node.drain_timeout for streams, and [app.awaitDeadline] for the rest.
func (a *app) drain(context.Context) error {
	doc := a.reloader.InForce()
	limit := doc.Node.DrainTimeout.Std()
	end := time.AfterFunc(limit, func() {
		a.listeners.EndKeepAlives() // the configuration and the bans of this process grow stale
		a.gateway.Streams().EndAll()
	})
	defer end.Stop()
	ctx, cancel := context.WithCancel(a.draining)
	defer cancel()
	deadline := task.Start(func(ctx context.Context) error {
		defer cancel()
		return a.awaitDeadline(ctx, doc)
	})
	defer deadline.Stop(context.Background()) // it fails only by being stopped
	idle := min(a.idleGrace, limit/2)
	departure := task.Start(func(ctx context.Context) error { return a.departAfter(ctx, idle) })
	defer departure.Stop(context.Background()) // the stops of the limiter and of the gossip do what is left of it
	if a.meter != nil && a.upgrader.Successor() == nil {
		defer task.Start(a.meter.WriteOften).Stop(context.Background())
	}
	err := a.listeners.Drain(ctx, idle)
	a.gateway.Streams().Await(ctx)
	if ctx.Err() != nil {
		a.cutStreams()
	}
	if err == nil { // otherwise requests may still be running; RunBacklog reports those that have ended
		a.gateway.AwaitReports()
		a.gateway.EndMirrors()
	}
	if a.chain.PredecessorDrains() {
		a.log.Info("waiting for the predecessor to finish its requests")
	}
	a.chain.AwaitPredecessor(a.draining)
	return err
}

// awaitDeadline returns when a drain that begins now must cut off its requests. Before that, it closes the queues.
func (a *app) awaitDeadline(ctx context.Context, doc *conf.Document) error {
	began := time.Now()
	limit := doc.Node.DrainTimeout.Std()
	if s := a.upgrader.Successor(); s != nil && upgrade.DrainLimit(doc) > limit {
		s.AwaitHurry(ctx, upgrade.DrainLimit(doc))
	}
	// The last call that leaves a queue has the other half to finish. A client can repeat a rejected request safely,
	// but not one that was cut off.
	if err := wait.Sleep(ctx, time.Until(began.Add(limit/2))); err != nil {
		return err
	}
	a.gateway.CloseTenantQueues()
	return wait.Sleep(ctx, time.Until(began.Add(limit+drainMargin)))
}

// departAfter hands over the counts when idle connections may send no more requests, and then announces that the node
// leaves. If it is killed during the rest of its drain, it has left all the same. An upgraded node stays.
func (a *app) departAfter(ctx context.Context, idle time.Duration) error {
	member := a.gossip.Current()
	if member == nil || a.upgrader.Successor() != nil || wait.Sleep(ctx, idle) != nil {
		return nil
	}
	received, err := a.limits.Depart(ctx)
	if err != nil {
		return err
	}
	member.AnnounceLeave()
	if received {
		a.log.Info("the counts are handed over; from now on, the end of this node counts as leaving")
	} else {
		a.log.Warn("nobody has received the counts; if this node is killed before its drain ends, they may be lost")
	}
	return nil
}

// cutStreams ends the tunnels that outlast a drain, and lets them settle their costs.
func (a *app) cutStreams() {
	ctx, cancel := context.WithTimeout(context.Background(), proxy.SettleGrace)
	defer cancel()
	a.gateway.Streams().EndAll()
	a.gateway.Streams().Await(ctx)
}
