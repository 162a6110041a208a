package alert

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"sluice/conf"
	"sluice/telemetry/series"
)

// The kinds of rules, with the value that each one measures.
const (
	Outage          = "outage"           // share of the customers with a vote that are cut off
	ErrorRate       = "error_rate"       // share of responses that are 5xx
	P50             = "p50"              // median of the request times, in seconds
	P90             = "p90"              // likewise, the 90th percentile
	P95             = "p95"              // likewise, the 95th percentile
	P99             = "p99"              // likewise, the 99th percentile
	Traffic         = "traffic"          // requests, as a share of the baseline of this hour
	AuthFailures    = "auth_failures"    // responses with 401: per second, or as a share
	LimitViolations = "limit_violations" // responses with 429: per second, or as a share
	UpstreamDown    = "upstream_down"    // number of nodes that regard the upstream as unhealthy or ejected
	NodeLost        = "node_lost"        // 1 for a member that died
	RedisDown       = "redis_down"       // number of nodes that Redis does not respond
	StoreDown       = "store_down"       // number of nodes that the database does not respond
	Certificate     = "certificate"      // seconds until the certificate expires
	ACME            = "acme"             // how often in a row a certificate could not be obtained
	DomainGivenUp   = "domain_given_up"  // 1 for a domain of a tenant that was given up within the last day
	Disk            = "disk"             // share of a node's disk that is used

	ErrorRise        = "error_rise"        // share of 5xx, as a multiple of that in the same series' past
	LatencyRise      = "latency_rise"      // 95th percentile, likewise
	ClientErrors     = "client_errors"     // share of 4xx except 401 and 429, minus that of up to a day before
	AuthRise         = "auth_rise"         // share of 401, as a multiple of that of up to a day before
	Attacks          = "attacks"           // requests that the firewall or a ban stops, and new bans, per minute
	Bans             = "bans"              // addresses that the detector banned within ten minutes
	CredentialBanned = "credential_banned" // 1 for a credential that the detector has banned
	Bypass           = "bypass"            // seconds since an operator bypassed limits
	Memory           = "memory"            // share of a node's memory that is used
	OpenFiles        = "open_files"        // share of the files that a node may open
	ConfigRefused    = "config_refused"    // number of nodes that refused their configuration
	ConfigDrift      = "config_drift"      // configurations beyond the first among the nodes of a version
	LogsDropped      = "logs_dropped"      // lines of a log that a node dropped within a minute
	LimitsAlone      = "limits_alone"      // number of nodes that cannot reach the authority of limits
	Budget           = "budget"            // share of a tenant's budget that is spent
	Degraded         = "degraded"          // number of nodes on which a component does not work
	Billing          = "billing"           // events of an export that are overdue, or that its receiver does not take
	BillingID        = "billing_id"        // events of an export whose tenants have no billing id

	CertificateExpired = "certificate_expired" // number of nodes that have given a client the expired certificate
	LimitsLost         = "limits_lost"         // number of nodes with quotas that are closed, because counts were lost

	// Signals without rules, which are used to find outliers.
	UpstreamErrors = "upstream_errors" // exchanges with an upstream that failed within a minute
	AddressAttacks = "address_attacks" // recent attacks from one address
	NetworkGuesses = "network_guesses" // credentials from one network that were rejected lately
	AgentGuesses   = "agent_guesses"   // the same, by one program
)

var quantiles = map[string]float64{P50: .5, P90: .9, P95: .95, P99: .99}

// seriesOf has the series that a rule measures, by its field By.
var seriesOf = map[string]series.Kind{
	"": series.Total, "route": series.Route, "tenant": series.Tenant,
	"operation": series.Operation, "tenant,route": series.TenantRoute,
}

// Rule is a condition for an alert.
type Rule struct {
	conf.AlertRule
	Source string // default, file or database
}

// onRequests reports whether the rule measures requests.
func (r *Rule) onRequests() bool {
	switch r.Kind {
	case ErrorRate, P50, P90, P95, P99, Traffic, AuthFailures, LimitViolations, ErrorRise, LatencyRise:
		return true
	}
	return false
}

