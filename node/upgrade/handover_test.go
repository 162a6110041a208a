package upgrade

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// fakeSuccessor is the successor's end of a handover in a test.
type fakeSuccessor struct {
	*Successor
	t          *testing.T
	other      *wire
	handedOver bool
	resumed    int
}

func newFakeSuccessor(t *testing.T) *fakeSuccessor {
	t.Helper()
	w, other := newWires(t)
	h := &fakeSuccessor{t: t, other: other}
	h.Successor = newSuccessor(newTestUpgrader(t, 3), w, []Part{
		{Name: "early", Early: true, Export: func(send func([]byte) error) error { return send([]byte("keys")) }},
		{Name: "late", Export: func(send func([]byte) error) error { return errors.Join(send([]byte("a")), send([]byte("b"))) },
			Resume:     func() error { h.resumed++; return nil },
			HandedOver: func(func([]byte) ([]byte, error)) { h.handedOver = true }},
	})
	go h.handOver()
	return h
}

// newWires returns both ends of a handover socket.
func newWires(t *testing.T) (ours, other *wire) {
	t.Helper()
	conn, f, err := SocketPair()
	if err != nil {
		t.Fatal(err)
	}
	if other, err = newWire(f); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(); other.conn.Close() })
	return &wire{conn: conn}, other
}

// newTestUpgrader returns the upgrader of a process without components.
func newTestUpgrader(t *testing.T, generation int) *Upgrader {
	t.Helper()
	return New(Options{
		Chain: &Chain{Generation: generation}, DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler),
		Streams: func() map[string]int { return nil }, EndStreams: func() {},
		InFlight: func() map[string]map[string]int { return nil }, CheckRoom: func(int) error { return nil },
	})
}

// begin acts as the successor until it is ready.
func (s *fakeSuccessor) begin() {
	s.t.Helper()
	kind, content, err := s.other.receive()
	var hi hello
	if err != nil || kind != msgHello || json.Unmarshal(content, &hi) != nil || hi.Generation != 3 || hi.PID != os.Getpid() {
		s.t.Fatalf("%q %s %v", kind, content, err)
	}
	s.parts("early=keys ")
}

func (s *fakeSuccessor) parts(want string) {
	s.t.Helper()
	got := ""
	err := s.other.parts(func(name string, content []byte) error {
		got += name + "=" + string(content) + " "
		return nil
	})
	if err != nil || got != want {
		s.t.Fatalf("parts %q, %v, want %q", got, err, want)
	}
}

func TestSuccessorGetsAllStateBeforeItServes(t *testing.T) {
	h := newFakeSuccessor(t)
	h.begin()
	if err := h.other.sendJSON(msgReady, introduction{PID: 4711, Version: "new"}); err != nil {
		t.Fatal(err)
	}
	h.parts("late=a late=b ")
	if h.handedOver {
		t.Error("the state was handed over before the successor reported that it is ready")
	}
	if err := h.commit(); err != nil {
		t.Fatal(err)
	}
	kind, content, err := h.other.receive()
	var past History
	if err != nil || kind != msgGo || json.Unmarshal(content, &past) != nil {
		t.Fatalf("%q %s %v", kind, content, err)
	}
	if a := past.Attempts; len(a) != 1 || !a[0].OK || a[0].To != 4711 || a[0].ToVersion != "new" || a[0].Generation != 4 {
		t.Errorf("attempts %+v", a)
	}
	if !h.handedOver || h.resumed != 0 {
		t.Errorf("handed over %v, resumed %d times", h.handedOver, h.resumed)
	}
}

