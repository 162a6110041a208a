package rig

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// client sends requests to one node over persistent connections. It supports only the HTTP that the gateway's
// answers need, because it shares two processors with the gateway.
type client struct {
	address string
	slots   chan struct{} // one for each possible connection

	mu   sync.Mutex // guards idle
	idle []*conn
}

type conn struct {
	net.Conn
	r *bufio.Reader
}

// maxConns is the greatest number of connections to a node.
const maxConns = 512

// answerWithin is how long a client waits for a response or a connection. It covers a lost packet, which is
// sent again after a second.
const answerWithin = 10 * time.Second

func newClient(address string) *client {
	return &client{address: address, slots: make(chan struct{}, maxConns)}
}

// ask sends a request, and returns the status of the response. When the server has closed an idle connection in
// the meantime, that is not a failure: the request is sent again on a new connection, as every client does.
func (c *client) ask(request []byte) (status int, err error) {
	c.slots <- struct{}{}
	defer func() { <-c.slots }()
	for {
		k := c.take()
		fresh := k == nil
		if fresh {
			if k, err = c.dial(); err != nil {
				return 0, err
			}
		}
		status, keep, err := k.ask(request)
		if keep {
			c.put(k)
		} else {
			k.Close()
		}
		if errors.Is(err, errClosed) && !fresh {
			continue
		}
		return status, err
	}
}

func (c *client) dial() (*conn, error) {
	raw, err := net.DialTimeout("tcp", c.address, answerWithin)
	if err != nil {
		return nil, err
	}
	return &conn{raw, bufio.NewReaderSize(raw, 4096)}, nil
}

func (c *client) take() *conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.idle) == 0 {
		return nil
	}
	k := c.idle[len(c.idle)-1]
	c.idle = c.idle[:len(c.idle)-1]
	return k
}

func (c *client) put(k *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = append(c.idle, k)
}

// close closes the idle connections.
func (c *client) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range c.idle {
		k.Close()
	}
	c.idle = nil
}

// errClosed says that the connection ended before a byte of the response.
var errClosed = errors.New("connection closed")

// ask sends a request and reads its response.
func (c *conn) ask(request []byte) (status int, keep bool, err error) {
	if err := c.send(request); err != nil {
		return 0, false, err
	}
	return c.answer()
}

// send sends one or more requests. Their answers must come within answerWithin.
func (c *conn) send(requests []byte) error {
	if err := c.SetDeadline(time.Now().Add(answerWithin)); err != nil {
		return err
	}
	if _, err := c.Write(requests); err != nil {
		return errors.Join(errClosed, err)
	}
	return nil
}

// answer reads the response to the next request.
func (c *conn) answer() (status int, keep bool, err error) {
	if _, err := c.r.Peek(1); err != nil {
		var late net.Error
		if errors.As(err, &late) && late.Timeout() {
			return 0, false, fmt.Errorf("no answer: %w", err)
		}
		return 0, false, errors.Join(errClosed, err)
	}
	keep = true
	length := int64(0)
	for first := true; ; first = false {
		line, err := c.r.ReadSlice('\n')
		if err != nil {
			return 0, false, fmt.Errorf("head of the answer: %w", err)
		}
		line = bytes.TrimRight(line, "\r\n")
		if first {
			if len(line) < 12 {
				return 0, false, fmt.Errorf("answer begins with %q", line)
			}
			if status, err = strconv.Atoi(string(line[9:12])); err != nil {
				return 0, false, fmt.Errorf("answer begins with %q", line)
			}
			continue
		}
		if len(line) == 0 {
			break
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimSpace(value)
		switch {
		case bytes.EqualFold(name, []byte("Content-Length")):
			if length, err = strconv.ParseInt(string(value), 10, 64); err != nil {
				return 0, false, fmt.Errorf("content length %q", value)
			}
		case bytes.EqualFold(name, []byte("Connection")) && bytes.EqualFold(value, []byte("close")):
			keep = false
		}
	}
	_, err = io.CopyN(io.Discard, c.r, length)
	return status, keep && err == nil, err
}

// Answers counts answers by status.
type Answers struct {
	OK, Refused, Unknown, Other, Failed atomic.Int64 // 200, 429, 401, others, none
	lastMu                              sync.Mutex   // guards last
	last                                error
}

// note counts a response.
func (a *Answers) note(status int, err error) {
	switch {
	case err != nil:
		a.Failed.Add(1)
		a.remember(err)
	case status == 200:
		a.OK.Add(1)
	case status == 429:
		a.Refused.Add(1)
	case status == 401:
		a.Unknown.Add(1)
	default:
		a.Other.Add(1)
		a.remember(fmt.Errorf("status %d", status))
	}
}

func (a *Answers) remember(err error) {
	a.lastMu.Lock()
	defer a.lastMu.Unlock()
	a.last = err
}

// Last returns the last response that was not 200, 401 or 429; nil: there was none.
func (a *Answers) Last() error {
	a.lastMu.Lock()
	defer a.lastMu.Unlock()
	return a.last
}
