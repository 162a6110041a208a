package connlimit

import (
	"hash/maphash"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/netset"
	"sluice/internal/resources"
)

// Rules limit the connections of a listener. A bound of zero means no bound.
type Rules struct {
	Max           int        // open at once
	Share         Share      // of a pool, which bounds them further
	Budgeted      bool       // they count in [resources.Sockets]; otherwise they use its reserve
	PerAddress    int        // open at once from one address
	Loopback      bool       // PerAddress also applies to loopback addresses
	Trusted       netset.Set // load balancers, whose own addresses do not count
	ProxyProtocol bool       // load balancers must send a PROXY header
}

// Reason is why a connection was refused.
type Reason uint8

const (
	TooMany            Reason = iota // the listener or the process has too many connections
	TooManyFromAddress               // the client's address has too many
	NoHeader                         // a trusted proxy did not send its PROXY header
	reasons
)

var reasonNames = [reasons]string{"max", "per_address", "proxy_header"}

// String returns the reason as metrics and logs name it.
func (r Reason) String() string { return reasonNames[r] }

// Report describes refused connections.
type Report struct {
	Client netip.Addr // of the last one
	Reason Reason
	Count  int64 // since the last report
	Limit  int
	Cause  error // only with NoHeader
}

// Table counts connections by address, for all listeners of a process. Its zero value is ready to use.
type Table struct {
	shards [64]struct {
		mu     sync.Mutex // guards counts
		counts map[netip.Addr]int
	}
}

var seed = maphash.MakeSeed()

// acquire counts a connection, unless the address has reached limit.
func (t *Table) acquire(a netip.Addr, limit int) bool {
	s := &t.shards[maphash.Comparable(seed, a)%uint64(len(t.shards))]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts[a] >= limit {
		return false
	}
	if s.counts == nil {
		s.counts = make(map[netip.Addr]int)
	}
	s.counts[a]++
	return true
}

func (t *Table) release(a netip.Addr) {
	s := &t.shards[maphash.Comparable(seed, a)%uint64(len(t.shards))]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[a]--
	if s.counts[a] <= 0 {
		delete(s.counts, a)
	}
}

// Limiter bounds the connections of one listener. It is safe for concurrent use.
type Limiter struct {
	table     *Table
	report    func(Report)
	rules     atomic.Pointer[Rules]
	openConns atomic.Int64
	refused   [reasons]atomic.Int64
	reported  [reasons]struct{ at, count atomic.Int64 }
}

// New returns a limiter that admits every connection until Use is called. The goroutine that refuses a connection
// calls report, at most once a second for each reason; report must not block. nil: nothing is reported.
func New(t *Table, report func(Report)) *Limiter {
	g := &Limiter{table: t, report: report}
	g.rules.Store(&Rules{})
	return g
}

// IsProxy reports whether connections from a are those of a trusted proxy that uses them for many clients.
func (l *Limiter) IsProxy(a netip.Addr) bool {
	rules := l.rules.Load()
	return !rules.ProxyProtocol && rules.Trusted.Contains(a)
}

// Use applies rules to new connections.
func (l *Limiter) Use(r Rules) { l.rules.Store(&r) }

// Open returns the number of open connections.
func (l *Limiter) Open() int64 { return l.openConns.Load() }

// Refused returns the number of refused connections, by reason.
func (l *Limiter) Refused() map[string]int64 {
	out := make(map[string]int64, reasons)
	for r := range reasons {
		out[r.String()] = l.refused[r].Load()
	}
	return out
}

// Listen returns a listener for the connections of inner that are admitted.
func (l *Limiter) Listen(inner net.Listener) net.Listener { return listener{inner, l} }

type listener struct {
	net.Listener
	limiter *Limiter
}

// Accept returns the next connection that is admitted.
func (l listener) Accept() (net.Conn, error) {
	for {
		sock, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		tcp, ok := sock.(*net.TCPConn)
		if !ok {
			return sock, nil
		}
		if c := l.limiter.admit(tcp); c != nil {
			return c, nil
		}
	}
}

// admit admits a connection, or refuses it and returns nil.
func (l *Limiter) admit(sock *net.TCPConn) net.Conn {
	r := l.rules.Load()
	c := &conn{TCPConn: sock, limiter: l, share: r.Share, budgeted: r.Budgeted}
	peer := addrOf(sock.RemoteAddr())
	if n := l.openConns.Add(1); r.Max > 0 && n > int64(r.Max) {
		l.openConns.Add(-1)
		l.refuse(Report{Client: peer, Reason: TooMany, Limit: r.Max})
		reset(sock)
		return nil
	}
	if limit, ok := r.Share.acquire(); !ok {
		l.openConns.Add(-1)
		l.refuse(Report{Client: peer, Reason: TooMany, Limit: limit})
		reset(sock)
		return nil
	}
	if r.Budgeted && !resources.Sockets.TakeForClient() {
		r.Share.release()
		open := l.openConns.Add(-1)
		l.refuse(Report{Client: peer, Reason: TooMany, Limit: int(open)})
		reset(sock)
		return nil
	}
	if r.Trusted.Contains(peer) {
		if r.ProxyProtocol {
			return &proxiedConn{conn: c}
		}
		return c // many clients share it
	}
	if !c.count(r, peer) {
		_ = c.Close() // count has reset it; this only ends its count
		return nil
	}
	return c
}

