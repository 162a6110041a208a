package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
)

// Upgrader replaces this process with one of the binary and the configuration on disk, on request. Requests
// that arrive while that is not possible wait, and are handled together.
type Upgrader struct {
	o             Options
	pid           int
	endsContainer bool // the container would end with this process
	wake          wait.Signal
	replaced      chan *Successor

	mu             sync.Mutex // guards the fields below
	history        History
	path           string // of the history file
	busy           bool   // an attempt is in progress
	current        Attempt
	writesHistory  bool // this process writes the history
	handedRequests int  // number of requests in the history that the successor received
	stopped        bool // this process ends without a successor
	next           *Successor
}

// Options connect an [Upgrader] with the components of the process.
type Options struct {
	Chain   *Chain
	DataDir string
	Started time.Time // when this process started
	Log     *slog.Logger

	Parts func() []Part // what is handed over
	// Pause keeps the configuration as it is until resume is called, which is never nil. replaced tells whether a
	// successor serves from now on. After an error there is no upgrade.
	Pause func() (resume func(replaced bool), err error)
	// CheckRoom returns an error if a successor that is ready has too little memory to serve beside this process.
	CheckRoom func(pid int) error

	Streams    func() map[string]int            // the open streams, by kind
	InFlight   func() map[string]map[string]int // the requests, by service and upstream
	EndStreams func()
	Stopping   func() // is called when the successor stops while this process drains
}

// New returns the upgrader of this process. There is one for each [Chain].
func New(o Options) *Upgrader {
	u := &Upgrader{
		o: o, pid: os.Getpid(), endsContainer: containerEnds(), path: historyFile(o.DataDir),
		wake: wait.NewSignal(), replaced: make(chan *Successor, 1),
	}
	o.Chain.requestUpgrade = u.Request
	return u
}

// Replaced returns a channel that receives the process that has replaced this one.
func (u *Upgrader) Replaced() <-chan *Successor { return u.replaced }

// Begin makes this process write the history. past is the history from the predecessor, or nil when there
// is none or the predecessor has ended too soon.
func (u *Upgrader) Begin(past *History) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.writesHistory = true
	early := u.history.Requested // requests that the predecessor has already passed on
	if past != nil {
		u.history = *past
	} else {
		var err error
		if u.history, err = readHistory(u.path); err != nil {
			u.o.Log.Warn("record of upgrades not read", telemetry.KeyFile, u.path, telemetry.KeyError, err)
		}
		if u.history.waiting() { // the requested upgrade is the one that has just happened
			u.history.add(Attempt{
				Covers: u.history.Requested, OK: true, From: u.o.Chain.predecessor.PID, To: u.pid,
				FromVersion: u.o.Chain.predecessor.Version, ToVersion: u.o.Chain.version,
				Generation: u.o.Chain.Generation, Began: u.o.Started,
			})
		}
	}
	u.history.Requested += early
	u.history.Queued = "" // set again below if necessary
	if u.history.waiting() {
		u.queuedLocked()
		u.wake.Send()
	}
	u.writeLocked()
}

func (u *Upgrader) writeLocked() {
	if !u.writesHistory {
		return
	}
	if err := u.history.write(u.path); err != nil {
		u.o.Log.Warn("record of upgrades not written", telemetry.KeyFile, u.path, telemetry.KeyError, err)
	}
}

// Request requests an upgrade, at once or as soon as possible.
func (u *Upgrader) Request() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.next != nil { // this process has been replaced
		u.passOnLocked()
		return
	}
	u.history.Requested++
	if u.stopped {
		u.refuseLocked()
		return
	}
	u.queuedLocked()
	u.writeLocked()
	u.wake.Send()
}

// passOnLocked passes a request to the successor.
func (u *Upgrader) passOnLocked() {
	if err := u.next.wire.send(msgAgain, nil); err != nil {
		u.o.Log.Error("upgrade refused: this process has been replaced", "successor", u.next.PID)
	}
}

// Stop refuses waiting and future requests, because this process ends. If there is a successor already,
// Stop returns it and does nothing else.
func (u *Upgrader) Stop() *Successor {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.next != nil {
		return u.next
	}
	u.stopped = true
	if u.history.waiting() && !u.busy { // an attempt in progress records its own result
		u.refuseLocked()
	}
	return nil
}

// reasonStopping is the reason for a refused upgrade when this process ends.
const reasonStopping = "this process is stopping"

