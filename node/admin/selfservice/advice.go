package selfservice

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	steps "sluice/internal/decimal"
	"sluice/node/admin/usageapi"
	"sluice/telemetry"
	"sluice/telemetry/trace"
	"sluice/telemetry/usage"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// advice tells a customer what happened to a request, and what to do. It never quotes the field "error" of the log.
type advice struct {
	Title    string `json:"title"`
	Happened string `json:"happened"`
	Action   string `json:"action,omitempty"`
}

// quotaExceeded is the value of the access log's field "origin" for a request that a rate limit has rejected.
const quotaExceeded = "quota-exceeded"

const (
	askSupport = "If you need more, ask the platform's support."
	tryAgain   = "Send it again after a short wait. If it keeps failing, give the request id to the platform's support."
	correctIt  = "Correct the request before you send it again."
	waitAsTold = "Wait as long as the Retry-After header says, and send it again."
	quoteID    = "If you think that this is a mistake, give the request id to the platform's support."
)

// adviceByOrigin has the advice for each rejection that is not the platform's fault, by the access log's field
// "origin".
var adviceByOrigin = map[string]advice{
	"too-many-at-once": {
		"Too many requests at once", "As many of your requests were in flight as your limit allows.",
		"Send fewer requests at the same time.",
	},
	"abnormal-usage": {
		"Held back", "Requests like this one were held back for a time, after many had been rejected.",
		"Wait as long as the Retry-After header says before you send a request again.",
	},
	"quota-unknown": {"Limit not checked", "The platform could not check your limit. Nothing was used.", tryAgain},
	"blocked":       {"Rejected by a security rule", "A security rule of the platform rejected the request.", quoteID},
	"not-available": {
		"Not available", "The tool, prompt or resource is not part of your tier, or is closed.",
		"Use one that the server lists for you. " + askSupport,
	},
	"no-session": {
		"Session ended", "The MCP session had ended, or was that of another user.", "Connect again.",
	},
	"forbidden": {
		"Permission missing", "The credential lacks a permission, or it is a key for other routes.",
		"Use a credential that has the permissions for this path. The response names them in WWW-Authenticate.",
	},
	"unauthenticated": {"Credential missing", "The request had no valid credential.", "Send a token or an API key."},
	"denied":          {"Access denied", "The platform's access rules do not allow this request.", quoteID},
	"tenant-suspended": { // the suspension is over, because a suspended tenant cannot call this API
		"Account suspended", "Your account was suspended at that time.", "It is active now, so send it again.",
	},
	"tenant-mismatch": {
		"Wrong account", "The tenant header or the domain named another account than the credential.",
		"Use a credential of that account, or leave the header out.",
	},
	"login-failed": {"Log-in failed", "The log-in could not be completed.", "Log in again."},
	"bad-request":  {"Malformed request", "The platform could not read the request.", correctIt},
	"no-route":     {"No such path", "The platform has nothing for you at this host and path.", correctIt},
	"no-operation": {"No such operation", "The API's description does not have this path.", correctIt},
	"method-not-allowed": {
		"Method not allowed", "The path does not take this method.", "Use a method that the Allow header names.",
	},
	"media-type": {
		"Unsupported media type", "The path does not take a body of this type.", "Check the Content-Type header.",
	},
	"target-too-long":  {"Address too long", "The path and query are too long.", "Send a shorter query."},
	"header-too-large": {"Headers too large", "The headers are too large.", "Send fewer headers or cookies."},
	"misdirected": {
		"Wrong connection", "The request came on a connection for another host.", "Send it again on a new connection.",
	},
	quotaExceeded:    {"Limit reached", "A limit was used up.", waitAsTold},
	"body-too-large": {"Body too large", "The body is larger than this path accepts.", "Send less in one request."},
	"client-timeout": {
		"Sent too slowly", "The request did not arrive in time.", "Check your connection, and send it again.",
	},
	"invalid-request": {
		"Not as documented", "The request is not as the API's description says.",
		"Correct the parts that the response lists under errors.",
	},
	"maintenance": {
		"Maintenance", "This part of the platform was being worked on.", "Send the request again later.",
	},
}

// statusClientClosed is in the access log for a client that went away before the response.
const statusClientClosed = 499

