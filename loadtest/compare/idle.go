package main

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sync/errgroup"

	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/proc"
)

// The memory that sluice should not exceed for an idle connection, and for an event stream or a WebSocket.
const idleGoalKiB, streamGoalKiB = 8, 16

// settleTime is how long a contestant rests before its memory is read.
const settleTime = 2 * time.Second

// idleSettleTime is the settleTime of n idle connections. sluice gives back the stack of a connection after 10 s, for at
// most 1,280 connections a second.
func idleSettleTime(n int) time.Duration {
	return max(15*time.Second, 11*time.Second+time.Duration(n)*time.Second/1280)
}

// idle measures the memory of idle connections: keep-alive connections between requests, and WebSockets and event
// streams between messages.
func idle(ctx context.Context, args []string) error {
	f := flag.NewFlagSet("idle", flag.ContinueOnError)
	conns := f.Int("connections", 10_000, "idle keep-alive `connections`")
	sockets := f.Int("websockets", 1_000, "`WebSockets`, and as many event streams; 0 measures only idle connections")
	only := f.String("only", "sluice-plain,sluice-full", "`names` of the rows to measure, separated by commas")
	doc := f.String("doc", "", "put the table between the idle marks of this Markdown `file`")
	var machine machineOptions
	machine.flags(f)
	f.StringVar(&machine.before, "before", "", "another gateway `binary`, which gets a copy of each row of sluice")
	if err := f.Parse(args); err != nil {
		return err
	}
	chosen, unknown := choose(contestants, *only)
	if len(unknown) > 0 {
		return fmt.Errorf("idle: no such rows: %s", strings.Join(unknown, ", "))
	}
	for _, c := range chosen {
		if c.over != load.Plain && c.over != load.TLS {
			return fmt.Errorf("idle: the row %s does not keep connections of HTTP/1.1 alive", c.name)
		}
	}
	if *conns < 1 || *sockets < 0 {
		return errors.New("idle: want at least one connection, and no negative number of WebSockets")
	}
	if machine.before != "" {
		chosen, _ = withBefore(chosen)
	}
	r, err := newRig(ctx, chosen, machine)
	if err != nil {
		return err
	}
	defer r.close()
	echo := httptest.NewUnstartedServer(http.HandlerFunc(serveStreams))
	echo.Start()
	defer echo.Close()
	responder := r.upstream

	var table strings.Builder
	out := io.MultiWriter(os.Stdout, &table)
	fmt.Fprintf(out, "| KiB for each | of %d idle connections | of %d event streams | of %[2]d WebSockets "+
		"| round trip p50 | p99 |\n| --- | --- | --- | --- | --- | --- |\n", *conns, *sockets)
	for _, c := range chosen {
		if c.program == "" {
			continue
		}
		r.upstream = responder
		kept, err := r.measureIdle(ctx, c, *conns)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		label := c.label
		if c.over == load.TLS {
			label += " (TLS)"
		}
		fmt.Fprintf(out, "| %s | %.1f |", label, kept)
		if c.noTunnels || c.over == load.TLS || *sockets == 0 {
			fmt.Fprintln(out, " – | – | – | – |")
			continue
		}
		r.upstream = strings.TrimPrefix(echo.URL, "http://")
		events, err := r.measureEvents(ctx, c, *sockets)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		tunnels, err := r.measureSockets(ctx, c, *sockets)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		fmt.Fprintf(out, " %.1f | %.1f | %v | %v |\n", events, tunnels.each, tunnels.p50, tunnels.p99)
	}
	fmt.Printf("| goal of sluice | %d | %d | %[2]d | | |\n", idleGoalKiB, streamGoalKiB) // not for the manual
	return replaceInDocument(*doc, "idle", table.String())
}

