package load

import (
	"slices"

	"golang.org/x/sys/unix"
)

// http1Pools sends each request on a keep-alive connection that has no other in flight.
type http1Pools struct {
	player *Player
	conns  map[int]*http1Conn
	free   [][]*http1Conn // by node; the one that is free longest is first, so that all are used
}

type http1Conn struct {
	fd, node int
	request  int    // index in the plan, or idle
	part     []byte // response head so far
	status   int
	rest     int64 // remaining bytes of the body, after the head
	inBody   bool
}

const idle = -1

// openHTTP1 opens so many connections to each node. The caller closes the result, also after an error.
func openHTTP1(p *Player, conns int) (*http1Pools, error) {
	t := &http1Pools{player: p, conns: map[int]*http1Conn{}, free: make([][]*http1Conn, len(p.addresses))}
	for node := range p.addresses {
		for range conns {
			if err := t.dial(node); err != nil {
				return t, err
			}
		}
	}
	return t, nil
}

// dial opens a connection and adds it to the free ones.
func (t *http1Pools) dial(node int) error {
	fd, err := t.player.dial(node)
	if err != nil {
		return err
	}
	c := &http1Conn{fd: fd, node: node, request: idle}
	t.conns[fd] = c
	t.free[node] = append(t.free[node], c)
	return nil
}

func (t *http1Pools) close() {
	for fd := range t.conns {
		unix.Close(fd)
	}
}

func (t *http1Pools) send(request int) error {
	r := t.player.plan[request]
	if len(t.free[r.Node]) == 0 {
		if err := t.dial(r.Node); err != nil {
			return err
		}
	}
	c := t.free[r.Node][0]
	t.free[r.Node] = t.free[r.Node][1:]
	c.request = request
	if n, err := unix.Write(c.fd, r.Bytes); err != nil || n != len(r.Bytes) {
		return t.fail(c)
	}
	return nil
}

// receive reads from a connection, and completes its request after the last byte.
func (t *http1Pools) receive(fd int) error {
	c := t.conns[fd]
	if c == nil {
		return nil
	}
	n, err := unix.Read(fd, t.player.buf[:])
	if err == unix.EAGAIN || err == unix.EINTR {
		return nil
	}
	if err != nil || n <= 0 || c.request == idle { // closed, or data without a request
		return t.fail(c)
	}
	data := t.player.buf[:n]
	if !c.inBody {
		if len(c.part) > 0 {
			c.part = append(c.part, data...)
			data = c.part
		}
		h, size, err := parseHead(data)
		if err != nil {
			return t.fail(c)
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
		return t.fail(c)
	}
	if c.rest > 0 {
		return nil
	}
	t.player.end(c.request, c.status)
	c.request = idle
	c.inBody = false
	c.part = c.part[:0]
	t.free[c.node] = append(t.free[c.node], c)
	return nil
}

// fail ends c's request without a response, and replaces the connection.
func (t *http1Pools) fail(c *http1Conn) error {
	if c.request == idle {
		t.player.Dropped++
		t.free[c.node] = slices.DeleteFunc(t.free[c.node], func(f *http1Conn) bool { return f == c })
	} else {
		t.player.end(c.request, 0)
	}
	return t.replace(c)
}

func (t *http1Pools) abandon() error {
	for _, c := range t.conns {
		if c.request == idle {
			continue
		}
		if err := t.replace(c); err != nil {
			return err
		}
	}
	return nil
}

func (t *http1Pools) replace(c *http1Conn) error {
	delete(t.conns, c.fd)
	unix.Close(c.fd)
	return t.dial(c.node)
}
