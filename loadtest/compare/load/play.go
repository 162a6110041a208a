package load

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"sluice/loadtest/compare/poll"
)

// Request is one request of a plan. A plan is sorted by Due.
type Request struct {
	Due    time.Duration // since the start of the plan
	Node   int           // index in Pools.Addresses
	Client int           // over HTTP/2, the requests of one client to one node use the same connection
	Bytes  []byte        // HTTP/1.1, far smaller than a socket buffer
}

// Outcome is how a request ended.
type Outcome struct {
	Status int           // 0: no response
	Done   time.Duration // since the start of the plan
}

// Pools describes the connections of a Player, one pool for each node.
type Pools struct {
	Addresses []string // IPv4 host:port
	Conns     int      // of each pool; over HTTP/1.1, a pool without a free connection grows
	HTTP2     bool     // over TLS; otherwise plain HTTP/1.1
}

// Pace limits the requests of a plan that wait for their responses.
type Pace struct {
	InFlight int           // at each node; further requests queue
	Patience time.Duration // how long responses may take after the last request was due
}

// transport is the connections of a Player in one protocol. It calls Player.end once for each request that ends, and
// returns an error only if it cannot connect.
type transport interface {
	send(request int) error // the index in the plan
	receive(fd int) error
	abandon() error // forgets the requests in flight
	close()
}

// Player sends plans in an open loop, one after the other. It belongs to one goroutine.
type Player struct {
	// Dropped counts the connections that a node closed between requests.
	Dropped int64

	addresses []string
	transport transport
	poller    *poll.Poller
	alarm     poll.Alarm
	buf       [64 << 10]byte

	start    time.Time
	plan     []Request
	outcomes []Outcome
	ended    int     // requests with an outcome
	queues   [][]int // by node, the requests that are due and not sent yet
	inFlight []int   // by node
}

// NewPlayer opens the connections; Close closes them.
func NewPlayer(pools Pools) (*Player, error) {
	poller, err := poll.New()
	if err != nil {
		return nil, err
	}
	alarm, err := poll.NewAlarm()
	if err != nil {
		return nil, errors.Join(err, poller.Close())
	}
	p := &Player{addresses: pools.Addresses, poller: poller, alarm: alarm}
	if pools.HTTP2 {
		p.transport, err = openHTTP2(p, pools.Conns)
	} else {
		p.transport, err = openHTTP1(p, pools.Conns)
	}
	if err := errors.Join(err, poller.Add(alarm.FD, poll.Read)); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Close closes the connections.
func (p *Player) Close() {
	p.transport.close()
	_ = p.alarm.Close()
	_ = p.poller.Close()
}

// Play sends each request at start plus its Due, whether or not earlier ones have a response. It returns the outcomes
// in the order of the plan.
func (p *Player) Play(ctx context.Context, start time.Time, plan []Request, pace Pace) ([]Outcome, error) {
	if len(plan) == 0 {
		return nil, errors.New("play: nothing to send")
	}
	if err := p.transport.abandon(); err != nil { // late responses belong to the plan before
		return nil, err
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	p.start = start
	p.plan = plan
	p.outcomes = make([]Outcome, len(plan))
	p.ended = 0
	p.queues = make([][]int, len(p.addresses))
	p.inFlight = make([]int, len(p.addresses))
	deadline := plan[len(plan)-1].Due + pace.Patience
	next := 0 // the first request that is not due yet
	for now := time.Since(start); now <= deadline; now = time.Since(start) {
		for ; next < len(plan) && plan[next].Due <= now; next++ {
			node := plan[next].Node
			p.queues[node] = append(p.queues[node], next)
		}
		if err := p.sendQueued(pace.InFlight); err != nil {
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

// sendQueued writes the requests that are due, until each node has so many in flight.
func (p *Player) sendQueued(most int) error {
	for node := range p.queues {
		for len(p.queues[node]) > 0 && p.inFlight[node] < most {
			request := p.queues[node][0]
			p.queues[node] = p.queues[node][1:]
			p.inFlight[node]++
			if err := p.transport.send(request); err != nil {
				return err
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
		if err := p.transport.receive(int(e.Fd)); err != nil {
			return err
		}
	}
	return nil
}

// end records the outcome of a request.
func (p *Player) end(request, status int) {
	p.outcomes[request] = Outcome{Status: status, Done: time.Since(p.start)}
	p.ended++
	p.inFlight[p.plan[request].Node]--
}

// dial connects to a node, and returns the non-blocking socket, which the Player watches.
func (p *Player) dial(node int) (int, error) {
	at, err := netip.ParseAddrPort(p.addresses[node])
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
		unix.SetNonblock(fd, true),
		p.poller.Add(fd, poll.Read))
	if err != nil {
		unix.Close(fd)
		return 0, fmt.Errorf("connect to %s: %w", at, err)
	}
	return fd, nil
}