// measureIdle returns the KiB of resident memory that one of n kept-alive
// connections costs after it has served a request.
func (r *rig) measureIdle(ctx context.Context, c contestant, n int) (float64, error) {
	run, err := r.start(ctx, c)
	if err != nil {
		return 0, err
	}
	defer run.process.Stop(5 * time.Second)
	open := make([]net.Conn, 0, n)
	defer func() {
		for _, conn := range open {
			conn.Close()
		}
	}()
	request := "GET " + smallPath + " HTTP/1.1\r\nHost: " + run.site.Address + "\r\nAuthorization: Bearer " + run.tokens[0] + "\r\n\r\n"
	buf := make([]byte, 8<<10)
	use := func(conn net.Conn) error {
		if _, err := io.WriteString(conn, request); err != nil {
			return err
		}
		for got := 0; got < smallSize; { // with the head, a response is longer than its body
			k, err := conn.Read(buf)
			if err != nil {
				return err
			}
			if got == 0 && !strings.HasPrefix(string(buf[:k]), "HTTP/1.1 200 ") {
				return fmt.Errorf("answered %q", tail(buf[:min(k, 100)], 100))
			}
			got += k
		}
		return nil
	}
	dial := func() error {
		conn, err := net.Dial("tcp", run.site.Address)
		if err != nil {
			return err
		}
		if c.over == load.TLS {
			conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // the certificate was made for this run
		}
		open = append(open, conn)
		return use(conn)
	}
	// The first hundred connections and their requests allocate what exists once: pools, upstream connections, and the
	// 4,096 request traces of sluice.
	const first, firstRequests = 100, 5_000
	for len(open) < min(first, n) {
		if err := dial(); err != nil {
			return 0, err
		}
	}
	for i := range firstRequests {
		if err := use(open[i%len(open)]); err != nil {
			return 0, err
		}
	}
	before, err := run.settled(ctx, idleSettleTime(first))
	if err != nil {
		return 0, err
	}
	for len(open) < n+first {
		if err := dial(); err != nil {
			return 0, fmt.Errorf("connection %d: %w", len(open), err)
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
	}
	after, err := run.settled(ctx, idleSettleTime(n))
	if err != nil {
		return 0, err
	}
	// The connections must still work: check the first and the last.
	if err := errors.Join(use(open[0]), use(open[len(open)-1])); err != nil {
		return 0, err
	}
	return float64(after-before) / float64(n) / 1024, nil
}

// settled returns the resident bytes of a contestant after a rest. Go returns memory only after garbage collections, so
// sluice is asked for four first. The other programs are measured as they are.
func (run *running) settled(ctx context.Context, rest time.Duration) (int64, error) {
	select {
	case <-time.After(rest):
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if run.program == "sluice" || run.program == beforeProgram {
		for range 4 { // pools release their content at the second collection, and each one halves a stack
			if _, err := run.adminGet(ctx, "/debug/pprof/heap?gc=1"); err != nil {
				return 0, err
			}
		}
	}
	u, err := proc.UsageOf(run.process.PID())
	return u.RSS, err
}

// measureEvents returns the KiB of resident memory that one of n event streams costs after its first event.
func (r *rig) measureEvents(ctx context.Context, c contestant, n int) (float64, error) {
	run, err := r.start(ctx, c)
	if err != nil {
		return 0, err
	}
	defer run.process.Stop(5 * time.Second)
	before, err := run.settled(ctx, settleTime)
	if err != nil {
		return 0, err
	}
	open, closeAll := context.WithCancel(ctx)
	defer closeAll()
	var group errgroup.Group
	group.SetLimit(64) // HAProxy holds back a first event for 200 ms
	for range n {
		group.Go(func() error { return run.openEvents(open) })
	}
	if err := group.Wait(); err != nil {
		return 0, fmt.Errorf("open event streams: %w", err)
	}
	after, err := run.settled(ctx, settleTime)
	return float64(after-before) / float64(n) / 1024, err
}

const (
	eventsPath = "/events"
	firstEvent = "data: {}\n\n"
)

// openEvents opens an event stream, and reads its first event. The stream ends with ctx.
func (run *running) openEvents(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+run.site.Address+eventsPath, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+run.tokens[0])
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the response is %s", resp.Status)
	}
	_, err = io.ReadFull(resp.Body, make([]byte, len(firstEvent)))
	return err
}

// serveStreams is the upstream of event streams and WebSockets.
func serveStreams(w http.ResponseWriter, req *http.Request) {
	if req.URL.Path != eventsPath {
		echoMessages(w, req)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	if _, err := io.WriteString(w, firstEvent); err == nil && http.NewResponseController(w).Flush() == nil {
		<-req.Context().Done()
	}
}

// tunnels has the cost of WebSockets through a proxy.
type tunnels struct {
	each     float64 // KiB
	p50, p99 time.Duration
}

// measureSockets opens n WebSockets to the echo upstream and sends ten messages on each.
func (r *rig) measureSockets(ctx context.Context, c contestant, n int) (t tunnels, err error) {
	run, err := r.start(ctx, c)
	if err != nil {
		return t, err
	}
	defer run.process.Stop(5 * time.Second)
	before, err := run.settled(ctx, settleTime)
	if err != nil {
		return t, err
	}
	sockets := make([]*websocket.Conn, n)
	defer func() {
		for _, s := range sockets {
			if s != nil {
				_ = s.CloseNow()
			}
		}
	}()
	header := http.Header{"Authorization": {"Bearer " + run.tokens[0]}}
	group, gctx := errgroup.WithContext(ctx)
	group.SetLimit(32)
	for i := range sockets {
		group.Go(func() (err error) {
			sockets[i], _, err = websocket.Dial(gctx, "ws://"+run.site.Address+"/echo", &websocket.DialOptions{HTTPHeader: header})
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return t, err
	}
	after, err := run.settled(ctx, settleTime)
	if err != nil {
		return t, err
	}
	t.each = float64(after-before) / float64(n) / 1024

	var mu sync.Mutex // guards times
	var times []time.Duration
	group, gctx = errgroup.WithContext(ctx)
	group.SetLimit(8)
	for i, s := range sockets {
		group.Go(func() error {
			for k := range 10 {
				message := fmt.Sprintf("message %d of socket %d", k, i)
				begin := time.Now()
				if err := s.Write(gctx, websocket.MessageText, []byte(message)); err != nil {
					return err
				}
				_, echoed, err := s.Read(gctx)
				took := time.Since(begin)
				if err != nil || string(echoed) != message {
					return fmt.Errorf("sent %q, got %q, %w", message, echoed, err)
				}
				mu.Lock()
				times = append(times, took)
				mu.Unlock()
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return t, err
	}
	slices.Sort(times)
	t.p50, t.p99 = times[len(times)/2].Round(time.Microsecond), times[len(times)*99/100].Round(time.Microsecond)
	return t, nil
}

// echoMessages returns each message of a WebSocket.
func echoMessages(w http.ResponseWriter, req *http.Request) {
	s, err := websocket.Accept(w, req, nil)
	if err != nil {
		return
	}
	defer s.CloseNow()
	for {
		kind, message, err := s.Read(req.Context())
		if err != nil || s.Write(req.Context(), kind, message) != nil {
			return
		}
	}
}
