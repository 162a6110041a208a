package upgrade

import (
	"errors"
	"slices"
	"time"
)

// stallTimeout is how long a successor that has taken over may keep this process waiting. It needs microseconds unless
// the machine is overloaded, and an overloaded node has as long for its own decisions (lease.PostponeFor). A successor
// that has ended causes no wait, because its socket closes.
const stallTimeout = 8 * time.Second

var errNoResponse = errors.New("the successor does not respond")

// reply is the result of a request to the successor.
type reply struct {
	response []byte
	err      error
}

// ask sends a request and waits for its response. It sends one request at a time, because responses have no id.
// Requests are few, since only connections that are being closed cause them.
//
// While a response is overdue, further requests fail at once and are not sent. The wire stays open, so they succeed
// again when the successor has recovered.
func (s *Successor) ask(request []byte) ([]byte, error) {
	s.askMu.Lock()
	defer s.askMu.Unlock()
	if s.overdue != nil {
		select {
		case <-s.overdue:
			s.overdue = nil
		default:
			return nil, errNoResponse
		}
	}
	replied := make(chan reply, 1)
	go s.exchange(slices.Clone(request), replied)
	select {
	case r := <-replied:
		return r.response, r.err
	case <-time.After(stallTimeout):
		s.overdue = replied
		s.upgrader.o.Log.Warn("the new process does not respond; until it does, rate limits reject this one's requests",
			"successor", s.PID, "for", stallTimeout.String())
		return nil, errNoResponse
	}
}

// exchange sends a request, and passes its response on. It ends at the latest when the wire closes. A deadline for the
// write could leave half a message on the wire.
func (s *Successor) exchange(request []byte, replied chan<- reply) {
	if err := s.wire.send(msgRequest, request); err != nil {
		replied <- reply{err: err}
		return
	}
	response, ok := <-s.responses
	if !ok {
		replied <- reply{err: errNoResponse}
		return
	}
	replied <- reply{response: response}
}
