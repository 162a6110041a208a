package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"sluice/conf"
	"sluice/internal/task"
	"sluice/internal/wait"
	"sluice/node/upgrade"
	"sluice/telemetry"
)

// Options are what a node gets beside its configuration.
type Options struct {
	Version       string
	Chain         *upgrade.Chain // the processes of this node; it learns why a start fails
	StopWithStdin bool           // the end of standard input counts as SIGTERM

	redactor *redaction // Run sets it, because its logger exists before the node

	// dialUpstream replaces the network in simulated time. It may be nil.
	dialUpstream func(ctx context.Context, network, address string) (net.Conn, error)
}

// Run runs a node until ctx ends, a signal stops it, or an upgrade has replaced it. It takes over the process's
// signals and its standard log.
func Run(ctx context.Context, doc *conf.Document, o Options) error {
	chain := o.Chain
	if err := chain.CheckDataDir(doc.Node.DataDir); err != nil {
		return chain.Fail(err)
	}
	if err := useTrustedCA(doc); err != nil {
		return chain.Fail(err)
	}
	level := new(slog.LevelVar)
	level.Set(logLevel(doc.Logs.Level))
	redactor, err := newRedaction(doc)
	if err != nil {
		return chain.Fail(err)
	}
	o.redactor = redactor
	log := telemetry.NewLogger(telemetry.LogOptions{Level: level, Format: doc.Logs.Format, Redact: redactor}, os.Stderr)
	slog.SetDefault(log) // so that libraries log in the same format
	redis.SetLogger(redisLog{log})
	// The reader of the log may end. That must not end the gateway.
	signal.Ignore(syscall.SIGPIPE)
	limit := limitMemory(log)
	sharing := task.Start(func(ctx context.Context) error { return limit.shareWithPredecessor(ctx, chain) })
	defer sharing.Stop(context.WithoutCancel(ctx))

	chain.ReportWaiting("its own start: loading its data and compiling the configuration")
	a, err := newApp(doc, log, level, o)
	if err != nil {
		return chain.Fail(err)
	}
	a.memoryLimit = limit
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	if err := a.start(ctx); err != nil {
		upgrade.RemovePID(upgrade.PIDFile(doc))
		if errors.Is(chain.Fail(err), errStoppedEarly) {
			log.Info("stopped before the policies were loaded")
			return nil
		}
		return err
	}
	upgrade.NotifyReady(log, chain.Generation)
	chain.ReportServing()
	debug.FreeOSMemory() // the garbage of the start, which an idle process would keep for minutes
	err = a.serve(ctx, signals, o.StopWithStdin)
	if s := a.upgrader.Successor(); s != nil {
		s.AwaitServing(signals, a.handleLateSignal)
	} else {
		upgrade.RemovePID(upgrade.PIDFile(doc))
	}
	return err
}

// readyPoll is how often logReady checks a node that has started.
const readyPoll = 50 * time.Millisecond

// logReady logs when the node is ready for the first time and, if it is not ready at once, why.
func (a *app) logReady(ctx context.Context) error {
	doc := a.reloader.InForce()
	about := []any{telemetry.KeyNode, doc.Node.Name, telemetry.KeyVersion, a.version, telemetry.KeyHash, doc.Hash(),
		telemetry.KeyGeneration, a.chain.Generation, "admin", a.adminSocket.Addr().String(), "config", doc.File()}
	explain := true
	for range wait.Poll(ctx, readyPoll) {
		ready, reasons := a.health.Ready()
		if ready {
			a.log.Info("ready", about...)
			return nil
		}
		if explain {
			a.log.Info("started; not ready yet", append(about, telemetry.KeyReason, joinReasons(reasons))...)
		}
		explain = false
	}
	return nil
}

// joinReasons returns in one line why a node is not ready.
func joinReasons(reasons []telemetry.Reason) string {
	parts := make([]string, len(reasons))
	for i, r := range reasons {
		parts[i] = r.Name + ": " + r.Reason
	}
	return strings.Join(parts, "; ")
}

// serve waits until the process is told to stop or has been replaced, and then drains.
func (a *app) serve(ctx context.Context, signals <-chan os.Signal, withStdin bool) error {
	var stdin <-chan struct{}
	if withStdin {
		stdin = endOf(os.Stdin)
	}
	watchdog := time.Tick(upgrade.WatchdogInterval(a.chain.HasPredecessor())) // nil without one
	for {
		select {
		case <-watchdog:
			a.health.Ready() // a process that cannot tell this any more hangs here, and is replaced
			upgrade.NotifyAlive(a.log)
		case <-ctx.Done():
			return a.stop(signals)
		case <-stdin:
			a.log.Info("stopping: standard input has ended")
			return a.stop(signals)
		case s := <-a.upgrader.Replaced():
			return a.drainReplaced(signals, s)
		case s := <-signals:
			if s == syscall.SIGHUP {
				a.upgrader.Request()
				continue
			}
			a.log.Info("stopping: requests in flight may finish", telemetry.KeySignal, s.String())
			return a.stop(signals)
		}
	}
}

