package node

import (
	"context"
	"errors"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"sluice/internal/task"
	"sluice/internal/wait"
	"sluice/node/upgrade"
	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/alert"
)

// start starts all components. A signal to stop interrupts only the wait for policies, which can take minutes.
func (a *app) start(ctx context.Context) error {
	signalled, unregister := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer unregister()
	a.stopRequested = signalled.Done()
	return startAll(ctx, a.components)
}

var errStoppedEarly = errors.New("the process was told to stop while it loaded its policies")

// awaitPolicies waits until the policies are in force, or cannot be had: see [policies.Policies.Loaded].
func (a *app) awaitPolicies() error {
	a.chain.ReportWaiting("tenants and rules from the database")
	select {
	case <-a.policies.Loaded():
		return nil
	case <-a.stopRequested:
		return errStoppedEarly
	}
}

// memberWait is how long a node of a cluster looks for members that have what it lacks. It also bridges a lost
// response.
const memberWait = 10 * time.Second

// memberPoll is how often it asks them.
const memberPoll = 500 * time.Millisecond

// finishPolicies keeps a node without policies unready while the fault seems to be its own, or enough other nodes are
// ready with them, so that a deploy does not replace those. A database that is down for all must not keep every node
// unready.
func (a *app) finishPolicies(ctx context.Context) error {
	until := time.Now()
	if a.gossip.Configured() {
		until = until.Add(memberWait)
	}
	explain := sync.OnceFunc(func() {
		a.log.Error("this node stays unready: the database rejects its login, or other nodes reach it; check store.url")
	})
	explainPeers := sync.OnceFunc(func() {
		a.log.Error("this node stays unready: " + errNoPolicies.Error())
	})
	denied := false // an outage that follows does not repair the login
	wasReady := false
	for range wait.Poll(ctx, memberPoll) {
		denied = denied || a.policies.Store.Denied()
		switch {
		case a.policies.InForce(), !a.policies.Store.Configured():
			a.health.Set("policies", nil)
			return nil
		case !wasReady && (denied || a.anyReachesDatabase(ctx)):
			explain()
			until = time.Now().Add(memberWait)
		case a.halfAreReady(ctx, func(b view.Basis) bool { return b.Policies }):
			explainPeers()
			until = time.Now().Add(memberWait)
			if wasReady { // the others are back
				a.health.Set("policies", errNoPolicies)
			}
		case time.Now().After(until) && a.isUnreadyFor("policies") && ctx.Err() == nil:
			wasReady = true
			a.log.Warn("this node starts without policies: API keys get 503, and suspensions and address lists do not apply")
			a.health.Set("policies", nil)
		}
	}
	return nil
}

// anyReachesDatabase reports whether the database works for any member that responds.
func (a *app) anyReachesDatabase(ctx context.Context) bool {
	responses, _, _ := a.traffic.Ask(ctx, &view.TrafficRequest{Signals: true}, true)
	return slices.ContainsFunc(responses, func(r *view.TrafficResponse) bool {
		return slices.ContainsFunc(r.Signals, func(s alert.Signal) bool { return s.Kind == alert.StoreDown && s.Value == 0 })
	})
}

// longStartInterval is how often a start that takes long is reported.
const longStartInterval = 5 * time.Second

// reportLongStart tells the log, health checks and the service manager that the node is still loading, until ctx ends.
func (a *app) reportLongStart(ctx context.Context) error {
	for range wait.Ticks(ctx, longStartInterval) {
		if !a.chain.HasPredecessor() { // otherwise that one serves, and node.upgrade_timeout is the limit
			a.health.Set("starting", errors.New("the node is loading its policies"))
			a.writePIDFile() // so that sluice drain finds this process
			upgrade.NotifyStillStarting(a.log, 6*longStartInterval)
		}
		a.log.Info("still loading the policies; requests are served when they are in force")
	}
	return nil
}

// keyWait is how long a node waits for the issuers' keys before it is ready. It should not refuse the first tokens, but
// it must also become ready when an issuer is down.
const keyWait = 5 * time.Second

