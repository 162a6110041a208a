package trace

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/telemetry"
	"sluice/telemetry/redact"
)

// Explanation explains why a request got its response.
type Explanation struct {
	Node     string          `json:"node"`
	Source   string          `json:"source"` // memory or log
	Request  json.RawMessage `json:"request,omitempty"`
	Notes    []string        `json:"notes,omitempty"`          // hints for the operator
	Because  string          `json:"service_reason,omitempty"` // why the route's request went to this service
	TierFrom string          `json:"tier_source,omitempty"`    // operator, token or default
	Limits   []Limit         `json:"limits,omitempty"`
	Tries    []Attempt       `json:"tries,omitempty"`
	Firewall *Firewall       `json:"firewall,omitempty"`
	Response *Firewall       `json:"firewall_response,omitempty"` // findings in the response
}

// Limit is the decision of one limit.
type Limit struct {
	Policy         string  `json:"policy"`
	Zone           string  `json:"zone,omitempty"`
	Limit          int64   `json:"limit"`
	Remaining      int64   `json:"remaining"`
	Unit           string  `json:"unit,omitempty"`     // absent: requests
	Decimals       uint8   `json:"decimals,omitempty"` // Limit and Remaining are in so many decimal places of Unit
	Corrected      int64   `json:"corrected,omitempty"`
	BillingDay     uint8   `json:"billing_day,omitempty"`
	Reset          float64 `json:"reset_seconds"`
	BurstLimit     int64   `json:"burst_limit,omitempty"`
	BurstRemaining int64   `json:"burst_remaining,omitempty"`
	Wait           float64 `json:"wait_seconds,omitempty"`
	Refused        bool    `json:"refused"`
	ByBurst        bool    `json:"by_burst,omitempty"`
	Shadow         bool    `json:"shadow,omitempty"`
	PerUser        bool    `json:"per_user,omitempty"`
	InHeaders      bool    `json:"decided"`
}

// Attempt is one try at an upstream.
type Attempt struct {
	Upstream string  `json:"upstream"`
	Method   string  `json:"method,omitempty"`
	Path     string  `json:"path,omitempty"`
	At       float64 `json:"at_ms"`
	Took     float64 `json:"took_ms"`
	Status   int     `json:"status,omitempty"`
	Error    string  `json:"error,omitempty"`
}

// Firewall has the findings of the firewall.
type Firewall struct {
	Action   string    `json:"action"`
	Score    int       `json:"score"`
	Limit    string    `json:"limit,omitempty"`
	LongText bool      `json:"long_text,omitempty"`
	Findings []Finding `json:"findings"`
}

// Finding is one rule that matched, with the part of the request and the masked text that it matched.
type Finding struct {
	Rule  int    `json:"rule"`
	Part  string `json:"part,omitempty"`
	Match string `json:"match,omitempty"`
	Text  string `json:"text,omitempty"` // not masked; only the admin API adds it, for those who may see it
}

