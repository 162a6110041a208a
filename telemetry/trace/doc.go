// Package trace keeps request traces: how a request came to its response, with the decisions of the limits, the
// tries at upstreams, and the time of each stage.
//
//	Record + Request ──┬─> Memory   the last requests, for the command sluice explain
//	                   └─> Tracer   spans of those that are sampled, for a collector
//
// # Invariants
//
//  1. Memory and Tracer never wait, and allocate nothing for a request that is not sampled.
//  2. No reference to a request's buffers is kept: texts from the client are copied.
//  3. All output of the package is redacted like the access log.
//  4. Memory is bounded: there is a fixed number of slots, and later requests replace earlier ones.
//
// # Sources
//
// W3C Trace Context level 2; OpenTelemetry Protocol 1.x (a line here is its JSON encoding, which
// telemetry/export converts to protobuf); OpenTelemetry semantic conventions for HTTP spans 1.2x.
package trace

import (
	"time"

	"sluice/telemetry"
)

// Charge is the decision of one limit.
type Charge struct {
	Name           string
	Limit          int64
	Remaining      int64
	ResetAfter     time.Duration // until used quota comes back; 0: nothing is used
	Wait           time.Duration // until the request would be admitted; 0: it was admitted
	BurstLimit     int64         // 0: none
	BurstRemaining int64
	BurstRefused   bool
	Shadow         bool   // counted but not enforced
	PerUser        bool   // it is a tier's limit for each user
	InHeaders      bool   // its values are in the headers of the response
	Zone           string // see telemetry.ZoneGreen
	Unit           string // what the limit counts; "": requests
	Decimals       uint8  // Limit and Remaining are fixed-point numbers with this many decimal places
	Reserve        string // "credits" or "overage", which is also the suffix of Name; "": an ordinary limit
	Corrected      int64  // operators' correction of the used quota, scaled by Decimals; a refund is negative
	BillingDay     uint8  // on which the month begins; 0: the tenant has no such day, or the window is no month
}

// Decision is what the authorizer and the rule of a route said. Its texts are not a part of the request's buffers.
type Decision struct {
	Authorizer string            // "": none was asked
	Verdict    telemetry.Verdict // of the authorizer
	Status     int               // of its response; 0: there was none
	Cached     bool              // the response came from the cache
	Took       time.Duration
	Rule       string // as the configuration has it; "": none was evaluated
	RuleHolds  bool
}

// Try is one attempt at an upstream.
type Try struct {
	Upstream string
	Span     telemetry.SpanID // that the service got as its parent; zero: none
	Method   string           // that the service got, if the route changes it
	Path     string           // the same; not a part of the request's buffers
	Start    time.Duration    // since the request began
	Duration time.Duration    // until the header of the response, or the failure
	Status   int              // 0: there was no response
	Error    string
	Kind     string // of Error, one of a few words
}

// Neighbour is the caller that held the most slots of a service when a request joined its queue. It may be another
// tenant, so only the admin API may show it.
type Neighbour struct {
	Name            string // a tenant or an address; "": it is not known
	Slots, Capacity int    // on this node
}

// OwnSlots describes the slots of a request's own tenant or address on this node, when the request joined their queue.
type OwnSlots struct {
	Held, Capacity int
	ForOperation   int // how many of them one operation may take
}

// Request is the trace of a request, with what its record does not contain. It and its slices belong to the
// request.
type Request struct {
	Charges       []Charge
	Tries         []Try
	Decision      Decision
	Scheme        string          // of the client's request; only for spans
	SentPath      string          // that the service got, without the prefix of its URL; only for spans
	Queued        time.Duration   // waiting for a slot at the service, before the first try
	Neighbour     Neighbour       // only for Memory
	OwnSlots      OwnSlots        // in place of Neighbour, with capacity.per_tenant
	Stages        []string        // names of all stages in their order; they do not change
	ServiceReason string          // why the service was chosen, if the route has several; does not change
	TierSource    string          // operator, token or default; does not change
	UnknownTier   string          // the tier that the tenant's tokens name, if it is not configured; does not change
	OverruledTier string          // the tier that the credential names, if another one applies; does not change
	Client        string          // the OAuth client of a machine token without a tenant; does not change
	Alias         string          // the path as which it was also judged, because the service may have a root
	HostInDoubt   bool            // an MCP server may have rejected the request for its Host
	MayNeedH2C    bool            // a gRPC call has failed as it does at a server that speaks only HTTP/2
	Marks         []time.Duration // end of each completed stage, since the request began; empty: not measured
}
