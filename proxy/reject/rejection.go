package reject

import (
	"errors"
	"strconv"
	"time"

	"sluice/conf"
	"sluice/internal/problem"
	"sluice/telemetry"
)

// Rejection is the gateway's own error response. All but Cause is public.
type Rejection struct {
	Code      *Code
	Detail    string        // replaces that of Code
	Challenge string        // WWW-Authenticate
	Retry     time.Duration // Retry-After, if above 0
	Page      *Page         // for browsers; nil: the one for the status
	Link      Link          // where a browser logs in
	Limit     *problem.Limit
	Faults    []problem.Fault
	Reply     *Reply // in place of the problem; nil: none
	Cause     error

	FastAPI bool // Faults are sent in the form of FastAPI, and not as a problem
	NotRPC  bool // the body is no call of gRPC or Connect, whatever its media type
	Unread  bool // see UnreadBody
}

// Reply is a rejection as a JSON message of the route's protocol. Logs and metrics still have the status of its code.
type Reply struct {
	Status int
	JSON   []byte
}

// New returns a rejection without further details.
func New(c *Code) *Rejection { return &Rejection{Code: c} }

// Because returns a rejection with a cause for the access log.
func Because(c *Code, cause error) *Rejection { return &Rejection{Code: c, Cause: cause} }

// UnreadBody rejects a request whose body could not be read. The reader cannot know whether the firewall, the size
// limit, a timeout or the client ended the body, so the pipeline finds the exact code.
func UnreadBody(cause error) *Rejection {
	return &Rejection{Code: BadRequest, Cause: cause, Unread: true}
}

// Overload rejects a request for which the gateway has no memory.
func Overload(cause error) *Rejection {
	return &Rejection{Code: Overloaded, Retry: time.Second, Cause: cause}
}

// BodyOver rejects a body of more than limit bytes. Only operators learn which setting has that limit.
func BodyOver(setting string, limit int64) *Rejection {
	return &Rejection{
		Code: BodyTooLarge, Detail: "The request body is larger than " + LimitText(limit) + ".",
		Cause: errors.New(telemetry.BodyOver(setting, conf.Size(limit).String())),
	}
}

// OverMaxBody is [BodyOver] for a route's max_body.
func OverMaxBody(limit int64) *Rejection {
	return BodyOver(telemetry.MaxBodySetting, limit)
}

// LimitText names a limit of the body for the client.
func LimitText(limit int64) string {
	bytes := strconv.FormatInt(limit, 10)
	size := bytes + " bytes"
	if short := conf.Size(limit).String(); short != bytes+"B" {
		size = short + " (" + size + ")"
	}
	return "the limit of " + size + " on this route"
}

// Ambiguous rejects a request that a service could read as another one, for which other rules apply.
var Ambiguous = &Rejection{
	Code: BadRequest,
	Detail: "Some services would read this request as one for which other rules hold here: " +
		"leave path parameters (;…) and encoded slashes out, do not repeat the prefix of the path, " +
		"and send the method itself rather than in a header. " +
		"The setting encoded_slash of the listener decides about slashes.",
}