func (u *Upgrader) refuseLocked() {
	a := Attempt{Covers: u.history.Requested, From: u.pid, FromVersion: u.o.Chain.version, Began: time.Now(),
		Reason: reasonStopping}
	u.history.Queued = ""
	u.history.add(a)
	u.writeLocked()
	u.o.Log.Warn("upgrade refused", telemetry.KeyReason, a.Reason)
}

// queuedLocked records and logs why a request has to wait, if it does.
func (u *Upgrader) queuedLocked() {
	switch {
	case u.busy:
		u.history.Queued = "an upgrade is in progress"
	case u.o.Chain.PredecessorDrains():
		u.history.Queued = fmt.Sprintf("process %d, which this one replaced, still drains", u.o.Chain.predecessor.PID)
	default:
		return
	}
	u.o.Log.Info("upgrade queued", telemetry.KeyReason, u.history.Queued)
}

// errContainer is returned for a process whose end would end its container.
var errContainer = errors.New("the container would end with this process: do a rolling restart instead " +
	"(kubectl rollout restart, docker restart)")

// Collect emits metrics of upgrades.
func (u *Upgrader) Collect(emit telemetry.Emit) {
	u.mu.Lock()
	succeeded, failed := u.history.Succeeded, u.history.Failed
	u.mu.Unlock()
	emit("sluice_upgrade_total", float64(succeeded), "success")
	emit("sluice_upgrade_total", float64(failed), "failure")
}

// Run upgrades on request until ctx ends or an upgrade succeeds.
func (u *Upgrader) Run(ctx context.Context) error {
	for wait.For(ctx, u.wake) == nil {
		u.o.Chain.hurryPredecessor()
		if err := u.o.Chain.upgrades.WaitForParent(ctx); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			u.o.Log.Debug("predecessor", telemetry.KeyError, err)
		}
		u.mu.Lock()
		waiting := u.history.waiting()
		u.mu.Unlock()
		if !waiting {
			continue
		}
		if s := u.attempt(); s != nil {
			u.replaced <- s
			return nil
		}
	}
	return ctx.Err()
}

// attempt makes one upgrade. It returns nil when this process continues.
func (u *Upgrader) attempt() *Successor {
	u.mu.Lock()
	u.busy, u.history.Queued = true, ""
	u.current = Attempt{Covers: u.history.Requested, From: u.pid, FromVersion: u.o.Chain.version, Began: time.Now()}
	u.writeLocked()
	u.mu.Unlock()
	u.o.Log.Info("upgrade begins", telemetry.KeyGeneration, u.o.Chain.Generation+1)
	notifyUpgrading(u.o.Log)

	var s *Successor
	err := errContainer
	if !u.endsContainer {
		var resume func(replaced bool)
		resume, err = u.o.Pause()
		if err == nil {
			s, err = u.startSuccessor()
		}
		resume(s != nil)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.busy = false
	if err == nil {
		u.succeededLocked(s)
		return s
	}
	u.writesHistory = true
	if u.stopped {
		u.refuseLocked()
		return nil
	}
	u.current.Reason, u.current.TookMS = err.Error(), time.Since(u.current.Began).Milliseconds()
	u.history.add(u.current)
	u.writeLocked()
	u.o.Log.Error("upgrade failed; this process goes on", telemetry.KeyError, err)
	notifyUpgradeFailed(u.o.Log, u.o.Chain.Generation, err)
	return nil
}

// succeededLocked passes signals and requests to s that arrived during the upgrade.
func (u *Upgrader) succeededLocked(s *Successor) {
	u.next = s
	if u.stopped { // too late to stop the upgrade
		s.ForwardTERM()
	}
	if u.history.Requested > u.handedRequests { // requested after the history was sent
		u.passOnLocked()
	}
}

// Successor returns the process that has replaced this one, or nil. When there is one, this process must
// not touch the pid file, whatever it contains. The successor may write it at any moment, even between a
// check and the removal.
func (u *Upgrader) Successor() *Successor {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.next
}

// handOverHistory returns the history for the successor, with the current attempt as successful. From then
// on the successor writes the history.
func (u *Upgrader) handOverHistory(next introduction) *History {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.writesHistory = false
	u.handedRequests = u.history.Requested
	l := u.history
	a := u.current
	a.OK = true
	a.To = next.PID
	a.ToVersion = next.Version
	a.Generation = u.o.Chain.Generation + 1
	a.TookMS = time.Since(a.Began).Milliseconds()
	l.add(a)
	return &l
}
