package conf

import (
	"math"
	"slices"
	"strings"
	"time"
)

// AlertRule is the parsed condition of an alert.
type AlertRule struct {
	Name     string
	Kind     string // what is measured: a key of alertKinds
	Text     string // the condition as the operator wrote it
	Severity string // page, ticket or info

	By   string // route, tenant, operation or tenant,route: one alert for each; empty: one for all traffic
	Only string // only this route or tenant

	Fire, Clear AlertBound
	Share       bool // for kinds with both units: a share of requests, not a rate

	Over     time.Duration // how far back requests count
	Requests uint64        // with fewer requests in that time, the rule does not apply

	// Widespread says that an alert of a route needs five failures, and more than those of one tenant.
	Widespread bool
}

// AlertBound is a bound of a value, and how long the value has to be beyond it.
type AlertBound struct {
	Below, Equal bool
	Value        float64 // shares as 0.05, times in seconds
	For          time.Duration
}

// Matches reports whether v is beyond the bound.
func (b *AlertBound) Matches(v float64) bool {
	switch {
	case v == b.Value:
		return b.Equal
	case b.Below:
		return v < b.Value
	}
	return v > b.Value
}

// CanFire reports whether the measured value can be beyond the rule's bound.
func (r *AlertRule) CanFire() bool {
	least, most := 0.0, math.Inf(1)
	switch r.Kind {
	case "outage", "error_rate", "disk", "memory", "open_files", "node_lost", "credential_banned", "domain_given_up":
		most = 1
	case "auth_failures", "limit_violations":
		if r.Share {
			most = 1
		}
	case "client_errors": // the difference of two shares
		least, most = -1, 1
	case "certificate": // it may have expired
		least = math.Inf(-1)
	}
	return r.Fire.Matches(least) || r.Fire.Matches(most)
}

// AlertSeverities are the severities of alerts, lowest first.
var AlertSeverities = []string{"info", "ticket", "page"}

// alertKind says what a rule of one kind may contain.
type alertKind struct {
	units  string // of the bound, as hints show them; empty: a plain number, and "> 0" where a rule has no bound
	scoped bool   // may have by and of, over and min
}

var alertKinds = map[string]alertKind{
	"outage":           {units: "%"},
	"error_rate":       {units: "%", scoped: true},
	"p50":              {units: "ms", scoped: true},
	"p90":              {units: "ms", scoped: true},
	"p95":              {units: "ms", scoped: true},
	"p99":              {units: "ms", scoped: true},
	"traffic":          {units: "%"},
	"auth_failures":    {units: "%, /s", scoped: true},
	"limit_violations": {units: "%, /s", scoped: true},
	"upstream_down":    {},
	"node_lost":        {},
	"redis_down":       {},
	"store_down":       {},
	"certificate":      {units: "d"},
	"acme":             {},
	"domain_given_up":  {},
	"disk":             {units: "%"},

	"error_rise":        {units: "%", scoped: true},
	"latency_rise":      {units: "%", scoped: true},
	"client_errors":     {units: "%"},
	"auth_rise":         {units: "%"},
	"attacks":           {},
	"bans":              {},
	"credential_banned": {},
	"bypass":            {units: "h"},
	"memory":            {units: "%"},
	"open_files":        {units: "%"},
	"config_refused":    {},
	"config_drift":      {},
	"logs_dropped":      {},
	"limits_alone":      {},
	"budget":            {units: "%"},
	"degraded":          {},
	"billing":           {},
	"billing_id":        {},

	"certificate_expired": {},
	"limits_lost":         {},
}

// DefaultAlertRules apply unless the configuration has rules with the same names.
var DefaultAlertRules = map[string]string{
	"outage":           "> 50% for 2m until < 25% for 2m severity page",
	"error_rate":       "by route > 5% for 2m until < 2.5% for 2m widespread severity page",
	"p99":              "by route > 5s for 5m until < 4s for 5m severity ticket",
	"traffic_high":     "traffic > 300% for 10m until < 200% for 10m severity ticket",
	"traffic_low":      "traffic < 25% for 10m until > 50% for 10m severity ticket",
	"auth_failures":    "> 20% for 5m until < 10% for 5m severity ticket",
	"limit_violations": "by tenant > 20% for 5m until < 10% for 5m severity info",
	"upstream_down":    "> 0 for 1m severity page",
	"node_lost":        "> 0 for 1m severity page",
	"redis_down":       "> 0 for 1m severity ticket",
	"store_down":       "> 0 for 1m severity ticket",
	"certificate":      "< 7d for 10m severity ticket",
	"acme":             "> 0 for 5m severity ticket",
	"domain_given_up":  "> 0 severity ticket",
	"disk":             "> 90% for 10m until < 85% for 10m severity page",

	"tenant_errors":     "error_rate by tenant,route > 5% for 2m until < 2.5% severity ticket",
	"operation_errors":  "error_rate by operation > 5% for 2m until < 2.5% severity ticket",
	"error_rise":        "> 500% for 2m until < 200% for 1m severity ticket",
	"latency_rise":      "> 200% for 3m until < 150% for 2m severity ticket",
	"client_errors":     "> 20% for 1m until < 10% for 5m severity ticket",
	"auth_rise":         "> 500% for 1m until < 200% for 5m severity ticket",
	"attacks":           "> 10 for 1m until < 5 for 5m severity ticket",
	"bans":              "> 10 for 1m until < 5 for 5m severity ticket",
	"credential_banned": "> 0 severity ticket",
	"bypass":            "> 1h severity ticket",
	"memory":            "> 90% for 5m until < 85% for 5m severity page",
	"open_files":        "> 80% for 5m until < 70% for 5m severity page",
	"config_refused":    "> 0 for 1m severity ticket",
	"config_drift":      "> 0 for 10m severity ticket",
	"logs_dropped":      "> 0 for 1m severity ticket",
	"limits_alone":      "> 0 for 1m severity ticket",
	"budget":            "> 90% for 1m until < 80% severity info",
	"degraded":          "> 0 for 1m severity ticket",
	"billing":           "> 0 for 2m severity ticket",
	"billing_id":        "> 0 for 30m severity ticket",

	"certificate_expired": "> 0 for 3m until <= 0 for 5m severity page",
	"limits_lost":         "> 0 for 1m severity page",
}

// laterDefaults are the default rules that 0.9.0 lacks, so that users may have own rules with these names. Each is
// named after its kind.
var laterDefaults = []string{"certificate_expired", "limits_lost", "outage"}

// HidesDefault reports whether the rule is a user's own one, whose name a default rule of another kind has got since.
// It keeps its meaning and its severity, and that default rule is not in force.
func (r *AlertRule) HidesDefault() bool {
	return r.Kind != r.Name && slices.Contains(laterDefaults, r.Name)
}

// defaultSeverity returns the severity for a rule without its own: that of the default rule which it replaces.
func (r *AlertRule) defaultSeverity() string {
	_, severity, ok := strings.Cut(DefaultAlertRules[r.Name], "severity ")
	if !ok || r.HidesDefault() {
		return "ticket"
	}
	return severity
}

// Limits of a rule, which keep its alerts small enough to be sent to every node.
const (
	maxAlertName = 64
	maxAlertText = 256
	maxAlertOver = 24 * time.Hour
)

// AlertOff is the text of a rule that disables the default rule of the same name.
const AlertOff = "off"
