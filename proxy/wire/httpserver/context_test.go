package httpserver

import (
	"context"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/proxy/wire/serving"
)

func TestContextEndsWithItsRequest(t *testing.T) {
	onBoth(t, func(t *testing.T, e testServer) {
		var derived, plain []context.Context
		stopped := make(chan bool, 10)
		after := make(chan struct{}, 10)
		r := e.run(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			ctx := r.Context()
			if ctx.Err() != nil {
				t.Errorf("begins with %v", ctx.Err())
			}
			if _, ok := ctx.Deadline(); ok {
				t.Error("has a deadline")
			}
			if _, ok := ctx.Value(http.LocalAddrContextKey).(net.Addr); !ok {
				t.Error("knows no local address")
			}
			if ctx.Value("other") != nil {
				t.Error("has another value")
			}
			child, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			grandchild, cancel2 := context.WithCancel(child)
			defer cancel2()
			value := context.WithValue(ctx, t, 1)
			stop := context.AfterFunc(ctx, func() { t.Error("a stopped AfterFunc is called") })
			stopped <- stop()
			derived = append(derived, child, grandchild)
			plain = append(plain, ctx, value)
			// This comes last: whoever receives from after sees all of the above.
			context.AfterFunc(ctx, func() { after <- struct{}{} })
		}), options{})
		exchangeRaw(t, r.addr, get+get, "GET", "GET")
		for range 3 { // two, and one that exchangeRaw adds
			if !<-stopped {
				t.Error("stop of a pending AfterFunc reports false")
			}
			<-after
		}
		for i, ctx := range append(derived, plain...) {
			select {
			case <-ctx.Done():
			case <-time.After(testkit.Timeout):
				t.Errorf("context %d does not end", i)
			}
			if ctx.Err() != context.Canceled || context.Cause(ctx) != context.Canceled {
				t.Errorf("context %d: %v, cause %v", i, ctx.Err(), context.Cause(ctx))
			}
		}
	})
}

func TestContextIsUsedAgainOnlyWhenNobodyCanHoldIt(t *testing.T) {
	for name, tt := range map[string]struct {
		use   func(*serving.Context)
		again bool
	}{
		"untouched":         {func(*serving.Context) {}, true},
		"Err":               {func(x *serving.Context) { _ = x.Err() }, true},
		"AfterFunc stopped": {func(x *serving.Context) { x.AfterFunc(func() {})() }, true},
		"AfterFunc pending": {func(x *serving.Context) { x.AfterFunc(func() {}) }, false},
		"Done":              {func(x *serving.Context) { x.Done() }, false},
		"derived":           {func(x *serving.Context) { _, cancel := context.WithCancel(x); cancel() }, false},
	} {
		x := new(serving.Context)
		x.Begin(new(serving.Conn))
		tt.use(x)
		if got := x.End(); got != tt.again {
			t.Errorf("%s: reused %v, want %v", name, got, tt.again)
		}
		if ended := x.Err() != nil; ended == tt.again {
			t.Errorf("%s: ended %v", name, ended)
		}
	}
}

func TestAfterFuncOfAnEndedContext(t *testing.T) {
	x := new(serving.Context)
	x.Begin(new(serving.Conn))
	x.Cancel()
	x.Cancel()
	called := make(chan struct{})
	if stop := context.AfterFunc(x, func() { close(called) }); stop() {
		t.Error("stop reports true")
	}
	<-called
	select {
	case <-x.Done():
	default:
		t.Error("Done is open")
	}
}

// A request is not cancelled on behalf of the previous one on its connection.
func TestCancelIfMeansOneRequest(t *testing.T) {
	c, x := new(conn), new(serving.Context)
	c.enter(stateServing)
	word := c.stateWord.Load()
	x.Begin(&c.Conn)
	x.End()
	c.enter(stateIdle)
	c.enter(stateServing)
	x.Begin(&c.Conn)
	c.cancelIf(x, word)
	if x.Err() != nil {
		t.Error("the next request is cancelled")
	}
	new(conn).cancelIf(x, 0)
	if x.Err() != nil {
		t.Error("another connection's request is cancelled")
	}
	c.cancelIf(x, c.stateWord.Load())
	if x.Err() == nil {
		t.Error("the request is not cancelled")
	}
}

// A handler that keeps a request finds it overwritten, and the body closed.
func TestWhatIsKeptIsOverwritten(t *testing.T) {
	var kept *http.Request
	var body io.ReadCloser
	var method atomic.Value
	done := make(chan struct{})
	s := &Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/after" {
			return
		}
		kept, body = r, r.Body
		method.Store(r.Method) // strings may be kept
	})}
	r := start(t, s)
	go func() {
		defer close(done)
		o := exchangeRaw(t, r.addr, "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 5\r\n\r\nhello", "POST")
		if o.KeptOpen {
			t.Errorf("got %+v", o)
		}
	}()
	<-done
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if kept.Method == "POST" || kept.Host == "a" || kept.Header != nil {
		t.Errorf("kept request: %+v", kept)
	}
	if method.Load() != "POST" {
		t.Errorf("kept string: %v", method.Load())
	}
	if _, err := body.Read(make([]byte, 1)); err != http.ErrBodyReadAfterClose {
		t.Errorf("kept body: %v", err)
	}
	if err := body.Close(); err != nil {
		t.Errorf("kept body: %v", err)
	}
}

// A goroutine that still reads the body when the handler returns is interrupted.
func TestReadingBeyondTheHandlerEnds(t *testing.T) {
	reading := make(chan struct{})
	result := make(chan error, 1)
	s := &Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := r.Body
		go func() {
			_, _ = io.ReadFull(body, make([]byte, 1))
			close(reading)
			_, err := io.Copy(io.Discard, body)
			result <- err
		}()
		<-reading
		for mu := &body.(*requestBody).mu; mu.TryLock(); runtime.Gosched() { // until the goroutine is in Read again
			mu.Unlock()
		}
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	})}
	o := exchangeRaw(t, start(t, s).addr, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nx", "POST")
	if len(o.Responses) != 1 || o.Responses[0].Status != "413 Request Entity Too Large" || o.KeptOpen {
		t.Errorf("got %+v", o)
	}
	if err := <-result; err == nil {
		t.Error("the body ended without an error")
	}
}
