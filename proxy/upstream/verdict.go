package upstream

import (
	"net/http"
	"time"
)

// verdict is what an exchange says about its endpoint.
type verdict uint8

const (
	verdictGood   verdict = iota
	verdictFailed         // no connection, no response, a broken one, or 502, 503 or 504: it could not do its work
	verdictFaulty         // any other 5xx, or a reset during an upload: the request itself may be the reason
	verdictNone           // for example, the client has gone
)

// judgeStatus records the status of the response, unless it is an error for a client that has given up.
func (in *Response) judgeStatus() {
	switch {
	case in.probe:
	case in.Status >= 500 && in.clientGaveUp():
		in.e.noteNothing(in.number)
	default:
		in.e.noteStatus(in.number, in.Status)
	}
}

// judgeFailure records a failed exchange, unless the upstream has broken it off because of the client.
func (in *Response) judgeFailure(f *Error) {
	switch {
	case in.probe:
	case f.Kind == Reset && (in.heldUp || in.clientGaveUp()):
		in.e.noteNothing(in.number)
	case f.Kind == Reset && f.midUpload && in.e.state.owner.Load().detectsOutliers():
		in.e.noteCutUpload(in.number, f)
	default:
		in.e.noteFailure(in.number, f)
	}
}

func (in *Response) clientGaveUp() bool { return in.client != nil && in.client.GaveUp() }

// noteStatus records the status of a response. 502, 503 and 504 are failures, because proxies and servers send
// them when they cannot do their work. number is that of the exchange.
func (e *Endpoint) noteStatus(number uint64, status int) {
	if status >= 500 {
		e.serverErrors.Add(1)
	}
	switch {
	case status < 500:
		if !e.streak.none() {
			e.noteGood(number)
		}
	case status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout:
		e.addFailure(number, "status "+http.StatusText(status))
	case e.state.owner.Load().counts5xx():
		e.faults.Add(1)
		e.addBad(number, "status "+http.StatusText(status), oneFault, verdictFaulty)
	case !e.streak.none():
		e.noteGood(number)
	}
}

// noteFailure records a failed exchange.
func (e *Endpoint) noteFailure(number uint64, f *Error) {
	if !f.Kind.upstreamFault() {
		e.noteNothing(number)
		return
	}
	e.addFailure(number, f.Error())
	if f.Kind == Connect || f.Kind == ConnectTimeout {
		e.noteUnreachable()
	}
}

// noteCutUpload records a reset during an upload. It is a failure, but only a comparison with the other endpoints shows
// whose: healthy servers, too, hang up on bodies that are too slow or too large.
func (e *Endpoint) noteCutUpload(number uint64, f *Error) {
	e.failures.Add(1)
	e.addBad(number, f.Error(), oneFault, verdictFaulty)
}

// noteNothing records an exchange that says nothing about the endpoint.
func (e *Endpoint) noteNothing(number uint64) {
	e.unjudged.Add(1)
	if !e.state.is(circuitClosed) {
		e.noteTrial(number, verdictNone)
	}
}

// noteGood ends a series of bad responses.
func (e *Endpoint) noteGood(number uint64) {
	if e.state.is(circuitClosed) {
		e.streak.end()
	} else {
		e.noteTrial(number, verdictGood)
	}
	e.noteConnected()
}

// addFailure counts a failure.
func (e *Endpoint) addFailure(number uint64, reason string) {
	e.failures.Add(1)
	e.addBad(number, reason, oneFailure, verdictFailed)
}

// counts5xx reports whether any 5xx counts against an endpoint. Only a comparison with the others shows whether it is
// at fault. With a hash or a cookie that shows nothing, because they get other callers' requests. s may be nil.
func (s *Service) counts5xx() bool { return s.detectsOutliers() && !s.affine }

// addBad extends the series of bad responses. When the series gets long enough to open the circuit, that happens at
// once; the ticker looks for what else may open it.
func (e *Endpoint) addBad(number uint64, reason string, n uint64, v verdict) {
	e.streak.n.Add(n)
	owner := e.noteError(reason)
	if !owner.hasBreaker() {
		return
	}
	inRow := e.streak.all()
	switch {
	case !e.state.is(circuitClosed):
		e.noteTrial(number, v)
	case inRow == owner.breaker.errors, inRow > owner.breaker.errors && !owner.detectsOutliers():
		owner.consider(e, time.Now())
	}
}

// noteError records reason for the status, and returns the service that uses e.
func (e *Endpoint) noteError(reason string) *Service {
	e.state.mu.Lock()
	defer e.state.mu.Unlock()
	e.state.lastError = reason
	return e.state.owner.Load()
}
