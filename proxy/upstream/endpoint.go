package upstream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"sluice/internal/resources"

	"github.com/cespare/xxhash/v2"

	"sluice/conf"
	"sluice/internal/wait"
	"sluice/proxy/wire/h1"
)

// Endpoint is one upstream of a service, with its connections, its health and its counters. It outlives the
// snapshots that use it.
type Endpoint struct {
	reg    *Registry
	id     identity
	url    string
	name   string // the URL's host when it is a DNS name, whose addresses are then looked up regularly
	secure bool
	host   string // of the URL, in the form of a Host field
	addr   string // host:port to dial, or the path of a socket
	isUnix bool   // addr is a path
	prefix string // path prefix, without a trailing slash
	seed   uint64 // hash of the URL, for rendezvous hashing: the same on every node

	// When the addresses of a name are known, each has an endpoint. The endpoint of the name then only keeps
	// the counters of removed addresses.
	addresses    atomic.Pointer[[]*Endpoint]
	unresolved   atomic.Pointer[absence] // nil unless the last lookup has left the name without an address
	wasFound     atomic.Bool             // a lookup of this process has found an address
	lookupNow    wait.Signal             // requests an early lookup
	named        *Endpoint               // for an address: the endpoint of its name; else nil
	address      netip.Addr              // for an address
	confirmation confirmation            // for an address

	pool      *pool
	isActive  atomic.Bool // in Registry.active; written under Registry.mu
	onDemand  bool        // active only while it is not quiet; guarded by Registry.mu
	watchdogs watchdogs   // exchanges without a conn: HTTP/2, and bodies being buffered
	h2        http2Client

	// alpn is the protocol that the upstream chose in TLS.
	alpn atomic.Uint32
	tls  *tlsConfigs // nil unless secure

	// load has two counts in one word, because they change together: all exchanges ever begun in the upper 40
	// bits, and those in flight in the lower 24.
	load      atomic.Uint64
	abandoned abandonedSet // in flight, too, but no longer in load
	failures  atomic.Uint64
	faults    atomic.Uint64 // bad responses that are no failures; see verdict
	unjudged  atomic.Uint64 // exchanges that say nothing about the endpoint
	streak    streak
	state     healthState
	history   history

	serverErrors atomic.Uint64 // responses with 5xx, whether or not they count against it
}

const (
	loadBits         = 24
	loadBegin uint64 = 1<<loadBits | 1
	loadEnd          = ^uint64(0) // -1
)

// identity decides whether an endpoint stays the same across reloads.
type identity struct {
	service, url, protocol string
	tls                    conf.UpstreamTLS
}

// The values of Endpoint.alpn.
const (
	alpnUnknown uint32 = iota
	alpnHTTP1
	alpnHTTP2
)

var schemePorts = map[string]string{"http": "80", "https": "443"}

var errIsHTTP2 = errors.New("the upstream speaks HTTP/2")

// newEndpoint returns an endpoint. It connects when it is first used.
func newEndpoint(r *Registry, id identity) (*Endpoint, error) {
	address := id.url
	socket, isUnix := conf.UnixSocket(address)
	if isUnix {
		address = "http://localhost"
	}
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	if schemePorts[u.Scheme] == "" || u.Hostname() == "" {
		return nil, errors.New("an upstream must be an http:// or https:// URL with a host")
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("the URL of an upstream must not have a user, query or fragment")
	}
	e := &Endpoint{reg: r, id: id, url: id.url, secure: u.Scheme == "https", host: u.Host}
	e.addr = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), schemePorts[u.Scheme]))
	e.prefix = strings.TrimRight(u.EscapedPath(), "/")
	if e.prefix != "" && !h1.ValidTarget(e.prefix) {
		return nil, errors.New("the path prefix of an upstream has a character that must be escaped")
	}
	if isUnix {
		e.addr, e.isUnix = socket, true
	} else if _, err := netip.ParseAddr(u.Hostname()); err != nil && r.opts.Resolve != nil {
		e.name, e.lookupNow = u.Hostname(), wait.NewSignal()
	}
	e.seed = xxhash.Sum64String(id.url)
	e.pool = newPool(&r.clock, r.opts.IdleTimeout)
	e.state.init()
	if e.secure {
		config := &tls.Config{ServerName: id.tls.ServerName, MinVersion: tls.VersionTLS12}
		if r.opts.TLS != nil {
			if config, err = r.opts.TLS(id.tls, u.Hostname()); err != nil {
				return nil, err
			}
		}
		e.tls = newTLSConfigs(config, u.Hostname())
	}
	return e, nil
}

// URL returns the URL from the configuration, for logs and labels.
func (e *Endpoint) URL() string { return e.url }

// inflight returns the number of exchanges in flight, with the abandoned calls.
func (e *Endpoint) inflight() int {
	return int(e.load.Load()&(1<<loadBits-1)) + int(e.abandoned.count.Load())
}

// hostOf returns the value of the request's Host field.
func (e *Endpoint) hostOf(out *Request) string { return cmp.Or(out.Host, e.host) }

