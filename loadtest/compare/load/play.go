package load

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"sluice/loadtest/compare/poll"
)

// Request is one request of a plan. A plan is sorted by Due.
type Request struct {
	Due   time.Duration // since the start of the plan
	Node  int           // index in Pools.Addresses
	Bytes []byte        // HTTP/1.1, far smaller than a socket buffer
}

// Outcome is how a request ended.
type Outcome struct {
	Status int           // 0: no response
	Done   time.Duration // since the start of the plan
}

// Pools describes the keep-alive connections of a Player, one pool for each node.
type Pools struct {
	Addresses []string      // IPv4 host:port
	Conns     int           // of each pool at the start
	MaxConns  int           // a pool without a free connection grows to this size; then requests queue
	Patience  time.Duration // how long responses may take after the last request was due
}

// Player sends one plan in an open loop. It belongs to one goroutine.
type Player struct {
	// Dropped counts the connections that a node closed between requests.
	Dropped int64

	options Pools
	pools   []pool
	poller  *poll.Poller
	alarm   poll.Alarm
	conns   map[int]*client
	buf     [64 << 10]byte

	start    time.Time
	plan     []Request
	outcomes []Outcome
	ended    int // requests with an outcome
}

// pool has the connections to one node.
type pool struct {
	size  int
	free  []*client // the one that is free longest is first, so that all are used
	queue []int     // requests that are due and have no connection yet
}

// client is one keep-alive connection with at most one request in flight.
type client struct {
	fd, node int
	request  int    // index in the plan, or idle
	part     []byte // response head so far
	status   int
	rest     int64 // remaining bytes of the body, after the head
	inBody   bool
}

const idle = -1

// NewPlayer opens the connections; Close closes them.
func NewPlayer(options Pools) (*Player, error) {
	poller, err := poll.New()
	if err != nil {
		return nil, err
	}
	alarm, err := poll.NewAlarm()
	if err != nil {
		return nil, errors.Join(err, poller.Close())
	}
	p := &Player{
		options: options, pools: make([]pool, len(options.Addresses)),
		poller: poller, alarm: alarm, conns: map[int]*client{},
	}
	if err := poller.Add(alarm.FD, poll.Read); err != nil {
		p.Close()
		return nil, err
	}
	for node := range p.pools {
		for range options.Conns {
			if err := p.dial(node); err != nil {
				p.Close()
				return nil, err
			}
		}
	}
	return p, nil
}

// Close closes the connections.
func (p *Player) Close() {
	for fd := range p.conns {
		unix.Close(fd)
	}
	_ = p.alarm.Close()
	_ = p.poller.Close()
}

// Play sends each request at start plus its Due, whether or not earlier ones have a response. It returns the outcomes
// in the order of the plan.
func (p *Player) Play(ctx context.Context, start time.Time, plan []Request) ([]Outcome, error) {
	if len(plan) == 0 {
		return nil, errors.New("play: nothing to send")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	p.start = start
	p.plan = plan
	p.outcomes = make([]Outcome, len(plan))
	deadline := plan[len(plan)-1].Due + p.options.Patience
	next := 0 // the first request that is not due yet
	for now := time.Since(start); now <= deadline; now = time.Since(start) {
		for ; next < len(plan) && plan[next].Due <= now; next++ {
			pool := &p.pools[plan[next].Node]
			pool.queue = append(pool.queue, next)
		}
		if err := p.sendQueued(); err != nil {
			return nil, err
		}
		if p.ended == len(plan) {
			return p.outcomes, nil
		}
		wake := deadline
		if next < len(plan) {
			wake = plan[next].Due
		}
		if err := errors.Join(p.receiveUntil(wake), ctx.Err()); err != nil {
			return nil, err
		}
	}
	for i := range p.outcomes {
		if p.outcomes[i].Done == 0 {
			p.outcomes[i].Done = time.Since(start)
		}
	}
	return p.outcomes, nil
}

// sendQueued writes the requests that are due, as far as there are connections for them.
func (p *Player) sendQueued() error {
	for node := range p.pools {
		pool := &p.pools[node]
		for len(pool.queue) > 0 {
			if len(pool.free) == 0 && pool.size >= p.options.MaxConns {
				break
			}
			if len(pool.free) == 0 {
				if err := p.dial(node); err != nil {
					return err
				}
			}
			c := pool.free[0]
			pool.free = pool.free[1:]
			c.request = pool.queue[0]
			pool.queue = pool.queue[1:]
			request := p.plan[c.request].Bytes
			if n, err := unix.Write(c.fd, request); err != nil || n != len(request) {
				if err := p.fail(c); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// receiveUntil waits for data, at most until wake, and reads what has arrived.
func (p *Player) receiveUntil(wake time.Duration) error {
	if err := p.alarm.Set(wake - time.Since(p.start)); err != nil { // also resets an alarm that has fired
		return err
	}
	events, err := p.poller.Wait()
	if err != nil {
		return err
	}
	for _, e := range events {
		if c := p.conns[int(e.Fd)]; c != nil {
			if err := p.receive(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// receive reads from c and completes its request after the last byte.
func (p *Player) receive(c *client) error {
	n, err := unix.Read(c.fd, p.buf[:])
	if err == unix.EAGAIN || err == unix.EINTR {
		return nil
	}
	if err != nil || n <= 0 || c.request == idle { // closed, or data without a request
		return p.fail(c)
	}
	data := p.buf[:n]
	if !c.inBody {
		if len(c.part) > 0 {
			c.part = append(c.part, data...)
			data = c.part
		}
		h, size, err := parseHead(data)
		if err != nil {
			return p.fail(c)
		}
		if size == 0 {
			if len(c.part) == 0 {
				c.part = append(c.part, data...)
			}
			return nil
		}
		c.inBody = true
		c.status = h.status
		c.rest = h.length
		data = data[size:]
	}
	c.rest -= int64(len(data))
	if c.rest < 0 {
		return p.fail(c)
	}
	if c.rest > 0 {
		return nil
	}
	p.end(c, c.status)
	c.inBody = false
	c.part = c.part[:0]
	p.pools[c.node].free = append(p.pools[c.node].free, c)
	return nil
}

// end records the outcome of c's request.
func (p *Player) end(c *client, status int) {
	p.outcomes[c.request] = Outcome{Status: status, Done: time.Since(p.start)}
	p.ended++
	c.request = idle
}

// fail ends c's request without a response, and replaces the connection.
func (p *Player) fail(c *client) error {
	pool := &p.pools[c.node]
	if c.request == idle {
		p.Dropped++
		pool.free = slices.DeleteFunc(pool.free, func(f *client) bool { return f == c })
	} else {
		p.end(c, 0)
	}
	pool.size--
	delete(p.conns, c.fd)
	unix.Close(c.fd)
	return p.dial(c.node)
}

// dial opens a connection and adds it to the free ones.
func (p *Player) dial(node int) error {
	fd, err := dialRaw(p.options.Addresses[node])
	if err != nil {
		return err
	}
	if err := p.poller.Add(fd, poll.Read); err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	c := &client{fd: fd, node: node, request: idle}
	p.conns[fd] = c
	p.pools[node].size++
	p.pools[node].free = append(p.pools[node].free, c)
	return nil
}

// dialRaw connects to an IPv4 host:port and returns the non-blocking socket.
func dialRaw(address string) (int, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return 0, err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("socket: %w", err)
	}
	err = errors.Join(
		unix.Connect(fd, &unix.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}),
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.SetNonblock(fd, true))
	if err != nil {
		unix.Close(fd)
		return 0, fmt.Errorf("connect to %s: %w", address, err)
	}
	return fd, nil
}
