package httpserver

import (
	"errors"
	"os"
	"sync"
	"time"
)

// A handler grows the stack of its connection's goroutine to 8 KiB or more. Garbage collections shrink a stack only by
// half each, and not below 4 KiB. So a connection that stays idle moves to a new goroutine, whose stack is small.
const (
	// moveAfter is how long a connection is idle before it moves. The next request has to grow the stack again, which
	// takes about 10 µs.
	moveAfter = 10 * time.Second

	// movesPerSweep bounds the goroutines that a sweep wakes, so that they do not delay requests.
	movesPerSweep = 256
)

// errMove is the result of a wait that a new goroutine is to continue.
var errMove = errors.New("the idle connection moves to a new goroutine")

// moveRequest is how the sweeper interrupts the wait of an idle connection, by a read deadline in the past.
//
// No request ever sees that deadline. The sweeper sets it under mu, and only while the connection is idle. A request
// first leaves that state, and then takes mu and removes the deadline, before it reads again.
//
// The interruption loses no data. The kernel keeps what was not read, and crypto/tls keeps a record that is half read.
type moveRequest struct {
	mu    sync.Mutex // guards asked, together with the deadline
	asked bool       // the deadline is set
}

// askToMove interrupts the wait for a request. word is a state word with stateIdle. If the connection has left that
// state meanwhile, askToMove does nothing and returns false.
func (c *conn) askToMove(word uint64) bool {
	c.move.mu.Lock()
	defer c.move.mu.Unlock()
	if c.stateWord.Load() != word {
		return false
	}
	c.move.asked = true
	_ = c.Sock.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
	return true
}

// settleMove follows each wait for a request, and removes the deadline of askToMove. It returns errMove if only that
// deadline has ended the wait, and otherwise waitErr. If waitErr is nil, the connection must have left stateIdle.
func (c *conn) settleMove(waitErr error) error {
	c.move.mu.Lock()
	defer c.move.mu.Unlock()
	if !c.move.asked {
		return waitErr
	}
	c.move.asked = false
	_ = c.Sock.SetReadDeadline(time.Time{}) // if it cannot be set, the next read fails, too

	// This may have removed the deadline of another caller. closeIf changes the state before it sets its deadline, so
	// the state is read only now. The sweeper repeats stopReading for as long as a head is late.
	if errors.Is(waitErr, os.ErrDeadlineExceeded) && c.state() == stateIdle {
		return errMove
	}
	return waitErr
}