// endOf returns a channel that is closed when f has ended.
func endOf(f *os.File) <-chan struct{} {
	end := make(chan struct{})
	go func() { // runs until the process ends
		defer close(end)
		_, _ = io.Copy(io.Discard, f) // an error counts as the end, too
	}()
	return end
}

// markStopping makes /readyz tell load balancers to take the node out.
func (a *app) markStopping() { a.health.Set("draining", errors.New("this node is stopping")) }

// stop stops the gateway. If a successor has just taken over, it is stopped, too.
func (a *app) stop(signals <-chan os.Signal) error {
	if s := a.upgrader.Stop(); s != nil { // an upgrade succeeded at the same moment
		s.ForwardTERM()
		s.Hurry()
		return a.drainReplaced(signals, s)
	}
	upgrade.NotifyStopping(a.log)
	a.markStopping()
	a.chain.ReportStopping()
	a.chain.Stop() // ends a successor that is starting
	delay := a.reloader.InForce().Node.DrainDelay.Std()
	if delay > 0 {
		a.log.Info("not ready any more; connections are still accepted", "for", delay.String())
	}
	return a.shutDown(signals, 1, delay)
}

// drainReplaced drains this process after a successor has taken over. It stays ready as long as the node does: a load
// balancer whose health check comes on an old connection must not take the node out.
func (a *app) drainReplaced(signals <-chan os.Signal, s *upgrade.Successor) error {
	a.log.Info("replaced: requests under way may finish", "successor", s.PID,
		telemetry.KeyGeneration, a.chain.Generation+1, telemetry.KeyVersion, s.Version,
		"decisions_paused", s.PausedFor.String())
	a.idleGrace = upgradeIdleGrace
	a.policies.Store.Retire()
	if a.meter != nil {
		a.meter.Retire()
	}
	ctx, cancel := context.WithCancel(context.Background())
	reports := task.Start(func(context.Context) error { s.ReportStreams(ctx); return nil })
	crash := task.Start(func(context.Context) error { return a.endIfCrashed(ctx, s) })
	sharing := task.Start(func(context.Context) error {
		a.memoryLimit.shareWith(ctx, s.PID, func(error) {}) // it is too late to give the upgrade up
		return nil
	})
	// The admin address belongs to the successor now.
	go a.adminServer.Shutdown(ctx) // stopAdmin does it again and says so
	err := a.shutDown(signals, 2, 0)
	cancel()
	<-reports.Done()
	<-sharing.Done()
	return errors.Join(<-crash.Done(), err)
}

// crashGrace is how long requests in flight may still take when the successor has crashed.
const crashGrace = 3 * time.Second

// endIfCrashed shortens the drain if the successor crashes before ctx ends, and returns an error then. Nothing accepts
// connections any more, and a service manager restarts the gateway only when this process has ended, too.
func (a *app) endIfCrashed(ctx context.Context, s *upgrade.Successor) error {
	if !s.AwaitCrash(ctx, upgrade.PIDFile(a.startConfig)) {
		return nil
	}
	a.log.Error("the new process has crashed; this one ends early, so that the gateway can be restarted",
		"successor", s.PID, "within", crashGrace.String())
	a.markStopping()
	upgrade.NotifySuccessorCrashed(a.log)
	a.gateway.CloseTenantQueues()
	a.gateway.Streams().EndAll()
	if wait.Sleep(ctx, crashGrace) == nil {
		a.cutDrain()
	}
	return fmt.Errorf("process %d, which had taken over, has crashed", s.PID)
}

// shutDown stops the components in reverse order after a delay. It returns early after interruptsLeft
// interrupts.
func (a *app) shutDown(signals <-chan os.Signal, interruptsLeft int, delay time.Duration) error {
	done := make(chan error, 1)
	time.AfterFunc(delay, func() { done <- stopAll(a.components, a.log) })
	for {
		select {
		case err := <-done:
			return err
		case s := <-signals:
			if s == syscall.SIGINT {
				interruptsLeft--
				if interruptsLeft == 0 {
					return fmt.Errorf("stopped at once by a second interrupt; requests in flight were cut off")
				}
			}
			a.handleLateSignal(s)
		}
	}
}

// handleLateSignal handles signals to a process that is already ending.
func (a *app) handleLateSignal(s os.Signal) {
	if s == syscall.SIGHUP {
		a.upgrader.Request()
		return
	}
	successor := a.upgrader.Successor()
	if successor == nil {
		return
	}
	successor.Hurry()
	if s == syscall.SIGTERM {
		successor.ForwardTERM()
	}
}

// logLevel returns the level for a value of logs.level.
func logLevel(word string) slog.Level {
	var l slog.Level
	_ = l.UnmarshalText([]byte(word)) // conf accepts no other value, and the zero level is info
	return l
}