func TestPredecessorGoesOnWhenTheSuccessorFails(t *testing.T) {
	ready := func(h *fakeSuccessor) {
		if err := h.other.sendJSON(msgReady, introduction{PID: 1 << 30}); err != nil {
			h.t.Fatal(err)
		}
		h.parts("late=a late=b ")
	}
	for _, c := range []struct {
		name   string
		play   func(*fakeSuccessor)
		reason string
	}{
		{"says why at the start", func(h *fakeSuccessor) { _ = h.other.send(msgFailed, []byte("no certificate")) }, "no certificate"},
		{"says why at the end", func(h *fakeSuccessor) { ready(h); _ = h.other.send(msgFailed, []byte("state unreadable")) }, "state unreadable"},
		{"waits for ever", func(h *fakeSuccessor) {
			_ = h.other.send(msgWaits, []byte("[keys: none]"))
			_ = h.other.send(msgWaits, []byte("[limits: no authority]"))
			h.other.conn.Close()
		}, "child died; it waited for [limits: no authority]"},
		{"says nothing", func(h *fakeSuccessor) { h.other.conn.Close() }, "child died"},
		{"dies with the state", func(h *fakeSuccessor) { ready(h); h.other.conn.Close() }, "child died"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newFakeSuccessor(t)
			h.begin()
			c.play(h)
			<-h.done
			_ = h.wire.conn.SetReadDeadline(time.Now().Add(time.Minute))
			if err := h.failure(errors.New("child died")); err == nil || err.Error() != c.reason {
				t.Errorf("reason %v, want %s", err, c.reason)
			}
			if err := h.abort(); err != nil || h.resumed != 1 || h.handedOver {
				t.Errorf("%v, resumed %d times, handed over %v", err, h.resumed, h.handedOver)
			}
		})
	}
}

// TestPredecessorGoesOnWhenTheSuccessorReadsNoMore leaves the successor's end of the socket open, because the
// predecessor has a copy of it.
func TestPredecessorGoesOnWhenTheSuccessorReadsNoMore(t *testing.T) {
	w, other := newWires(t)
	resumed := 0
	s := newSuccessor(newTestUpgrader(t, 3), w, []Part{{
		Name:   "larger than the socket's buffer",
		Export: func(send func([]byte) error) error { return send(make([]byte, 8<<20)) },
		Resume: func() error { resumed++; return nil },
	}})
	go s.handOver()
	if kind, _, err := other.receive(); err != nil || kind != msgHello {
		t.Fatalf("%q, %v", kind, err)
	}
	if err := other.parts(nil); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(other.sendJSON(msgReady, introduction{PID: 1 << 30}), other.send(msgFailed, []byte("state unreadable"))); err != nil {
		t.Fatal(err)
	}
	if _, err := other.conn.Read(make([]byte, 1)); err != nil { // decisions are paused
		t.Fatal(err)
	}
	if err := s.giveUp(errors.New("child died")); err == nil || err.Error() != "state unreadable" || resumed != 1 {
		t.Errorf("%v, resumed %d times", err, resumed)
	}
}

func TestSuccessorThatTakesOverTooLateIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		h := &fakeSuccessor{t: t, other: &wire{conn: theirs}}
		h.Successor = newSuccessor(newTestUpgrader(t, 3), &wire{conn: ours}, nil)
		go h.handOver()
		go func() {
			_, _ = io.Copy(io.Discard, theirs) // until the predecessor closes its end
		}()
		if err := h.other.sendJSON(msgReady, introduction{PID: 1 << 30}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(pauseTimeout + time.Millisecond)
		if err := h.commit(); err == nil || !strings.Contains(err.Error(), "did not take over within 5s") {
			t.Errorf("got %v, want that it was too late", err)
		}
	})
}

// The time for a large state is not the successor's fault, but each piece must be read in time.
func TestThePauseMayGrowWithTheState(t *testing.T) {
	for _, reads := range []time.Duration{pauseTimeout - time.Second, pauseTimeout + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			defer theirs.Close()
			export := func(send func([]byte) error) error {
				time.Sleep(2 * pauseTimeout)
				return errors.Join(send([]byte("a")), send([]byte("b")), send([]byte("c")))
			}
			h := &fakeSuccessor{t: t, other: &wire{conn: theirs}}
			h.Successor = newSuccessor(newTestUpgrader(t, 3), &wire{conn: ours}, []Part{{Name: "large", Export: export}})
			go h.handOver()
			if _, _, err := h.other.receive(); err != nil || h.other.parts(nil) != nil {
				t.Fatal(err)
			}
			_, _ = theirs.Read(nil) // on a pipe, even the empty content of ready waits for a reader
			if err := h.other.sendJSON(msgReady, introduction{PID: 1 << 30}); err != nil {
				t.Fatal(err)
			}
			if err := h.other.parts(func(string, []byte) error { time.Sleep(reads); return nil }); err != nil {
				t.Fatal(err)
			}
			go func() { _, _ = io.Copy(io.Discard, theirs) }()
			if err := h.commit(); (err == nil) != (reads < pauseTimeout) {
				t.Errorf("with %v for each piece: %v", reads, err)
			}
		})
	}
}

