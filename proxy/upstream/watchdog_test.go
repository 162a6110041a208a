package upstream

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit"
)

func TestTimeouts(t *testing.T) {
	const short = 60 * time.Millisecond
	silent := func(c net.Conn, r *bufio.Reader) { r.WriteTo(io.Discard) }
	stalls := func(c net.Conn, r *bufio.Reader) {
		readRequest(r)
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhello")
		r.WriteTo(io.Discard)
	}
	trickles := func(c net.Conn, r *bufio.Reader) {
		readRequest(r)
		for _, b := range []byte("HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", 1000)) {
			if _, err := c.Write([]byte{b}); err != nil {
				return
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	for name, c := range map[string]struct {
		server func(net.Conn, *bufio.Reader)
		change func(*Request)
		kind   Kind
	}{
		"header":               {silent, func(r *Request) { r.Timeouts.Header = short }, HeaderTimeout},
		"header that trickles": {trickles, func(r *Request) { r.Timeouts.Header = short; r.Timeouts.Idle = short }, HeaderTimeout},
		"deadline":             {silent, func(r *Request) { r.Deadline = time.Now().Add(short) }, Timeout},
		"idle in a body":       {stalls, func(r *Request) { r.Timeouts.Idle = short }, IdleTimeout},
		"context":              {silent, func(r *Request) {}, Canceled},
		"context in a body":    {stalls, func(r *Request) {}, Canceled},
		"client that sends no small body": {silent, func(r *Request) {
			b := newSlowBody()
			r.Method, r.Body, r.BodyLength, r.Interrupt, r.Timeouts.Idle = "POST", b, 10, b.interrupt, short
		}, ClientBody},
		"client that sends no large body": {silent, func(r *Request) {
			b := newSlowBody()
			r.Method, r.Body, r.BodyLength, r.Interrupt, r.Timeouts.Idle = "POST", b, -1, b.interrupt, short
		}, ClientBody},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begun := time.Now() // before any of the timeouts begins
				e := pipedRaw(t, c.server)
				out := get("/")
				c.change(out)
				gone := errors.New("the client went away")
				ctx, cancel := context.WithCancelCause(context.Background())
				defer cancel(nil)
				if c.kind == Canceled {
					time.AfterFunc(short, func() { cancel(gone) })
				}
				in := new(Response)
				err := e.Do(ctx, out, in)
				if err == nil {
					_, err = io.Copy(io.Discard, in)
					in.Close()
				}
				took := time.Since(begun)
				if kindOf(err) != c.kind {
					t.Errorf("got %v, want %v", err, c.kind)
				}
				if c.kind == Canceled && !errors.Is(err, gone) {
					t.Errorf("the cause is lost: %v", err)
				}
				if took < short {
					t.Errorf("it took %v", took)
				}
				awaitIdle(t, e)
				if e.pool.idle() != 0 {
					t.Error("the connection was kept")
				}
				time.Sleep(short) // a server that trickles notices the end at its next byte
			})
		})
	}
}

func TestTimeoutsDoNotOutliveTheirExchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := piped(t, noContent)
		out := get("/")
		out.Timeouts = Timeouts{Header: 2 * tick, Idle: 2 * tick}
		out.Deadline = time.Now().Add(2 * tick)
		fetch(t, e, out)
		time.Sleep(6 * tick) // idle for longer than any of the timeouts
		before := e.pool.open.Load()
		fetch(t, e, get("/"))
		if before != 1 || e.pool.open.Load() != 1 {
			t.Error("the idle connection was closed")
		}
	})
}

func TestCanceledContextClosesTheUpstreamConnection(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	e := endpointOf(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
		close(ended)
	}))
	if err := e.Do(ctx, get("/"), new(Response)); kindOf(err) != Canceled {
		t.Errorf("got %v", err)
	}
	select {
	case <-ended:
	case <-time.After(testkit.Timeout):
		t.Error("the upstream's connection was not closed")
	}
	if n := e.status(1).Failures; n != 0 {
		t.Errorf("%d failures counted against the upstream", n)
	}
}

func TestContextThatHasEndedSendsNothing(t *testing.T) {
	e := endpointOf(t, "http://127.0.0.1:1")
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := e.Do(ctx, get("/"), new(Response)); kindOf(err) != Canceled {
		t.Errorf("got %v", err)
	}
}

