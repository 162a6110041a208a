package load

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// http2Pools has a fixed number of connections to each node. The requests of a page load share one as streams.
type http2Pools struct {
	player *Player
	conns  map[int]*http2Conn
	pools  [][]*http2Conn // by node
}

// openHTTP2 opens so many connections to each node. The caller closes the result, also after an error.
func openHTTP2(p *Player, conns int) (*http2Pools, error) {
	t := &http2Pools{player: p, conns: map[int]*http2Conn{}}
	for node := range p.addresses {
		t.pools = append(t.pools, make([]*http2Conn, conns))
		for slot := range conns {
			if err := t.dial(node, slot); err != nil {
				return t, err
			}
		}
	}
	return t, nil
}

func (t *http2Pools) dial(node, slot int) error {
	fd, err := t.player.dial(node)
	if err != nil {
		return err
	}
	c := &http2Conn{socket: rawSocket{fd: fd}, node: node, slot: slot, end: t.player.end}
	if err := c.open(); err != nil {
		return errors.Join(fmt.Errorf("open HTTP/2 to %s: %w", t.player.addresses[node], err), unix.Close(fd))
	}
	t.conns[fd] = c
	t.pools[node][slot] = c
	return nil
}

func (t *http2Pools) close() {
	for fd := range t.conns {
		unix.Close(fd)
	}
}

func (t *http2Pools) send(request int) error {
	r := t.player.plan[request]
	pool := t.pools[r.Node]
	c := pool[r.Client%len(pool)]
	if err := c.send(request, r.Bytes); err != nil {
		return t.fail(c)
	}
	return nil
}

func (t *http2Pools) receive(fd int) error {
	c := t.conns[fd]
	if c == nil {
		return nil
	}
	if err := c.receive(t.player.buf[:]); err != nil {
		return t.fail(c)
	}
	return nil
}

// fail ends c's requests without a response, and replaces the connection.
func (t *http2Pools) fail(c *http2Conn) error {
	if len(c.streams) == 0 {
		t.player.Dropped++
	}
	for _, s := range c.streams {
		t.player.end(s.request, 0)
	}
	return t.replace(c)
}

func (t *http2Pools) abandon() error {
	for _, c := range t.conns {
		if len(c.streams) == 0 {
			continue
		}
		if err := t.replace(c); err != nil {
			return err
		}
	}
	return nil
}

func (t *http2Pools) replace(c *http2Conn) error {
	delete(t.conns, c.socket.fd)
	unix.Close(c.socket.fd)
	return t.dial(c.node, c.slot)
}