func TestSuccessorThatIsReadyTooEarlyIsRefused(t *testing.T) {
	h := newFakeSuccessor(t)
	h.begin()
	h.other.conn.Close() // it reported to tableflip that it is ready, without our state
	if err := h.commit(); err == nil || h.handedOver || h.resumed != 1 {
		t.Errorf("%v, handed over %v, resumed %d times", err, h.handedOver, h.resumed)
	}
}

func TestAnotherProtocolIsRefused(t *testing.T) {
	w, other := newWires(t)
	l := &Chain{wire: other, Generation: 1, early: map[string][]byte{}}
	if err := w.sendJSON(msgHello, hello{Protocol: handoverProtocol + 1, Version: "v9"}); err != nil {
		t.Fatal(err)
	}
	if err := l.Fail(l.readHello()); err == nil || !strings.Contains(err.Error(), "restart instead") {
		t.Errorf("err = %v", err)
	}
	if kind, content, err := w.receive(); err != nil || kind != msgFailed || !strings.Contains(string(content), "v9") {
		t.Errorf("the predecessor received %q %s %v", kind, content, err)
	}
}

func TestTheSuccessorRespondsWhileThePredecessorDrains(t *testing.T) {
	w, other := newWires(t)
	log := slog.New(slog.DiscardHandler)
	former := newSuccessor(newTestUpgrader(t, 3), w, nil)
	go former.listen()
	l := &Chain{wire: other, tookOver: make(chan struct{}), predecessor: hello{Generation: 3, PID: 4711}}
	var asked atomic.Int32
	l.requestUpgrade = func() { asked.Add(1) }
	ended := make(chan error)
	restored := make(chan string, 3)
	restore := func(piece []byte) error { restored <- string(piece); return nil }
	parts := []Part{{Name: "limits", Restore: restore}, {Name: "series", Restore: restore, Follow: func(func([]byte) error) {}}}
	go func() {
		ended <- l.ServePredecessor(t.Context(), func(q []byte) ([]byte, error) { return append(q, '!'), nil }, parts, log)
	}()
	close(l.tookOver)
	for _, q := range []string{"a", "b"} {
		if a, err := former.ask([]byte(q)); err != nil || string(a) != q+"!" {
			t.Fatalf("%q, %v", a, err)
		}
	}
	if err := w.sendJSON(msgStreams, map[string]int{"websocket": 2}); err != nil {
		t.Fatal(err)
	}
	if err := w.send(msgAgain, nil); err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"limits", "series", "of a newer version"} {
		if err := w.sendPart(part, []byte("the rest of "+part)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.send(msgPart, []byte{9}); err != nil { // malformed
		t.Fatal(err)
	}
	if _, err := former.ask(nil); err != nil { // the messages sent before have been handled
		t.Fatal(err)
	}
	if n := l.PredecessorStreams(); n["websocket"] != 2 || !l.PredecessorDrains() || asked.Load() != 1 {
		t.Errorf("streams %v, drains %v, asked %d times", n, l.PredecessorDrains(), asked.Load())
	}
	if n, piece := len(restored), <-restored; n != 1 || piece != "the rest of series" {
		t.Errorf("restored %d pieces after the handover, first %q", n, piece)
	}
	if d, there, err := l.EndStreams(3); err != nil || !there || d.PID != 4711 || d.Streams["websocket"] != 2 {
		t.Errorf("%+v, %v, %v", d, there, err)
	}
	if _, there, err := l.EndStreams(4); err != nil || there {
		t.Errorf("the generation that serves was told to end its streams: %v", err)
	}
	if _, err := former.ask(nil); err != nil { // the end of streams arrives between two responses
		t.Fatal(err)
	}
	w.conn.Close()
	if err := <-ended; err != nil || l.PredecessorDrains() || l.PredecessorStreams() != nil {
		t.Errorf("%v, drains %v", err, l.PredecessorDrains())
	}
	if _, there, err := l.EndStreams(3); err != nil || there {
		t.Errorf("a process that has ended was told to end its streams: %v", err)
	}
	if _, err := former.ask(nil); err == nil {
		t.Error("a successor that has ended responded")
	}
}

// TestProcessStaysUntilItsSuccessorServes: a service manager would take the end of the process for the end
// of the service.
func TestProcessStaysUntilItsSuccessorServes(t *testing.T) {
	for _, c := range []struct {
		name string
		says func(other *wire)
		wait time.Duration
	}{
		{"serves", func(other *wire) { (&Chain{wire: other}).ReportServing() }, time.Second},
		{"has ended", func(other *wire) { other.conn.Close() }, time.Second},
		{"never reports it", func(*wire) {}, 8 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, peerEnd := net.Pipe()
				defer peerEnd.Close()
				s := newSuccessor(nil, &wire{conn: ours}, nil)
				go s.listen()
				began := time.Now()
				go func() {
					time.Sleep(time.Second)
					c.says(&wire{conn: peerEnd})
				}()
				s.AwaitServing(nil, nil)
				if waited := time.Since(began); waited != c.wait {
					t.Errorf("it waited %v, want %v", waited, c.wait)
				}
				synctest.Wait()
			})
		})
	}
}