// The watchdog attributes waiting time to the side that is waited for. The test sets the clock.
func TestTheWatchdogBlamesTheSideThatIsWaitedFor(t *testing.T) {
	now := time.Now()
	out := func(body bool) *Request {
		r := &Request{Deadline: now.Add(4 * time.Second), Timeouts: Timeouts{Header: 4 * time.Second, Idle: 6 * time.Second}}
		if body {
			r.BodyLength = -1
		}
		return r
	}
	for name, c := range map[string]struct {
		state exchangeState
		setUp func(*watchdog)
		flows bool // data moves every second
		after time.Duration
		kind  Kind // 0: never aborted
	}{
		"a service that does not respond":          {awaiting, nil, false, 4 * time.Second, Timeout},
		"an upload in progress":                    {sending, nil, true, 0, 0},
		"an upload that the service does not read": {sending, nil, false, 4 * time.Second, HeaderTimeout},
		"an upload whose client pauses":            {sending, func(w *watchdog) { w.client.Store(true) }, false, 6 * time.Second, IdleTimeout},
		"no response after an upload":              {sending, (*watchdog).sent, false, 4 * time.Second, HeaderTimeout},
		"a download in progress":                   {awaiting, func(w *watchdog) { w.enter(receiving) }, true, 0, 0},
		"a download that stops":                    {awaiting, func(w *watchdog) { w.enter(receiving) }, false, 6 * time.Second, IdleTimeout},
		"a client that reads slowly":               {awaiting, func(w *watchdog) { w.enter(receiving); w.enter(delivering) }, false, 0, 0},
	} {
		w := watchdog{}
		var at time.Duration
		aborted := time.Duration(0)
		w.abort = func() { aborted = at }
		w.begin(context.Background(), out(c.state == sending), c.state)
		if c.setUp != nil {
			c.setUp(&w)
		}
		for ; at < time.Hour; at += time.Second {
			if c.flows {
				w.progress()
			}
			w.check(now.Add(at))
		}
		if kind, _ := w.end(); kind != c.kind || aborted != c.after {
			t.Errorf("%s: %v after %v, want %v after %v", name, kind, aborted, c.kind, c.after)
		}
	}
}

func TestAnAbortDoesNotHideThatTheClientStalled(t *testing.T) {
	var w watchdog
	w.abort = func() { w.client.Store(false) } // it interrupts the read of the client's body
	now := time.Now()
	for _, stalls := range []bool{true, false} {
		w.begin(t.Context(), &Request{Timeouts: Timeouts{Idle: time.Second}}, sending)
		if w.awaitsClient() {
			t.Error("a new exchange waits for the client of the last one")
		}
		w.client.Store(stalls)
		w.check(now)
		w.check(now.Add(time.Second))
		awaits := w.awaitsClient()
		if cause, _ := w.end(); cause != IdleTimeout || awaits != stalls {
			t.Errorf("the client stalls: %v; ended by %v, and waits for the client: %v", stalls, cause, awaits)
		}
	}
}

func TestTheWatchdogIsPassiveAndExact(t *testing.T) {
	aborted := 0
	w := watchdog{abort: func() { aborted++ }}
	now := time.Now()
	w.check(now) // no exchange yet
	out := &Request{Timeouts: Timeouts{Header: time.Second, Idle: 2 * time.Second}}
	w.begin(context.Background(), out, sending)
	w.client.Store(true)
	w.check(now)
	w.check(now.Add(1900 * time.Millisecond))
	w.progress()
	w.check(now.Add(2100 * time.Millisecond)) // data moved, so the time counts from here
	w.check(now.Add(4 * time.Second))
	if aborted != 0 {
		t.Fatal("aborted although something moved")
	}
	w.sent()
	w.check(now.Add(5 * time.Second))
	w.check(now.Add(5900 * time.Millisecond))
	if aborted != 0 {
		t.Fatal("aborted before the header timeout")
	}
	w.check(now.Add(6 * time.Second))
	w.check(now.Add(7 * time.Second))
	if kind, _ := w.end(); aborted != 1 || kind != HeaderTimeout {
		t.Errorf("aborted %d times for %v", aborted, kind)
	}
	w.check(now.Add(time.Hour))
	if aborted != 1 {
		t.Error("aborted after the end")
	}
}