// Explain returns the redacted content of r and j. The caller adds the request's log line.
func Explain(r *telemetry.Record, j *Request, red *redact.Redactor) *Explanation {
	x := &Explanation{Source: "memory", Because: j.ServiceReason, TierFrom: j.TierSource}
	if advice := r.ProxyMismatch.Advice(r.Client); advice != "" {
		x.Notes = append(x.Notes, advice)
	}
	x.Notes = append(x.Notes, j.Decision.notes()...)
	note := func(format string, args ...any) { x.Notes = append(x.Notes, fmt.Sprintf(format, args...)) }
	if n := j.Neighbour; n.Name != "" {
		note("in the queue of the service %s, it waited %.0f ms while %s held %d of %d slots",
			r.Service, millis(j.Queued), n.Name, n.Slots, n.Capacity)
	} else if own := j.OwnSlots; own.Capacity > 0 {
		note("at the service %s, it waited %.0f ms behind its caller's own requests, which held %d of the %d slots "+
			"that each tenant or anonymous address has on this node; one operation may take %d",
			r.Service, millis(j.Queued), own.Held, own.Capacity, own.ForOperation)
	} else if j.Queued > 0 {
		note("it waited %.1f ms for a slot at the service %s, which was busy", millis(j.Queued), r.Service)
	}
	if j.UnknownTier != "" {
		names := "the credential names"
		if j.TierSource == "operator" {
			names = "an operator has set"
		}
		note("%s the tier %q, which is not configured, so the default tier applies", names, j.UnknownTier)
	}
	if j.OverruledTier != "" && j.TierSource == "operator" {
		note("the token names the tier %q, but an operator has set the tenant's tier, which wins", j.OverruledTier)
	} else if j.OverruledTier != "" {
		note("the token names the tier %q, but a newer token of the tenant names %q, which wins", j.OverruledTier, r.Tier)
	}
	if j.Client != "" {
		note("the token is a machine token without a tenant; to give its client one: "+
			"sluice tenant set TENANT --add-client %q", j.Client)
	}
	if j.Alias != "" {
		note("it was also judged as %s, because a service with a root path runs the same handler for both paths; "+
			"if the handlers differ, give the request's path a route of its own", red.ShortPath(j.Alias))
	}
	if j.HostInDoubt {
		note("the official MCP servers send this status unless the Host header is localhost with a port; "+
			"if that is the cause, add host: localhost:8000 to the service %s", r.Service)
	}
	if j.MayNeedH2C {
		x.Notes = append(x.Notes, h2cCure(r.Service))
	}
	if r.LimitKey != "" {
		note("the limit key is that of the API key %s, which made the request's key", r.LimitKey)
	}
	anonymous := func(c Charge) bool { return c.Name == anonymousLimit }
	if r.Auth == telemetry.AuthJWT && r.Tenant == "" && slices.ContainsFunc(j.Charges, anonymous) {
		note("the token names no tenant where tenant_claim of its issuer looks for one, " +
			"so the limit of anonymous callers applies")
	}
	x.Notes = append(x.Notes, rejectionOf(r).cures()...)
	for _, c := range j.Charges {
		if c.Reserve != "" && c.Wait == 0 {
			limit := strings.TrimSuffix(c.Name, "-"+c.Reserve)
			note("the limit %s is used up, so the request counts in its %s", limit, c.Reserve)
		}
		x.Limits = append(x.Limits, Limit{
			Policy: c.Name, Zone: c.Zone, Unit: c.Unit, Decimals: c.Decimals, Limit: c.Limit, Remaining: c.Remaining,
			Reset: c.ResetAfter.Seconds(), BurstLimit: c.BurstLimit, BurstRemaining: c.BurstRemaining,
			Wait: c.Wait.Seconds(), Refused: c.Wait > 0 && !c.Shadow, ByBurst: c.BurstRefused,
			Shadow: c.Shadow, InHeaders: c.InHeaders, Corrected: c.Corrected, BillingDay: c.BillingDay,
			PerUser: c.PerUser,
		})
	}
	for _, t := range j.Tries {
		x.Tries = append(x.Tries, Attempt{
			Upstream: t.Upstream, Method: t.Method, Path: red.ShortPath(t.Path),
			At: millis(t.Start), Took: millis(t.Duration), Status: t.Status, Error: red.ShortText(t.Error),
		})
	}
	x.Firewall, x.Response = firewall(r.WAF, red), firewall(r.WAFResponse, red)
	return x
}

// maxShownRule is where a note cuts a rule, in bytes, so that an explanation still fits into a response's header.
const maxShownRule = 500

// notes says in words what was decided.
func (d *Decision) notes() (notes []string) {
	verdict := string(d.Verdict)
	if d.Verdict == telemetry.Refused { // metrics and logs keep that word
		verdict = "rejected"
	}
	switch who := "the authorizer " + d.Authorizer; {
	case d.Authorizer == "":
	case d.Cached:
		notes = append(notes, fmt.Sprintf("%s %s it, by an answer from the cache", who, verdict))
	case d.Status == 0:
		notes = append(notes, fmt.Sprintf("%s gave no answer that can be used, after %.1f ms", who, millis(d.Took)))
	case d.Verdict == telemetry.Failed:
		notes = append(notes, fmt.Sprintf("%s failed with %d, after %.1f ms", who, d.Status, millis(d.Took)))
	default:
		notes = append(notes, fmt.Sprintf("%s %s it with %d, after %.1f ms", who, verdict, d.Status, millis(d.Took)))
	}
	rule := d.Rule
	if len(rule) > maxShownRule {
		rule = strings.ToValidUTF8(rule[:maxShownRule], "") + "…"
	}
	switch {
	case d.RuleHolds:
		notes = append(notes, "the route's rule allowed it: "+rule)
	case rule != "":
		notes = append(notes, "the route's rule rejected it: "+rule)
	}
	return notes
}

// firewall returns the findings of the firewall, nil when there are none.
func firewall(w *telemetry.WAFRecord, red *redact.Redactor) *Firewall {
	if w == nil {
		return nil
	}
	x := &Firewall{Action: w.Action, Score: w.Score, Limit: w.Limit, LongText: w.LongText, Findings: []Finding{}}
	for i, rule := range w.Rules {
		f := Finding{Rule: rule}
		if i < len(w.Parts) {
			f.Part = red.ShortText(w.Parts[i])
		}
		if i < len(w.MaskedMatches) {
			f.Match = w.MaskedMatches[i]
		}
		x.Findings = append(x.Findings, f)
	}
	return x
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