// Do makes one try. It sends out, and returns when in has the head of the final response, or with an *[Error].
// It connects when no connection is idle, and waits when no further one is allowed. An idle connection that
// turns out to be closed is replaced without an error, if the upstream certainly did not see the request.
//
// A body of up to 32 KiB with a known length is read first, so that another Do with the same Request can send
// it again. So can a body that is a [Rewinder].
func (e *Endpoint) Do(ctx context.Context, out *Request, in *Response) error {
	in.open(e)
	in.client = out.Client
	in.account = out.Memory
	if f := in.do(ctx, out); f != nil {
		f.BodyRead = out.bodyRead && !out.canRewind()
		if f.MaybeStale && out.expectsRetry() && !f.BodyRead {
			e.noteNothing(in.number) // such requests risk old connections, which a healthy upstream closes
		} else {
			in.judgeFailure(f)
		}
		in.countDone()
		clear(in.Header)
		in.e, in.err = nil, f
		return f
	}
	return nil
}

func (in *Response) do(ctx context.Context, out *Request) *Error {
	if ctx.Err() != nil {
		return &Error{Kind: Canceled, Cause: context.Cause(ctx)}
	}
	if out.bodyRead && !out.rewind() {
		return &Error{Kind: ClientBody, Cause: errBodyGone}
	}
	out.logsIn = out.LogsIn()
	if in.e.speaksHTTP2() && !in.e.needsHTTP1(out) {
		return in.doHTTP2(ctx, out)
	}
	return in.doHTTP1(ctx, out)
}

var errBodyGone = errors.New("the body was read by an earlier try")

// speaksHTTP2 reports whether requests use HTTP/2.
func (e *Endpoint) speaksHTTP2() bool {
	return e.id.protocol == "h2c" || (e.secure && e.alpn.Load() == alpnHTTP2)
}

// NeedsH2C reports whether a request is a call of gRPC, and would be sent with HTTP/1.1 for lack of both TLS and h2c.
// gRPC-Web works with HTTP/1.1.
func (e *Endpoint) NeedsH2C(out *Request) bool {
	if e.secure || e.speaksHTTP2() || !out.isCall() {
		return false
	}
	return !strings.HasPrefix(out.Header.Get("Content-Type"), "application/grpc-web")
}

// needsHTTP1 reports whether a request needs what only HTTP/1.1 has: an upgrade, or a connection of its own to log
// in. gRPC and services of h2c have no such log-ins, and verify each request.
func (e *Endpoint) needsHTTP1(out *Request) bool {
	if out.Upgrade != "" {
		return true
	}
	usesLogin := out.logsIn || out.PinnedConns != nil
	return usesLogin && e.id.protocol != "h2c" && !out.isCall()
}

// acquire returns a connection: the caller's own or an idle one unless fresh is set, else a new one.
func (e *Endpoint) acquire(ctx context.Context, out *Request, fresh bool) (*conn, error) {
	if !fresh {
		if c := out.PinnedConns.take(e, out.Caller); c != nil {
			return c, nil
		}
		if c := e.takeIdle(out); c != nil {
			return c, nil
		}
	}
	for !e.pool.permit() {
		if old := e.pool.take(forAny); old != nil { // too old for this request, but it counts against the limit
			e.pool.drop(old)
			continue
		}
		c, err := e.pool.wait(ctx, out.Timeouts.reach())
		if c != nil || err != nil {
			return c, err
		}
		break
	}
	if !resources.Sockets.TakeForService() {
		e.pool.releasePermit()
		return nil, errNoDescriptor
	}
	c, err := e.dial(ctx, out.Timeouts, !e.needsHTTP1(out))
	if err != nil {
		resources.Sockets.Release()
		e.pool.releasePermit()
		return nil, err
	}
	c.budgeted = true
	e.pool.add(c)
	e.noteConnected()
	return c, nil
}

// takeIdle returns an idle connection that is fit for the request, or nil.
func (e *Endpoint) takeIdle(out *Request) *conn {
	if out.expectsRetry() && !out.isStreamed() {
		return e.pool.take(forRepeatable)
	}
	return e.pool.take(forUnrepeatable)
}

// ensureActive makes the registry's ticker check e, as long as e has anything to check.
func (e *Endpoint) ensureActive() {
	if !e.isActive.Load() {
		e.reg.mu.Lock()
		defer e.reg.mu.Unlock()
		e.reg.activate(e)
	}
}

// isQuiet reports whether e has no exchange, no connection of HTTP/1.1, and no state that time would change.
func (e *Endpoint) isQuiet() bool {
	return e.inflight() == 0 && e.pool.open.Load() == 0 && !e.state.unreachable.Load() && e.state.is(circuitClosed)
}

// retire closes idle connections now, and the others when their exchange ends.
func (e *Endpoint) retire() {
	e.pool.retire()
	e.h2.retire()
}

// reinstate undoes retire.
func (e *Endpoint) reinstate() {
	e.pool.retired.Store(false)
	e.h2.reinstate()
}

// isDone reports whether e is retired and has no connection or exchange left.
func (e *Endpoint) isDone() bool {
	return e.pool.retired.Load() && e.pool.open.Load() == 0 && e.inflight() == 0
}

// check checks all current exchanges. The ticker calls it.
func (e *Endpoint) check(now time.Time) {
	e.pool.check(now)
	e.watchdogs.each(func(w *watchdog) { w.check(now) })
	e.checkCircuit(now)
	e.checkAbandoned()
}
