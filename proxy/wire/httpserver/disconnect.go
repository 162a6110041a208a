package httpserver

import "golang.org/x/sys/unix"

// disconnectPoll is a list of connections whose handler is running. One system call checks whether their
// clients are still connected.
type disconnectPoll struct {
	conns []*conn
	words []uint64
	polls []unix.PollFd
}

func (d *disconnectPoll) add(c *conn, word uint64) {
	fd := c.fd.Load()
	if fd == 0 {
		return
	}
	d.conns = append(d.conns, c)
	d.words = append(d.words, word)
	d.polls = append(d.polls, unix.PollFd{Fd: int32(fd - 1), Events: pollPeerClosed})
}

// check cancels the requests of disconnected clients, with one system call for all. By now a file descriptor
// may belong to another connection. The result therefore counts only if the request is still the same.
func (d *disconnectPoll) check() {
	if len(d.conns) == 0 {
		return
	}
	n, err := unix.Poll(d.polls, 0)
	if err == nil && n > 0 {
		for i, p := range d.polls {
			gone := p.Revents&(unix.POLLHUP|unix.POLLERR|unix.POLLNVAL) != 0
			// A client may close its sending side after the request. As in net/http, that counts as
			// disconnected, but only after the body has been read.
			half := p.Revents&pollPeerClosed != 0 && d.conns[i].bodyRead.Load()
			if gone || half {
				if x := d.conns[i].request.Load(); x != nil {
					d.conns[i].cancelIf(x, d.words[i])
				}
			}
		}
	}
	clear(d.conns)
	d.conns = d.conns[:0]
	d.words = d.words[:0]
	d.polls = d.polls[:0]
}

// hasData reports whether there is unread data from the client.
func (c *conn) hasData() bool {
	fd := c.fd.Load()
	if fd == 0 {
		return false
	}
	polls := []unix.PollFd{{Fd: int32(fd - 1), Events: unix.POLLIN | pollPeerClosed}}
	n, err := unix.Poll(polls, 0)
	if err != nil || n == 0 {
		return false
	}
	readable := polls[0].Revents&unix.POLLIN != 0
	ended := polls[0].Revents&(pollPeerClosed|unix.POLLHUP|unix.POLLERR) != 0
	return readable && !ended
}