// refuse counts a refusal, and reports it at most once a second.
func (l *Limiter) refuse(r Report) {
	l.refused[r.Reason].Add(1)
	throttle := &l.reported[r.Reason]
	throttle.count.Add(1)
	now, last := time.Now().UnixNano(), throttle.at.Load()
	if l.report == nil || now-last < int64(time.Second) || !throttle.at.CompareAndSwap(last, now) {
		return
	}
	r.Count = throttle.count.Swap(0)
	l.report(r)
}

// reset ends a connection at once. An orderly close would keep its state in the kernel for a minute, which a flood
// could exploit.
func reset(sock *net.TCPConn) {
	_ = sock.SetLinger(0) // fails if the client has gone
	_ = sock.Close()
}

// conn is an admitted connection. It embeds the TCP connection, for servers that need more than net.Conn.
type conn struct {
	*net.TCPConn
	limiter  *Limiter
	share    Share
	budgeted bool
	key      netip.Addr // the address that it counts for; the zero value: none. Set before the connection is used.
	closed   atomic.Bool
}

// count counts the connection for the client's address. If the address has too many, it resets the connection.
func (c *conn) count(r *Rules, client netip.Addr) bool {
	exempt := client.IsLoopback() && !r.Loopback
	if r.PerAddress == 0 || !client.IsValid() || exempt {
		return true
	}
	key := client
	if key.Is6() {
		p, _ := key.Prefix(64) // never fails for IPv6
		key = p.Addr()
	}
	if !c.limiter.table.acquire(key, r.PerAddress) {
		c.limiter.refuse(Report{Client: client, Reason: TooManyFromAddress, Limit: r.PerAddress})
		reset(c.TCPConn)
		return false
	}
	c.key = key
	return true
}

// Close ends the count of the connection and closes it.
func (c *conn) Close() error {
	if !c.closed.Swap(true) {
		c.share.release()
		if c.budgeted {
			resources.Sockets.Release()
		}
		c.limiter.openConns.Add(-1)
		if c.key.IsValid() {
			c.limiter.table.release(c.key)
		}
	}
	return c.TCPConn.Close()
}

// proxiedConn is a connection from a load balancer that sends the client's address.
type proxiedConn struct {
	*conn
	once   sync.Once
	client *net.TCPAddr // nil: the connection is the balancer's own
	secure net.Addr     // a SecureAddr, or nil
	err    error
}

// headerTimeout bounds the wait for a PROXY header, which some balancers send only with the client's first bytes.
// nginx waits as long.
const headerTimeout = time.Minute

// RemoteAddr reads the header, if that was not done yet, and returns the client's address. If the header is
// missing or wrong, it resets the connection, so that reads fail in every layer.
func (c *proxiedConn) RemoteAddr() net.Addr {
	c.once.Do(c.read)
	if c.client != nil {
		return c.client
	}
	return c.conn.RemoteAddr()
}

// LocalAddr reads the header, too. It returns a [SecureAddr] if the client came by TLS. Every server gives that to its
// handlers, in the request's context.
func (c *proxiedConn) LocalAddr() net.Addr {
	c.once.Do(c.read)
	if c.secure != nil {
		return c.secure
	}
	return c.conn.LocalAddr()
}

// Read reads what follows the header.
func (c *proxiedConn) Read(p []byte) (int, error) {
	c.once.Do(c.read)
	if c.err != nil {
		return 0, c.err
	}
	return c.conn.Read(p)
}

func (c *proxiedConn) read() {
	// A caller's own deadline stays, because this changes it only when headerTimeout has passed.
	late := time.AfterFunc(headerTimeout, func() { _ = c.conn.SetReadDeadline(time.Unix(1, 0)) })
	header, err := ReadHeader(c.TCPConn)
	if !late.Stop() && err == nil {
		err = errNoHeader
	}
	if err != nil {
		c.err = err
		c.limiter.refuse(Report{Client: addrOf(c.conn.RemoteAddr()), Reason: NoHeader, Cause: err})
		reset(c.TCPConn)
		return
	}
	client := header.Client
	if !client.IsValid() {
		return
	}
	if header.Secure {
		c.secure = SecureAddr{c.conn.LocalAddr()}
	}
	c.client = net.TCPAddrFromAddrPort(client)
	if !c.count(c.limiter.rules.Load(), client.Addr()) {
		c.err = net.ErrClosed
	}
}