// seriesKinds returns the kinds of series that a rule on requests looks at. Without by, a rise looks at routes,
// operations, and tenants on routes.
func (r *Rule) seriesKinds() []series.Kind {
	if isRise(r.Kind) && r.By == "" {
		return []series.Kind{series.Route, series.Operation, series.TenantRoute}
	}
	return []series.Kind{seriesOf[r.By]}
}

// Periods has the kinds of series that are needed of the last requests, by the length of the period.
type Periods map[time.Duration][]series.Kind

func (p Periods) add(d time.Duration, kinds []series.Kind) {
	for _, kind := range kinds {
		if !slices.Contains(p[d], kind) {
			p[d] = append(p[d], kind)
		}
	}
}

// Signal is a value that a node reports beside its requests, for the kinds from UpstreamDown on.
type Signal struct {
	Kind   string            `json:"k"`
	Labels map[string]string `json:"l,omitempty"`
	Value  float64           `json:"v"`
}

// knownToAll has the kinds whose values are the same on all nodes.
var knownToAll = map[string]bool{
	NodeLost: true, Bans: true, CredentialBanned: true, Bypass: true, ACME: true, Budget: true, DomainGivenUp: true,
	Billing: true, BillingID: true, CredentialSuspected: true,
}

// MergeSignals merges the signals of several nodes. Values are added, with two exceptions: for a certificate,
// the one that expires first counts, and a value that all nodes know counts once.
func MergeSignals(lists ...[]Signal) []Signal {
	at := map[string]int{}
	var all []Signal
	for _, list := range lists {
		for _, s := range list {
			id := identify(s.Kind, s.Labels)
			i, seen := at[id]
			switch {
			case !seen:
				at[id] = len(all)
				all = append(all, s)
			case s.Kind == Certificate:
				all[i].Value = min(all[i].Value, s.Value)
			case knownToAll[s.Kind]: // counts once, however many nodes report it
				all[i].Value = max(all[i].Value, s.Value)
			default:
				all[i].Value += s.Value
			}
		}
	}
	return all
}

// Measurements are what the nodes of the cluster report at one moment.
type Measurements struct {
	Reports map[time.Duration]*series.Report // key: the length of the period
	Signals []Signal                         // of all nodes, merged
	pasts   map[time.Duration]*series.Report // what rises are compared with; key: Rule.Over
	Partial bool                             // a node that is not known to be lost did not respond

	Minute, Day series.Point // all requests of the last minute, and of the last 24 hours

	Customers *Customers // nil: they were not counted
	narrow    narrowFaults

	// Minority is the name of the evaluating node if it reaches at most half of the members, else "".
	Minority string
}

// Sample is one value that a rule is compared with.
type Sample struct {
	Labels  map[string]string
	Value   float64
	Usual   float64       // of a rise: see [Alert.Usual]
	Covered time.Duration // by the requests that the value is of; 0: it is not of requests

	Customers *Customers // of an outage
	isNarrow  bool       // it begins no alert: see [narrowFaults]
	isOverdue bool       // its alert fires at once: likewise
	failures  uint64     // how many of the requests got a 5xx

	ReportedBy string // see [Alert.ReportedBy]
}

// samples returns the rule's values. baselineRate is the usual number of requests per second at this hour, or
// 0 when it is not known. Values that cannot be computed, because there are too few requests, are left out.
func (r *Rule) samples(l *Measurements, baselineRate float64) (samples []Sample) {
	if r.Kind == Outage {
		return l.Customers.samples()
	}
	if !r.onRequests() {
		return r.signalSamples(l)
	}
	report := l.Reports[r.Over]
	if report == nil || report.Covered <= 0 {
		return nil
	}
	add := func(p *series.Point, labels map[string]string) {
		if v, ok := r.value(p, report.Covered, baselineRate); ok {
			samples = append(samples,
				Sample{Labels: clipped(labels), Value: v, Covered: report.Covered, failures: p.Classes[series.Class5xx]})
		}
	}
	if seriesOf[r.By] == series.Total {
		add(pointOf(report, series.Key{Kind: series.Total}), nil)
		return samples
	}
	for k, p := range report.Series {
		if r.covers(k) {
			add(p, labelsOf(k))
		}
	}
	if r.Name == tenantErrors {
		samples = slices.AppendSeq(samples, maps.Values(l.narrow.samples))
	}
	return samples
}

