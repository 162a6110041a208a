package httpserver

import "golang.org/x/sys/unix"

// disconnectPoll is a list of connections whose handler is running. One system call checks whether their
// clients are still connected.
type disconnectPoll struct {
	conns []*conn
	words []uint64
	polls []unix.PollFd
}

func (w *disconnectPoll) add(c *conn, word uint64) {
	fd := c.fd.Load()
	if fd == 0 {
		return
	}
	w.conns = append(w.conns, c)
	w.words = append(w.words, word)
	// POLLRDHUP is reported even behind unread input, which a peek would not pass.
	w.polls = append(w.polls, unix.PollFd{Fd: int32(fd - 1), Events: unix.POLLRDHUP})
}

// check cancels the requests of disconnected clients, with one system call for all. By now a file descriptor
// may belong to another connection. The result therefore counts only if the request is still the same.
func (w *disconnectPoll) check() {
	if len(w.conns) == 0 {
		return
	}
	n, err := unix.Poll(w.polls, 0)
	if err == nil && n > 0 {
		for i, p := range w.polls {
			gone := p.Revents&(unix.POLLHUP|unix.POLLERR|unix.POLLNVAL) != 0
			// A client may close its sending side after the request. As in net/http, that counts as
			// disconnected, but only after the body has been read.
			half := p.Revents&unix.POLLRDHUP != 0 && w.conns[i].bodyRead.Load()
			if gone || half {
				if x := w.conns[i].request.Load(); x != nil {
					w.conns[i].cancelIf(x, w.words[i])
				}
			}
		}
	}
	clear(w.conns)
	w.conns, w.words, w.polls = w.conns[:0], w.words[:0], w.polls[:0]
}

// hasData reports whether there is unread data from the client.
func (c *conn) hasData() bool {
	fd := c.fd.Load()
	if fd == 0 {
		return false
	}
	polls := []unix.PollFd{{Fd: int32(fd - 1), Events: unix.POLLIN | unix.POLLRDHUP}}
	n, err := unix.Poll(polls, 0)
	return err == nil && n > 0 && polls[0].Revents&unix.POLLIN != 0 && polls[0].Revents&(unix.POLLRDHUP|unix.POLLHUP|unix.POLLERR) == 0
}