func adviceFor(line *loggedRequest) advice {
	if known, ok := adviceByOrigin[line.Origin]; ok {
		return known
	}
	switch {
	case line.Status >= http.StatusInternalServerError, line.Outcome == telemetry.OutcomeFailed,
		line.Outcome == telemetry.OutcomeStopped:
		return advice{"Fault of the platform", "The platform could not complete the request.", tryAgain}
	case line.Status == statusClientClosed:
		return advice{
			"Canceled by the client", "Your client closed the connection before the response.",
			"Give your client a longer timeout.",
		}
	case line.Status == http.StatusTooManyRequests:
		return advice{
			"The API was busy", "The API itself asked you to slow down. No limit of your tier rejected the request.",
			"Wait as long as the Retry-After header says, or else a few seconds, and send it again.",
		}
	case line.Status == http.StatusRequestTimeout || line.Status == http.StatusTooEarly:
		return advice{http.StatusText(line.Status), "The request reached the API too slowly or too early.", tryAgain}
	case line.Status == http.StatusUnauthorized || line.Status == http.StatusForbidden:
		return advice{
			http.StatusText(line.Status), "The API does not allow this request with its credential.",
			"The body of the response says why. " + quoteID,
		}
	case line.Status >= http.StatusBadRequest:
		return advice{
			cmp.Or(http.StatusText(line.Status), "Rejected"), "The API rejected the request.",
			"The body of the response says why. " + correctIt,
		}
	}
	return advice{Title: "Succeeded", Happened: "The request was accepted, and got its response."}
}

// adviceForExpiredKey returns the advice for a request whose key had expired. k is that key as it is now.
func adviceForExpiredKey(k *store.Key, now time.Time) advice {
	a := advice{"API key expired", "The API key “" + k.Name + "” had expired.", "Create a new key, and use that."}
	if k.Expires.IsZero() || k.Expires.After(now) {
		a.Action = "The key has been extended since, so send the request again."
	}
	return a
}

// limitToday is the current state of a rate limit, including prepaid credits and permitted overage.
type limitToday struct {
	hasRoom bool      // the rejected request would be admitted now
	prepaid bool      // only credits give it room
	perUser bool      // it counts each user and each API key
	renews  time.Time // zero: that is not known
}

// todayOf returns the state of the limit that has rejected a request. It is zero if limits lacks that one.
func todayOf(line *loggedRequest, limits []usageapi.Usage) (today limitToday) {
	name := line.limitName()
	for _, u := range limits {
		if cmp.Or(u.Of, u.Policy) != name {
			continue
		}
		cost := int64(1)
		if u.Unit == "" {
			cost = max(cost, line.Cost)
		}
		today.hasRoom = today.hasRoom || u.Remaining >= cost
		switch u.Reserve {
		case "":
			today.prepaid = u.Limit == 0
			today.renews = u.Reset
		case usage.Overage:
			today.prepaid = false
		}
	}
	return today
}

// adviceForLimit returns the advice for a request that a rate limit has rejected. decided is the limiter's decision
// from the request's trace, or nil if no node has that trace any more. mayExceedKey is false for a customer who
// calls with an API key, because the keys that it makes share its limit.
func adviceForLimit(line *loggedRequest, decided *trace.Limit, today limitToday, mayExceedKey bool) advice {
	name := line.limitName()
	limit, more := "Your tier's limit “"+name+"”", askSupport
	route, ofRoute := strings.CutPrefix(name, plan.RoutePrefix)
	kind, named, _ := strings.Cut(name, ":")
	switch {
	case named != "" && (kind == "tool" || kind == "prompt" || kind == "resource"):
		limit = "The limit of the " + kind + " " + named
	case ofRoute:
		limit = "The limit of the route " + route
	case today.perUser:
		limit = "This user's own limit"
		if line.Key != "" {
			limit = "This API key's limit “" + name + "”"
		}
		more = "This limit does not affect other users and API keys. " + more
	case name == "tenant":
		limit = "Your tier's quota"
	case line.Maker != "":
		limit = "The limit that this API key shares with the key that made it (" + line.Maker + ")"
	case name == "key":
		limit = "The API key's own limit"
		if mayExceedKey {
			more = "If you need more, create a key with a higher limit."
		}
	}
	if line.byBurst() {
		return advice{"Too fast", limit + " does not allow requests at this speed.", "Spread your requests over time."}
	}
	state := " was used up."
	hadQuota := name == line.Limit && line.LimitSize > 0 // the limit may have become prepaid since
	switch {
	case today.prepaid && !hadQuota:
		state = " is prepaid, and you had too few credits."
	case decided != nil && name == line.Limit:
		unit := cmp.Or(decided.Unit, requestsUnit)
		if decided.Limit == 1 && decided.Unit == "" {
			unit = "request"
		}
		limit += " of " + steps.String(decided.Limit, decided.Decimals) + " " + unit
	}
	a := advice{Title: "Limit reached", Happened: limit + state + " The request was not processed, and cost nothing."}
	switch {
	case today.hasRoom:
		a.Action = "The limit has room now, so send the request again."
	case today.prepaid:
		a.Action = "Buy credits, and send it again."
	default:
		a.Action = waitAsTold + " " + more
	}
	return a
}