// LostCounts is the component that is degraded while quotas are closed because their counts were lost. Rules of
// [LimitsLost] read its signal of [Degraded].
const LostCounts = "limits lost"

func isLostCounts(kind string, labels map[string]string) bool {
	return kind == Degraded && labels["what"] == LostCounts
}

// signalSamples returns the values of a rule that does not measure requests.
func (r *Rule) signalSamples(l *Measurements) (samples []Sample) {
	for _, s := range l.Signals {
		switch {
		case r.Kind == LimitsLost && isLostCounts(s.Kind, s.Labels):
			samples = append(samples, Sample{Value: s.Value})
		case s.Kind != r.kindFor(s.Labels):
		case s.Kind == NodeLost:
			samples = append(samples, Sample{Labels: clipped(s.Labels), Value: s.Value, ReportedBy: l.Minority})
		default:
			samples = append(samples, Sample{Labels: clipped(s.Labels), Value: s.Value})
		}
	}
	return samples
}

// labelsOf returns the labels for the subject of a series.
func labelsOf(k series.Key) map[string]string {
	a, b := series.Parts(k.Name)
	switch k.Kind {
	case series.Tenant:
		return map[string]string{"tenant": k.Name}
	case series.TenantRoute:
		return map[string]string{"tenant": a, "route": b}
	case series.Operation:
		return map[string]string{"service": a, "operation": b}
	}
	return map[string]string{"route": k.Name}
}

// value returns the rule's value for the requests in p; ok is false when there are too few.
func (r *Rule) value(p *series.Point, covered time.Duration, baselineRate float64) (v float64, ok bool) {
	n := p.Requests()
	if r.Kind == Traffic {
		if baselineRate*covered.Seconds() < float64(max(r.Requests, 1)) || covered < r.Over {
			return 0, false // too little data for a comparison
		}
		return float64(n) / covered.Seconds() / baselineRate, true
	}
	if n == 0 || n < r.Requests {
		return 0, false
	}
	var of uint64
	switch r.Kind {
	case ErrorRate:
		return float64(p.Classes[series.Class5xx]) / float64(n), true
	case AuthFailures:
		of = p.Unauthenticated
	case LimitViolations:
		of = p.Limited
	default:
		return p.Latency.Quantile(quantiles[r.Kind]).Seconds(), true
	}
	if r.Share {
		return float64(of) / float64(n), true
	}
	return float64(of) / covered.Seconds(), true
}

// maxLabel is the maximum length of a label in bytes of JSON. With it, an alert with two labels fits into a
// replicated entry.
const maxLabel = 100

// clipped returns the labels cut to maxLabel, between characters.
func clipped(labels map[string]string) map[string]string {
	limit := maxLabel
	if isSuspicion(labels) {
		limit = maxSuspectedTarget
	}
	out := maps.Clone(labels)
	for name, value := range out {
		out[name] = cut(value, limit)
	}
	return out
}

// cut returns the beginning of text that has at most limit bytes in JSON.
func cut(text string, limit int) string {
	size := 0
	for i, c := range text {
		size += jsonSize(c)
		if size > limit {
			return text[:i]
		}
	}
	return text
}

// shortened is cut for a text that people read: it shows that something is missing.
func shortened(text string, limit int) string {
	if short := cut(text, limit); short != text {
		return short + "…"
	}
	return text
}

// jsonSize returns the number of bytes of a character as encoding/json writes it.
func jsonSize(c rune) int {
	switch {
	case c < ' ', c == '<', c == '>', c == '&', c == '\u2028', c == '\u2029', c == utf8.RuneError, c == 0x7f:
		return 6
	case c == '"', c == '\\':
		return 2
	}
	return utf8.RuneLen(c)
}

// identify returns an id for a rule or kind with these labels. It is the same on every node.
func identify(of string, labels map[string]string) string {
	h := sha256.New()
	h.Write([]byte(of))
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		h.Write([]byte("\x00" + name + "\x00" + labels[name]))
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}
