package telemetry

import "strings"

// Keys of the operational log's attributes. A name means the same thing in
// every package, and the same as the field of that name in the access log.
const (
	KeyError      = "error"
	KeyPath       = "path"
	KeyFile       = "file"
	KeyName       = "name"
	KeyNode       = "node"
	KeyListener   = "listener"
	KeyAddress    = "address"
	KeyService    = "service"
	KeyTenant     = "tenant"
	KeyReason     = "reason"
	KeyRequestID  = "request_id"
	KeyClient     = "client_ip"
	KeyStatus     = "status"
	KeyCount      = "count"
	KeyBytes      = "bytes"
	KeyHash       = "hash"
	KeyVersion    = "version"
	KeyGeneration = "generation"
	KeySignal     = "signal"
	KeyNotAfter   = "not_after"
	KeySuppressed = "suppressed"
)

// Results of a limit decision, in [Record].LimitResult and in the label result
// of sluice_limit_decisions_total.
const (
	LimitAdmit  = "admit"  // within the limit, and charged
	LimitRefuse = "refuse" // over it: 429
	LimitShadow = "shadow" // over it, but the mode only counts
	LimitExempt = "exempt" // not limited at all, such as a super admin
	LimitBypass = "bypass" // limited, but an operator's bypass is in force
)

// Zones of a limit decision: how it was decided.
const (
	ZoneGreen = "green" // local tokens were enough
	ZoneAmber = "amber" // the authority was asked
	ZoneRed   = "red"   // known to be exhausted; nothing was asked
)

// Who ended a stream (a WebSocket, an event stream, a gRPC call), in [Record].EndedBy.
const (
	EndedByClient   = "client"
	EndedByUpstream = "upstream"
	EndedByGateway  = "gateway" // the error says why
)

// What the HTTP status does not tell about the end of a request, in [Record].Outcome.
const (
	OutcomeFailed        = "failed"         // the service has failed after 2xx, by a status of gRPC or an error of MCP
	OutcomeCallError     = "call_error"     // an MCP tool has reported an error, or the server has rejected the call
	OutcomeInputRequired = "input_required" // an MCP server asks for a confirmation or other input
	OutcomeCancelled     = "cancelled"      // the client has made the service fail
	OutcomeStopped       = "stopped"        // a stop or an upgrade has cut it off
	OutcomeOwnQueue      = "own_queue"      // it got 503 because its own tenant had all slots of capacity.per_tenant
)

// Ways to authenticate, in [Record].Auth and in the label method of
// sluice_auth_total.
const (
	AuthJWT       = "jwt"
	AuthKey       = "key"
	AuthAnonymous = "anonymous"

	AuthCertificate = "certificate" // of the client, in TLS
	AuthAuthorizer  = "authorizer"  // which has named the caller
	AuthSession     = "session"     // of a browser that has logged in at the gateway
)

// BurstRefused is the field error of a request that the burst of a limit refused, and not its quota.
const BurstRefused = "faster than the burst allows"

// Undocumented is the field error of a request whose path or method validation has rejected.
const Undocumented = "the service's OpenAPI document lacks this path or method"

// SharedSecret ends the field error of a request whose token is signed with HS256 or the like.
const SharedSecret = "which needs a shared secret"

// MaxBodySetting is the name of a route's max_body for [BodyOver].
const MaxBodySetting = "max_body"

// The names for [BodyOver] of the sizes that the firewall inspects, and that are validated.
const (
	InspectedBodySetting = "the route's waf.body or waf.limits.body"
	ValidatedBodySetting = "waf.limits.body for validate: enforce"
)

// BodyOver returns the field error of a request whose body is larger than the size that a setting allows.
func BodyOver(setting, size string) string {
	return "the body exceeds " + setting + ", which is " + size
}

// IsBodyOver reports whether the field error is from [BodyOver] for this setting.
func IsBodyOver(cause, setting string) bool { return strings.HasPrefix(cause, BodyOver(setting, "")) }
