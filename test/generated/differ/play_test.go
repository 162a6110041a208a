package differ

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// limit is how long anything may take that must happen.
const limit = time.Minute

// patience is how long a run waits for a late step, and for the end of a message.
type patience struct{ step, end time.Duration }

// head is the beginning of a message, in either version of HTTP.
type head struct {
	method, target, host string
	status               int
	reason               string
	fields               []field
	framing              framing
}

// sender writes one message. Nothing needs to leave before flush. Errors are ignored: the other side reports what is
// missing.
type sender interface {
	head(h head, last bool)
	part(p []byte, last bool)
	end(trailer []field)
	reset()
	flush()
}

// received is what one side got of the other's message.
type received struct {
	head
	begun   bool
	interim []string
	length  int
	sum     uint32
	trailer []field
	ending  string // "", complete or broken
	gone    bool   // the other side has closed the connection or reset the stream
}

const complete, broken = "complete", "broken"

// run is one exchange on one way.
type run struct {
	x        *exchange
	steps    []step
	patience patience

	mu      sync.Mutex // guards the following
	changed chan struct{}
	from    [2]received // by the side that sent it
	held    string      // the first step that did not arrive in time
	next    string      // what became of the next request
	over    bool
}

// note changes what was received from a side.
func (r *run) note(from side, change func(*received)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.over {
		change(&r.from[from])
		close(r.changed)
		r.changed = make(chan struct{})
	}
}

func (r *run) gotHead(from side, h head) {
	r.note(from, func(m *received) {
		if h.status >= 100 && h.status < 200 && h.status != 101 {
			m.interim = append(m.interim, fmt.Sprint(h.status, valuesOf(h.fields, "Link")))
		} else {
			m.head, m.begun = h, true
		}
	})
}

func (r *run) gotPart(from side, p []byte) {
	r.note(from, func(m *received) { m.length, m.sum = m.length+len(p), crc32.Update(m.sum, crc32.IEEETable, p) })
}

func (r *run) gotEnd(from side, trailer []field) {
	r.note(from, func(m *received) { m.trailer, m.ending = trailer, complete })
}

func (r *run) gotGone(from side) {
	r.note(from, func(m *received) {
		if m.gone = true; m.ending == "" {
			m.ending = broken
		}
	})
}

// await waits until done, which may read the run, returns true.
func (r *run) await(most time.Duration, done func() bool) bool {
	timeout := time.NewTimer(most)
	defer timeout.Stop()
	for {
		r.mu.Lock()
		ok, over, changed := done(), r.over, r.changed
		r.mu.Unlock()
		if ok || over {
			return ok
		}
		select {
		case <-changed:
		case <-timeout.C:
			return false
		}
	}
}

// arrived reports whether the other side has got a step. r.mu is held.
func (r *run) arrived(s step) bool {
	m := &r.from[s.by]
	switch s.action {
	case sendHead:
		return m.begun
	case sendInterim:
		return m.begun || slices.ContainsFunc(m.interim, func(got string) bool { return strings.HasPrefix(got, strconv.Itoa(s.n)) })
	case sendPart:
		return m.length >= s.offset+s.n
	case sendEnd:
		return m.ending != ""
	}
	return m.gone
}

// awaitSteps waits until the first n steps have arrived. Once something was held back, nothing waits any more.
func (r *run) awaitSteps(n int) {
	missing := func() int { return slices.IndexFunc(r.steps[:n], func(s step) bool { return !r.arrived(s) }) }
	if !r.await(r.patience.step, func() bool { return r.held != "" || missing() < 0 }) {
		r.note(client, func(*received) {
			if i := missing(); i >= 0 && r.held == "" {
				r.held = r.steps[i].String()
			}
		})
	}
}

// perform does the steps of one side.
func (r *run) perform(by side, to sender, id string) {
	defer to.flush()
	m := r.x.message(by)
	for i := 0; i < len(r.steps); i++ {
		s := r.steps[i]
		if s.by != by {
			continue
		}
		if s.pace != together && s.pace != attached {
			to.flush()
		}
		if by == service && s.pace != late && slices.ContainsFunc(r.steps[:i], func(s step) bool { return s.by == client && s.action == sendEnd }) &&
			!r.await(r.patience.end, func() bool { return r.from[client].ending != "" }) {
			return
		}
		if s.pace == late {
			r.awaitSteps(i)
		}
		last := i+1 < len(r.steps) && r.steps[i+1] == step{by: by, action: sendEnd, pace: attached} && m.trailer == nil
		switch s.action {
		case sendHead:
			last = !r.x.hasBody(by) || last && m.framing == sized
			to.head(r.x.head(by, id), last)
			last = last && r.x.hasBody(by)
		case sendInterim:
			to.head(head{status: s.n, reason: "Interim", fields: []field{{"Link", "</a.css>; rel=preload"}}[:s.n/103]}, false)
		case sendPart:
			to.part(r.x.content(s), last)
		case sendEnd:
			to.end(m.trailer)
		case sendReset:
			to.reset()
		}
		if last {
			i++
		}
	}
}

