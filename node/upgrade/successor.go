package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
)

// pauseTimeout bounds how long decisions wait for a successor to read a piece of the state, or to take over after the
// last one. The whole pause grows with the state: a million keys take about a second, and more in a cluster.
const pauseTimeout = 5 * time.Second

// Successor is the predecessor's side of one attempt to hand over.
type Successor struct {
	introduction               // valid after ready; handOver writes it
	PausedFor    time.Duration // how long decisions waited for the successor to take over; valid after commit

	upgrader *Upgrader
	parts    []Part
	wire     *wire
	done     chan struct{} // closed when handOver has returned

	askMu     sync.Mutex  // allows one request at a time, and guards overdue
	overdue   chan reply  // receives the result of a request that has timed out; nil: there is none
	responses chan []byte // closed when the successor can send no more responses

	serving chan struct{} // closed when the successor serves, or the connection to it has ended
	late    atomic.Bool   // see killLate
	hurried wait.Signal   // see Hurry

	// handOver writes these, and others use them only after done.
	waitingFor string      // what the successor last waited for
	reason     error       // why the successor or handOver failed
	pauseTimer *time.Timer // kills a successor that does not take over; nil: it has not got the whole state
	pausedAt   time.Time   // when the pause began; zero: decisions were never paused
}

func newSuccessor(u *Upgrader, w *wire, parts []Part) *Successor {
	return &Successor{
		upgrader: u, parts: parts, wire: w, hurried: wait.NewSignal(),
		done: make(chan struct{}), responses: make(chan []byte, 1), serving: make(chan struct{}),
	}
}

// startSuccessor starts a successor and hands over to it. After an error this process continues as before.
func (u *Upgrader) startSuccessor() (*Successor, error) {
	conn, childEnd, err := SocketPair()
	if err != nil {
		return nil, err
	}
	err = u.o.Chain.upgrades.AddFile("handover", childEnd)
	childEnd.Close()
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("pass the handover socket on: %w", err)
	}
	s := newSuccessor(u, &wire{conn: conn}, u.o.Parts())
	go s.handOver()
	if err := u.o.Chain.upgrade(); err != nil {
		return nil, s.giveUp(err)
	}
	if err := s.commit(); err != nil {
		return nil, err
	}
	return s, nil
}

// failureWait is how long handOver may go on after the successor has ended.
const failureWait = 200 * time.Millisecond

// giveUp makes this process continue after its successor has ended or was killed.
func (s *Successor) giveUp(upgradeErr error) error {
	// The successor's end of the socket is open in this process, too, so neither a read nor a write ends by itself. A
	// deadline for reads could pass before a busy process has read why the successor failed; a shutdown leaves that.
	_ = s.wire.conn.SetWriteDeadline(time.Now().Add(failureWait))
	select {
	case <-s.done:
	case <-time.After(failureWait):
	}
	s.wire.closeRead()
	<-s.done
	defer s.wire.conn.Close()
	return errors.Join(s.failure(upgradeErr), s.abort())
}

// failure returns the most precise reason why the successor ended.
func (s *Successor) failure(otherwise error) error {
	paused := s.endPause()
	if paused {
		if kind, content, err := s.wire.receive(); err == nil && kind == msgFailed {
			s.reason = errors.New(string(content))
		}
	}
	switch {
	case s.reason != nil:
		return s.reason
	case !paused && s.waitingFor != "":
		return fmt.Errorf("%w; it waited for %s", otherwise, s.waitingFor)
	}
	return otherwise
}

