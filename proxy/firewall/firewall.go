package firewall

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"sync"

	"sluice/proxy/bounded"
	"sluice/telemetry"
	"sluice/telemetry/redact"
	"sluice/waf/crs"
	"sluice/waf/event"
)

// Options are what a firewall reports to.
type Options struct {
	Metrics     *telemetry.Metrics
	SecurityLog *event.Log    // nil: none
	Redactor    redact.Source // nil: nothing is redacted
	Log         *slog.Logger
	Early       *EarlyRuleSet // optional
}

// Firewall has what outlives configurations. It is safe for concurrent use.
type Firewall struct {
	Options

	rejected       rejectedRequests
	overloaded     telemetry.Recent
	background     sync.WaitGroup  // inspections that run beside their requests
	responseBodies bounded.Counter // bytes of responses that are held for inspection, for waf.responses.memory
}

// New returns a firewall.
func New(o Options) *Firewall {
	o.Redactor = cmp.Or(o.Redactor, redact.None)
	return &Firewall{Options: o}
}

var errOverload = errors.New("requests pass without inspection, because the engine is too busy or takes too long, " +
	"or memory is short: see waf.engine and node.request_memory")

// Trouble returns an error if requests have lately passed uninspected where the firewall should block.
func (f *Firewall) Trouble() error { return f.overloaded.Trouble() }

// Wait waits until no inspection runs beside its request. Each ends by itself, after the time that an inspection may
// take. The caller must have ended all requests.
func (f *Firewall) Wait() { f.background.Wait() }

// Exchange is a request in the pipeline. The firewall calls it only when it has found something: from the request's
// goroutine, or after the request has ended.
type Exchange interface {
	// AccessRecord returns the record for the access log, into which the firewall writes its findings.
	AccessRecord() *telemetry.Record
	// SecurityEvent returns an event with all that the security log says about the request itself.
	SecurityEvent(kind, action string, status int) event.Event
}

// Reason is why the firewall does not forward a request or a response.
type Reason uint8

// The reasons of a rejection.
const (
	Attack      Reason = iota // rules have matched, or a limit other than the body's is exceeded
	WrongCoding               // the body is not in the coding that its header names
	TooLarge                  // the body is larger than what is inspected
	Overload                  // the request could not be inspected in time
	Withheld                  // the response
)

// Status returns the status of the gateway's response.
func (r Reason) Status() int {
	switch r {
	case TooLarge:
		return http.StatusRequestEntityTooLarge
	case Overload:
		return http.StatusServiceUnavailable
	case Withheld:
		return http.StatusBadGateway
	}
	return http.StatusForbidden
}

// Rejection is the error for a request or response that must not be forwarded.
type Rejection struct {
	Reason Reason
	// InStream says that the body was inspected as a stream of messages, so the response may have begun.
	InStream bool
	// NotRPC says that the body is no call of gRPC or Connect, whatever its media type says.
	NotRPC bool
	// Limit is how many bytes of a body, or of a message in a stream, are inspected. It is set with TooLarge.
	Limit int
}

func (*Rejection) Error() string { return "the firewall rejects the message" }

// rejection returns the error for a request with this verdict.
func (p *RequestPolicy) rejection(v *crs.Verdict) *Rejection {
	r := &Rejection{Reason: reasonOf(v)}
	if r.Reason == TooLarge {
		r.Limit = p.bodyLimit()
	}
	return r
}

// reasonOf returns why a request with this verdict is rejected.
func reasonOf(v *crs.Verdict) Reason {
	switch {
	case v.Overload:
		return Overload
	case v.Exceeded == exceededBody:
		return TooLarge
	}
	return Attack
}