func (a *app) awaitKeys(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, keyWait)
	defer cancel()
	if err := a.keys.AwaitKeys(bounded); err != nil && ctx.Err() == nil {
		a.log.Warn("not every issuer's keys are there yet; their tokens are refused until then", telemetry.KeyError, err)
	}
}

// finishKeys waits for the keys of issuers after a first start, and then keeps them on the disk. The node accepts
// connections already, and a request with a token waits for its key by itself.
func (a *app) finishKeys(ctx context.Context) error {
	if a.keysLater {
		a.awaitKeys(ctx)
	}
	a.yieldWithoutKeys(ctx)
	a.health.Set("keys", nil)
	a.keys.Save(ctx)
	return nil
}

// startProxy makes this process serve requests. When everything else works, it takes over from the
// predecessor, if there is one, and starts to accept connections.
func (a *app) startProxy(ctx context.Context) error {
	reports := task.Start(a.reportLongStart)
	endReports := sync.OnceFunc(func() { _ = reports.Stop(context.Background()) }) // it never fails
	defer endReports()
	doc := a.reloader.InForce()
	a.served.mu.Lock()
	prepared, problems := a.use(doc)
	a.served.mu.Unlock()
	if problems.Err() != nil {
		return problems.Err()
	}
	defer prepared.Close()
	a.policies.Begin()
	needsKeys := len(doc.Auth.Issuers)+len(doc.Auth.Logins) > 0
	a.keysLater = needsKeys && !a.chain.HasPredecessor()
	if !a.keysLater { // there are none, or the predecessor serves meanwhile
		a.chain.ReportWaiting("the keys of issuers")
		a.awaitKeys(ctx)
	}
	if err := a.awaitPolicies(); err != nil {
		return err
	}
	endReports()
	if a.keysLater {
		a.health.Set("keys", errors.New("waiting for the keys of issuers"))
	}
	if a.chain.HasPredecessor() { // health must be ready for the takeover, which replaces this reason
		a.health.Set("starting", nil)
	}
	if err := a.takeOver(ctx); err != nil {
		return err
	}
	switch err := a.gossip.Join(nil); {
	case err != nil && !a.chain.HasPredecessor():
		return err
	case err != nil: // the predecessor has ended: serving alone is better than not serving
		a.log.Error("this node is in no cluster", telemetry.KeyError, err)
		a.health.Set("cluster", err)
	}
	close(a.joined)
	a.scaleCapacities()
	if err := a.limits.AwaitRun(ctx); err != nil {
		return err
	}
	a.chain.TookOver()
	a.listeners.Commit(prepared)
	a.certs.ACME.Use(doc.Listeners)
	a.certs.ACME.UseProofResolvers(doc.SelfService.ProofResolvers())
	a.upgrader.Begin(a.history)
	a.health.Set("starting", nil) // last: whoever sees this may send requests, and signals to the process
	return nil
}

// takeOver takes over from the predecessor, once this process is healthy.
func (a *app) takeOver(ctx context.Context) (err error) {
	if !a.chain.HasPredecessor() {
		a.writePIDFile()
		return a.chain.Ready()
	}
	for reported := ""; ; { // the predecessor limits the wait with node.upgrade_timeout
		ready, reasons := a.health.Ready()
		if ready {
			break
		}
		if reason := joinReasons(reasons); reason != reported {
			reported = reason
			a.log.Info("taking over has to wait for health", telemetry.KeyReason, reason)
			a.chain.ReportWaiting(reason)
		}
		if err := wait.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	if a.history, err = a.chain.TakeOver(a.parts(), a.log); err != nil {
		return err
	}
	a.replicated.Thaw()
	a.logins.Store.TakeOver()
	a.persistLimits(ctx)
	a.writePIDFile()
	a.serveAdmin()
	return nil
}

// writePIDFile writes the pid file.
func (a *app) writePIDFile() {
	path := upgrade.PIDFile(a.startConfig)
	if err := upgrade.WritePID(path); err != nil {
		a.log.Warn("pid file not written", telemetry.KeyFile, path, telemetry.KeyError, err)
	}
}
