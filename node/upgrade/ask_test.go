package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stalledSuccessor returns a successor that reads nothing for so long, and then responds with handle. A pipe has no
// buffer, so it acts like a socket that is full.
func stalledSuccessor(t *testing.T, stall time.Duration, handle func([]byte) ([]byte, error)) *Successor {
	ours, theirs := net.Pipe()
	t.Cleanup(func() { theirs.Close() })
	s := newSuccessor(newTestUpgrader(t, 1), &wire{conn: ours}, nil)
	go s.listen()
	c := &Chain{wire: &wire{conn: theirs}, tookOver: make(chan struct{})}
	time.AfterFunc(stall, c.TookOver)
	go c.ServePredecessor(t.Context(), handle, nil, slog.New(slog.DiscardHandler))
	return s
}

func TestRequestsWaitEightSecondsForAStalledSuccessorAndSucceedAfterItsRecovery(t *testing.T) {
	for _, c := range []struct {
		reads, responds time.Duration // when the successor begins to
		served, handled int32         // of ten requests
	}{
		{7900 * time.Millisecond, 0, 10, 10},
		{0, 7900 * time.Millisecond, 10, 10},
		{20 * time.Second, 0, 0, 1},
		{0, 20 * time.Second, 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var served int32
			var handled atomic.Int32
			s := stalledSuccessor(t, c.reads, func(request []byte) ([]byte, error) {
				time.Sleep(c.responds - time.Since(began))
				handled.Add(1)
				return request, nil
			})
			for i := range 10 {
				response, err := s.ask(fmt.Append(nil, i))
				if err == nil && string(response) == fmt.Sprint(i) {
					served++
				}
			}
			if waited := time.Since(began); served != c.served || waited > 8*time.Second {
				t.Errorf("%+v: %d requests were served in %v", c, served, waited)
			}

			time.Sleep(time.Minute)
			if got := handled.Load(); got != c.handled {
				t.Errorf("%+v: the successor has handled %d requests", c, got)
			}
			if response, err := s.ask([]byte("later")); err != nil || string(response) != "later" {
				t.Errorf("%+v: after the stall, got %q, %v, want later", c, response, err)
			}
		})
	}
}

func TestARequestThatTheSuccessorCannotReadFailsAlone(t *testing.T) {
	w, other := newWires(t)
	s := newSuccessor(newTestUpgrader(t, 1), w, nil)
	go s.listen()
	c := &Chain{wire: other, tookOver: make(chan struct{})}
	c.TookOver()
	handle := func(request []byte) ([]byte, error) {
		if string(request) == "bad" {
			return nil, errors.New("unknown format")
		}
		return request, nil
	}
	go c.ServePredecessor(t.Context(), handle, nil, slog.New(slog.DiscardHandler))
	if response, _ := s.ask([]byte("bad")); len(response) > 0 {
		t.Errorf("got %q, want no content", response)
	}
	if response, err := s.ask([]byte("good")); err != nil || string(response) != "good" {
		t.Errorf("the next request got %q, %v, want good", response, err)
	}
}

func TestASuccessorThatHangsDoesNotKeepItsPredecessorAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stalledSuccessor(t, time.Hour, nil)
		drain, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		began := time.Now()
		s.ReportStreams(drain)
		if took := time.Since(began); took > 38*time.Second {
			t.Errorf("the reports have ended after %v, want at most 38s", took)
		}
	})
}
