package stream

import (
	"sluice/proxy/caller"
	"sluice/proxy/outcome"
	"sluice/telemetry"
)

// Reason is why the gateway ends a stream. Its text is public.
type Reason struct {
	text string
	code uint16 // of a WebSocket's close frame (RFC 6455 §7.4.1)
	grpc string // status of a call
}

// Reasons to end a stream. A caller who was cut off by a decision gets the rejection with the next request. Close
// code 1008 means a violated policy.
var (
	endDrain     = &Reason{"the gateway ends its streams; call again", 1001, "14"} // a stop or an upgrade
	endKey       = &Reason{"the API key is not valid any more", 1008, "16"}
	endToken     = &Reason{"the token has expired", 1008, "16"}
	endWithdrawn = &Reason{"the issuer withdrew the token's key", 1008, "16"}
	endSession   = &Reason{"the session has ended", 1008, "16"}
	endSuspended = &Reason{"the tenant is suspended", 1008, "7"}
	endBudget    = &Reason{"the budget is spent", 1008, "8"}
	endBanned    = &Reason{"the caller is banned", 1008, "7"}
)

// lapses has the reason for each credential that does not count any more.
var lapses = [...]*Reason{
	caller.KeyInvalid:          endKey,
	caller.SessionEnded:        endSession,
	caller.SigningKeyWithdrawn: endWithdrawn,
	caller.TokenExpired:        endToken,
	caller.TenantSuspended:     endSuspended,
}

// cause returns what ends an exchange for this reason. r may be nil.
func (r *Reason) cause() outcome.Cause {
	switch r {
	case endDrain:
		return outcome.Stop
	case endToken:
		return outcome.Expiry
	}
	return outcome.Client // it has left, or lost its access
}

// record writes the end of a stream into its access record.
func (r *Reason) record(rec *telemetry.Record) {
	rec.EndedBy = telemetry.EndedByGateway
	rec.Error = "stream ended: " + r.text
}