// runField tells the service which run a request belongs to.
const runField = "X-Run"

// head returns the head that a side sends.
func (e *exchange) head(by side, id string) head {
	m := e.message(by)
	h := head{status: e.status, reason: e.reason, fields: slices.Clone(m.fields), framing: m.framing}
	if by == client {
		h = head{method: e.method, target: e.target, host: hostOf(e.service), fields: append(h.fields, field{runField, id}), framing: m.framing}
	}
	if m.framing == sized {
		h.fields = append(h.fields, field{"Content-Length", strconv.Itoa(m.length())})
	}
	return h
}

// hostOf returns the host by which the proxies know the service of a version of HTTP.
func hostOf(version int) string { return fmt.Sprintf("http%d.example", version) }

// stage is the service, and the runs that it takes part in.
type stage struct {
	address string
	ids     atomic.Int64
	runs    sync.Map // by id, until the service has begun its part
	workers sync.WaitGroup
}

// newStage starts a service for both versions of HTTP.
func newStage(t *testing.T) *stage {
	s := &stage{address: testkit.FreeAddr(t)}
	l, err := net.Listen("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close(); s.workers.Wait() }) // the proxies have ended, and their connections with them
	s.workers.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			s.workers.Go(func() {
				defer c.Close()
				in := bufio.NewReader(c)
				if begin, _ := in.Peek(4); string(begin) == "PRI " {
					serveHTTP2(c, in, s)
				} else {
					serveHTTP1(c, in, s)
				}
			})
		}
	})
	return s
}

// begin lets the service do its part of the run that a request belongs to. It returns nil for a request that was
// repeated.
func (s *stage) begin(h head, to sender) *run {
	found, ok := s.runs.LoadAndDelete(strings.Join(valuesOf(h.fields, runField), ""))
	if !ok {
		return nil
	}
	r := found.(*run)
	r.gotHead(client, h)
	s.workers.Go(func() { r.perform(service, to, "") })
	return r
}

// connection is that of a client.
type connection interface {
	// begin has the next answer noted in r, and returns where to write the request.
	begin(r *run) sender
}

// play plays an exchange with the server at an address.
func (s *stage) play(x *exchange, address string, patience patience) (*run, error) {
	sock, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	defer sock.Close()
	var c connection = &http1Client{sock, bufio.NewReader(sock), &s.workers}
	if x.client == 2 {
		c = dialHTTP2(sock, &s.workers)
	}
	r := s.playOn(c, x, patience)
	switch answer := r.from[service]; {
	case !x.again:
	case answer.framing == untilClose || strings.EqualFold(strings.Join(valuesOf(answer.fields, "Connection"), ""), "close"):
		r.next = "the answer ends the connection"
	case x.client != 2 && answer.ending == "": // its reader still has the connection
		r.next = "the answer has not ended"
	default:
		next := &exchange{
			client: x.client, service: x.service, method: "GET", target: "/next", status: 204, shape: inTurn,
			request: message{framing: noBody}, answer: message{framing: noBody},
		}
		r.next = fmt.Sprint("status ", s.playOn(c, next, patience).from[service].status)
	}
	return r, nil
}

func (s *stage) playOn(c connection, x *exchange, patience patience) *run {
	r := &run{x: x, steps: x.steps(), patience: patience, changed: make(chan struct{})}
	id := strconv.FormatInt(s.ids.Add(1), 10)
	s.runs.Store(id, r)
	defer s.runs.Delete(id)
	r.perform(client, c.begin(r), id)
	if last := r.steps[len(r.steps)-1]; last.action == sendReset && last.by == client {
		r.awaitSteps(len(r.steps))
	} else {
		r.await(r.patience.end, func() bool { return r.from[service].ending != "" })
	}
	if x.shape == bothWays { // its answer may be complete first
		r.awaitSteps(len(r.steps))
	}
	r.note(client, func(*received) { r.over = true })
	return r
}