// upgrade makes tableflip start a successor, and returns when the successor is ready.
func (c *Chain) upgrade() error {
	for {
		err := c.upgrades.Upgrade()
		// tableflip may notice shortly after us that our own predecessor has ended.
		if err == nil || err.Error() != "parent hasn't exited" || c.PredecessorDrains() {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

// handOver runs the predecessor's side until the successor has the whole state.
func (s *Successor) handOver() {
	defer close(s.done)
	s.reason = s.sendState()
}

func (s *Successor) sendState() error {
	o := &s.upgrader.o
	hi := hello{Protocol: handoverProtocol, Generation: o.Chain.Generation, PID: os.Getpid(), Version: o.Chain.version}
	hi.DataDir, _ = filepath.Abs(o.DataDir) // without it, the successor does not compare the directories
	if err := s.wire.sendJSON(msgHello, hi); err != nil {
		return nil // tableflip reports why it ended
	}
	for _, p := range s.parts {
		if p.Early { // it only saves work, and a broken connection fails the next message, too
			_ = p.export(func(b []byte) error { return s.wire.sendPart(p.Name, b) })
		}
	}
	if s.wire.send(msgReady, nil) != nil {
		return nil
	}
	kind, content, err := s.wire.receive()
	for ; err == nil && kind == msgWaits; kind, content, err = s.wire.receive() {
		s.waitingFor = string(content)
	}
	switch {
	case err != nil:
		return nil
	case kind == msgFailed:
		return errors.New(string(content))
	case kind != msgReady || json.Unmarshal(content, &s.introduction) != nil:
		return fmt.Errorf("unexpected message %q from the successor instead of ready", kind)
	}
	if err := cmp.Or(o.Chain.checkVersion(s.Version), o.CheckRoom(s.PID)); err != nil {
		s.kill()
		return err
	}
	s.pausedAt = time.Now()
	for _, p := range s.parts {
		if p.Early {
			continue
		}
		err := p.export(func(b []byte) error {
			defer time.AfterFunc(pauseTimeout, s.killLate).Stop()
			return s.wire.sendPart(p.Name, b)
		})
		if err != nil {
			s.kill()
			return fmt.Errorf("hand over %s: %w", p.Name, err)
		}
	}
	s.pauseTimer = time.AfterFunc(pauseTimeout, s.killLate)
	if err := s.wire.send(msgReady, nil); err != nil {
		return fmt.Errorf("hand over: %w", err)
	}
	return nil
}

// kill kills a successor that misbehaves after it was ready. tableflip then reports its end.
func (s *Successor) kill() {
	_ = syscall.Kill(s.PID, syscall.SIGKILL) // a child that nobody has waited for, so its pid is still valid
}

// killLate kills a successor that has kept decisions waiting for pauseTimeout.
func (s *Successor) killLate() {
	s.late.Store(true)
	s.kill()
}

// endPause stops the timer of the pause, and reports whether decisions were paused. It is called once, after done.
func (s *Successor) endPause() (paused bool) {
	fired := s.pauseTimer != nil && !s.pauseTimer.Stop()
	if fired || s.late.Load() {
		s.reason = fmt.Errorf("the new process did not take over within %v", pauseTimeout)
	}
	return !s.pausedAt.IsZero()
}

// commit makes the successor take over, which has reported that it is ready.
func (s *Successor) commit() error {
	<-s.done
	if !s.endPause() || s.reason != nil {
		// It reported to tableflip but not to us, or too late. Its state is out of date.
		_ = s.wire.send(msgAbort, nil)
		s.wire.conn.Close()
		return errors.Join(errors.New("the new process broke the handover protocol; restart to upgrade"),
			s.reason, s.abort())
	}
	if err := s.wire.sendJSON(msgGo, s.upgrader.handOverHistory(s.introduction)); err != nil {
		// It has ended, and has admitted nothing.
		return errors.Join(fmt.Errorf("the new process ended when it should take over: %w; "+
			"upgrades need a restart from now on", err), s.abort())
	}
	go s.listen() // until the wire is closed when this process ends
	for _, p := range s.parts {
		if p.HandedOver != nil {
			p.HandedOver(s.ask)
		}
		if p.Follow != nil {
			p.Follow(func(piece []byte) error { return s.wire.sendPart(p.Name, piece) })
		}
	}
	s.PausedFor = time.Since(s.pausedAt)
	return nil
}

// listen handles the successor's messages while this process drains.
func (s *Successor) listen() {
	serves := sync.OnceFunc(func() { close(s.serving) })
	defer serves()
	defer close(s.responses)
	defer s.Hurry() // without the successor, a service manager waits for this process
	for {
		kind, content, err := s.wire.receive()
		if err != nil {
			return
		}
		switch kind {
		case msgResponse:
			s.responses <- content
		case msgServes:
			serves()
		case msgEnd:
			s.upgrader.o.Log.Info("an operator ended the streams before node.drain_timeout")
			s.upgrader.o.EndStreams()
		case msgHurry:
			s.Hurry()
		case msgStops:
			s.Hurry()
			s.upgrader.o.Stopping()
			s.upgrader.o.Log.Info("the new process stops, so this one is not ready any more")
		}
	}
}

// AwaitServing waits until the successor serves, and then closes the connection to it. Until then, the supervisor of
// the gateway knows only this process: it would take its end for the end of the service, and sends its signals here.
func (s *Successor) AwaitServing(signals <-chan os.Signal, handle func(os.Signal)) {
	defer s.wire.conn.Close()
	timeout := time.After(stallTimeout)
	for {
		select {
		case <-s.serving:
			return
		case <-timeout:
			return
		case sig := <-signals:
			handle(sig)
		}
	}
}

// ForwardTERM stops the successor, too, unless it has reported that it serves. Whoever sent TERM before
// that could only know this process, but wanted to stop the gateway.
func (s *Successor) ForwardTERM() {
	select {
	case <-s.serving:
		return
	default:
	}
	if err := syscall.Kill(s.PID, syscall.SIGTERM); err != nil {
		s.upgrader.o.Log.Warn("the new process could not be told to stop", "successor", s.PID, telemetry.KeyError, err)
	}
}

// crashPoll is how often AwaitCrash looks for the successor.
const crashPoll = 100 * time.Millisecond

// AwaitCrash waits until the successor has ended or ctx ends, and reports whether the successor has crashed. Only a
// process that stops in order removes the pid file.
func (s *Successor) AwaitCrash(ctx context.Context, pidFile string) bool {
	for range wait.Poll(ctx, crashPoll) {
		if errors.Is(syscall.Kill(s.PID, 0), syscall.ESRCH) { // tableflip waits for it, so it leaves no zombie
			_, err := os.Stat(pidFile)
			return err == nil
		}
	}
	return false
}

// abort makes this process continue.
func (s *Successor) abort() error {
	var errs []error
	for _, p := range s.parts {
		if p.Resume != nil {
			errs = append(errs, p.Resume())
		}
	}
	return errors.Join(errs...)
}

// ReportStreams reports this process's remaining streams and requests to the successor until ctx ends.
func (s *Successor) ReportStreams(ctx context.Context) {
	// If the successor hangs, the socket fills up. That must not keep this process from ending.
	defer context.AfterFunc(ctx, func() { _ = s.wire.conn.SetWriteDeadline(time.Now().Add(stallTimeout)) })()
	for range wait.Poll(ctx, 500*time.Millisecond) {
		err := s.wire.sendJSON(msgStreams, s.upgrader.o.Streams())
		if err == nil {
			err = s.wire.sendJSON(msgInFlight, s.upgrader.o.InFlight())
		}
		if err != nil {
			s.upgrader.o.Log.Debug("the remaining streams cannot be reported to the successor", telemetry.KeyError, err)
			return
		}
	}
}
