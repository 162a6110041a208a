package alert

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/telemetry/outage"
)

// leastCutOff is how many customers must be cut off before an outage begins, so that no single account can page.
const leastCutOff = 3

// leftoverTime is how long fewer customers than that, who are no majority, keep an outage open. They may stay cut off
// for their own reasons, and the open alert would hide the next outage. With less time, partial outages flap.
const leftoverTime = 10 * time.Minute

// maxPatternBytes bounds the JSON of a pattern, so that the alert fits a replicated entry.
const maxPatternBytes = 100

// failingHandshakes begins the cause of an outage whose requests never arrive.
const failingHandshakes = "their TLS handshakes fail at the listener "

// Customers are the details of an alert of the kind [Outage].
type Customers struct {
	Voters int `json:"voters"`  // the active customers that are usually answered
	CutOff int `json:"cut_off"` // those of them that get no answer

	// Why says in words what happens to most of these. Status and Pattern select their requests in the access log.
	Why     string `json:"why,omitempty"`
	Status  string `json:"status,omitempty"`
	Pattern string `json:"pattern,omitempty"`
}

// NewCustomers describes a census. loaded is when a node has last loaded its configuration.
func NewCustomers(census outage.Census, loaded time.Time) *Customers {
	c := &Customers{Voters: census.Voters, CutOff: census.CutOff}
	cause := census.Cause
	service := cut(cause.Service, maxLabel)
	switch {
	case cause.Fate == outage.GaveUp && service == "":
		c.Why, c.Status = "they give up waiting", "499"
	case cause.Fate == outage.GaveUp:
		c.Why, c.Status = "they give up waiting for the service "+service, "499"
	case cause.Fate == outage.Failed:
		c.Why, c.Status = "the service "+service+" fails"+inBrackets(cause.Error), "5xx"
	case cause.Fate == outage.Unconnected:
		c.Why = failingHandshakes + cut(cause.Listener, maxLabel) + inBrackets(cause.Reason)
	case cause.Fate == outage.Denied:
		c.Status, c.Pattern = strconv.Itoa(cause.Status), fieldPattern("origin", "upstream")
		c.Why = "the service " + service + ", not sluice, rejects them with " + c.Status
	case cause.Fate == outage.Rejected && cause.Limit != "":
		c.Status, c.Pattern = strconv.Itoa(cause.Status), fieldPattern("limit", cause.Limit)
		limit := cut(cause.Limit, maxLabel)
		c.Why = "sluice rejects them with " + c.Status + ", because the limit " + limit + " of all callers is used up"
		if len(must.JSON(c.Pattern)) > maxPatternBytes {
			c.Pattern = fieldPattern("origin", cause.Error)
		}
	case cause.Fate == outage.Rejected:
		c.Status, c.Pattern = strconv.Itoa(cause.Status), fieldPattern("origin", cause.Error)
		c.Why = fmt.Sprintf("sluice rejects them with %d %s%s; the last reload or start was at %s UTC",
			cause.Status, cause.Error, inBrackets(cause.Reason), loaded.UTC().Format(time.DateTime))
	}
	return c
}

func inBrackets(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// samples returns the share of the voters that are cut off, unless there is no voter. c may be nil.
func (c *Customers) samples() []Sample {
	if c == nil || c.Voters == 0 {
		return nil
	}
	return []Sample{{Value: float64(c.CutOff) / float64(c.Voters), Customers: c}}
}

// areTooFew reports whether too few customers are cut off for an alert to begin. c may be nil.
func (c *Customers) areTooFew() bool { return c != nil && c.CutOff < leastCutOff }

// aboutCustomers describes an outage.
func (a *Alert) aboutCustomers() string {
	c := a.Customers
	switch {
	case a.Kind != Outage:
		return ""
	case c == nil: // the stored history has such alerts from 0.9.0
		return percent(a.Value) + " of the customers that are usually answered get no answer"
	}
	text := fmt.Sprintf("%d of %d customers that are usually answered get no answer", c.CutOff, c.Voters)
	if c.Why != "" {
		text += ": " + c.Why
	}
	return text
}

// guide returns the guide of the alert's kind. That of an outage shows the requests with its commonest cause.
func (a *Alert) guide() guide {
	c := a.Customers
	if c != nil && strings.HasPrefix(c.Why, failingHandshakes) { // the access log has no line of them
		return guide{page: "cluster", command: "sluice status"}
	}
	if c != nil && c.Status != "" {
		filter := url.Values{"status": {c.Status}}
		if c.Pattern != "" {
			filter.Set("q", c.Pattern)
		}
		return guide{page: "requests?" + filter.Encode(), status: c.Status}
	}
	return guides[a.Kind]
}

// HasOutage reports whether an alert of the kind [Outage] is pending or fires.
func (e *Evaluator) HasOutage() bool {
	for _, a := range decode[Alert](e.o.Replicated.All(alertKind)) {
		if a.Kind == Outage && a.isOpen() {
			return true
		}
	}
	return false
}
