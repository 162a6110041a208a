// Package outcome decides who pays for an exchange, by two facts: who has ended it, and what was delivered.
//
// [Outcome.Charged] is the whole rule for fixed costs. docs/guides/plans.md has it as a table, and a test compares the
// two. A measured cost that has reached the client is charged in any case; package meter knows that. [Stream] finds the
// two facts in a response that passes.
//
// Sources: google.rpc.Code; gRPC over HTTP/2; gRPC-Web; the Connect protocol; HTML, "Server-sent events".
package outcome

import "time"

// Cause is who or what has ended an exchange.
type Cause uint8

// The causes.
const (
	Response  Cause = iota // the service or the route has responded, also with 4xx
	Unsent                 // the client left before the request was forwarded
	Rejection              // the gateway has rejected the request with 4xx
	Failure                // a 5xx or its equivalent, a broken body, or an error of MCP
	Timeout                // the service fell silent
	Stop                   // a stop or an upgrade of the gateway
	Expiry                 // of the client's token

	// Client has left, stalled, set too short a deadline, made the call fail, or lost its access.
	Client
	// ClientOfDownEndpoint is Client, while the health check has the request's endpoint marked as down.
	ClientOfDownEndpoint
)

// IsServices reports whether the service is at fault, unless the client has provoked that.
func (c Cause) IsServices() bool { return c == Failure || c == Timeout }

// CutsOff reports whether time has ended an exchange that neither side has given up. What was delivered is then owed.
func (c Cause) CutsOff() bool { return c == Timeout || c == Stop || c == Expiry }

// Delivery is how much of a response has passed before the exchange ended.
type Delivery uint8

// The degrees of delivery.
const (
	Nothing Delivery = iota // nothing has come from the service
	Overdue                 // Nothing, although the service has had the whole request for [Patience] or longer
	Begun                   // only a head, comments, pings, or a part of a body that is of use only as a whole
	Content                 // an event or a message of a stream, or an event id from which a call of MCP can be resumed
)

// Patience is how long a client must wait in vain to leave without paying. It may be a load balancer, which then sends
// the customer a 504. This is just below the 5 s of httpx, the shortest common default.
const Patience = 4 * time.Second

// Outcome is how an exchange has ended.
type Outcome struct {
	By        Cause
	Delivered Delivery
}

// Charged reports whether the tenant pays the fixed cost.
func (o Outcome) Charged() bool {
	switch {
	case o.By == Response:
		return true
	case o.By == Client:
		return o.Delivered != Overdue
	case o.By.CutsOff():
		return o.Delivered == Content
	case o.By == ClientOfDownEndpoint:
		return o.Delivered >= Begun
	}
	return false
}

// ChargedAsMeasured reports whether the tenant pays a measured cost even if nothing of it has reached the client. A
// model works on a prompt whether or not the client waits.
func (o Outcome) ChargedAsMeasured() bool { return o.By == Client || (o.Charged() && !o.By.CutsOff()) }