// TestTermIsPassedOnUntilTheSuccessorServes: until then, TERM is meant for the gateway and not only for the
// old process.
func TestTermIsPassedOnUntilTheSuccessorServes(t *testing.T) {
	next := exec.Command("sleep", "60")
	if err := next.Start(); err != nil {
		t.Fatal(err)
	}
	u := newTestUpgrader(t, 1)
	s := newSuccessor(u, nil, nil)
	s.PID = next.Process.Pid
	u.next = s
	if u.Stop() != s {
		t.Fatal("it stops as if there were no successor")
	}
	s.ForwardTERM()
	if err := next.Wait(); err == nil || err.Error() != "signal: terminated" {
		t.Errorf("the successor ended with %v", err)
	}
	s.PID = os.Getpid() // TERM would end the test
	close(s.serving)
	s.ForwardTERM()
}

// TestRequestBetweenTwoProcesses requests an upgrade when one process has sent its history and the other
// has not received it. The request must be in the new process's history.
func TestRequestBetweenTwoProcesses(t *testing.T) {
	former := newTestUpgrader(t, 1)
	former.Begin(nil)
	former.Request()
	former.busy, former.current = true, Attempt{Covers: 1} // as attempt does
	handed := former.handOverHistory(introduction{PID: 4711})
	former.Request()

	ours, peerEnd := newWires(t)
	former.succeededLocked(newSuccessor(former, ours, nil))
	if kind, _, err := peerEnd.receive(); err != nil || kind != msgAgain {
		t.Fatalf("the successor received %q, %v", kind, err)
	}

	successor := newTestUpgrader(t, 2)
	successor.path = former.path
	successor.Request() // the passed-on request arrives before the history
	handed.Queued = "from another time"
	successor.Begin(handed)
	l, err := readHistory(former.path)
	if err != nil {
		t.Fatal(err)
	}
	if a, done := l.attemptFor(1); !done || !a.OK || l.Requested != 2 || !l.waiting() || l.Queued != "" {
		t.Errorf("%+v", l)
	}
	select {
	case <-successor.wake:
	default:
		t.Error("the second request is lost")
	}
}

func TestTheProcessOfAContainerIsNotReplaced(t *testing.T) {
	u := newTestUpgrader(t, 1)
	u.endsContainer = true
	u.Begin(nil)
	u.Request()
	u.Request()
	if s := u.attempt(); s != nil {
		t.Fatal("it was replaced")
	}
	l, err := readHistory(u.path)
	if err != nil {
		t.Fatal(err)
	}
	got, done := l.attemptFor(2)
	if !done || got.OK || !strings.Contains(got.Reason, "rolling restart instead") || l.waiting() {
		t.Errorf("%+v", l)
	}
}

func TestTheHistoryHasTheLastAttempts(t *testing.T) {
	var l History
	for i := 1; i <= 3*maxAttempts; i++ {
		l.Requested = i
		if !l.waiting() {
			t.Fatalf("request %d does not wait", i)
		}
		l.add(Attempt{Covers: i, OK: true})
	}
	if len(l.Attempts) != maxAttempts || l.waiting() {
		t.Errorf("%d attempts, waiting %v", len(l.Attempts), l.waiting())
	}
	path := filepath.Join(t.TempDir(), "upgrade.json")
	if err := l.write(path); err != nil {
		t.Fatal(err)
	}
	if back, err := readHistory(path); err != nil || back.Requested != l.Requested {
		t.Errorf("%+v, %v", back, err)
	}
}
