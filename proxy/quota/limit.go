package quota

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

// rateLimit is a compiled limit, with its texts for clients.
type rateLimit struct {
	*plan.Limit           // from which it is compiled
	size            int64 // in steps, as it was sold
	rule            *limiter.Rule
	metrics         *telemetry.LimitMetrics
	limitHeader     []string // X-RateLimit-Limit
	policyField     string   // in RateLimit-Policy: "tenant";q=1000;w=3600; for a calendar period only up to w
	policyFieldRest string   // for a calendar period: the part after w
	fieldName       string   // its name as a String of a structured field: "tenant"
	burstFieldName  string   // the burst's: "tenant-burst"
	period          conf.Period
	unitHeader      []string          // X-RateLimit-Unit; nil: it counts requests
	concurrent      *concurrencyLimit // nil: any number of requests may be in flight

	next   *rateLimit // the reserve that is charged when this limit is used up; nil: none
	closed bool       // it is used up whatever the limiter counts; its rule has at least one token all the same

	usageUnits atomic.Pointer[reserveUnits] // see unitsIn; nil: it has not paid as a reserve yet
	refunds    atomic.Pointer[limiter.Rule] // see refundRule; nil: no request has failed yet
}

// compile compiles a limit with its reserves.
func (n *Node) compile(l plan.Limit) (*rateLimit, error) {
	out, err := n.compileAlone(&l)
	for i, last := 0, out; i < len(l.Reserves) && err == nil; i++ {
		last.next, err = n.compileAlone(&l.Reserves[i])
		last = last.next
	}
	return out, err
}

func (n *Node) compileAlone(l *plan.Limit) (*rateLimit, error) {
	rule, err := n.compileRule(l)
	if err != nil {
		return nil, err
	}
	size := l.InSteps()
	p := &rateLimit{Limit: l, size: size.Requests, period: size.Per, rule: rule, metrics: n.Metrics.Limit(l.Name)}
	savedAsSpent := l.Credit != nil && plan.Steps(l.Credit.Saved.Before+l.Credit.Saved.Since, l.Unit) >= p.size
	p.closed = savedAsSpent || l.Corrected >= p.size
	p.compileHeaders()
	if size.Concurrent > 0 {
		p.concurrent = n.compileConcurrency(l.Name, size.Concurrent)
	}
	return p, nil
}

// compileRule compiles a limit for the limiter. A count cannot be changed, so a correction moves the limit instead.
func (n *Node) compileRule(l *plan.Limit) (*limiter.Rule, error) {
	counted := l.InSteps()
	mayBeEmpty := l.OfTier != nil || l.Credit != nil || l.Corrected != 0 // see rateLimit.closed
	if mayBeEmpty {
		counted.Requests = min(max(1, counted.Requests-l.Corrected), limiter.MaxRequests)
	}
	rule, err := limiter.CompileRevision(l.Count, counted, l.Revision)
	if err != nil {
		return nil, err
	}
	if counted.TimeZone == "" { // a month without a time zone is that of invoices
		rule = rule.InZones(&n.monthZones)
	}
	if l.BillingDay != 0 {
		rule = rule.FromDay(l.BillingDay)
	}
	if l.Credit != nil && l.Credit.Saved.Since > 0 {
		rule = rule.WithSpent(plan.Steps(l.Credit.Saved.Since, l.Unit))
	}
	return rule, nil
}

func (l *rateLimit) compileHeaders() {
	l.limitHeader = []string{decimal.String(l.size, l.Unit.Decimals)}
	l.fieldName, l.burstFieldName = fieldString(l.Name), fieldString(l.Name+burstSuffix)
	l.policyField = l.fieldName + ";q=" + itoa(l.size)
	if l.Unit.Name != "" {
		l.unitHeader = []string{l.Unit.Name}
		l.policyField += ";qu=" + fieldString(plan.StepName(l.Unit))
	}
	if size, interval := l.rule.Burst(); size > 0 {
		refill := time.Duration(size) * interval
		l.policyFieldRest = ", " + l.burstFieldName + ";q=" + itoa(size) + ";w=" + itoa(header.Seconds(refill))
	}
	if l.period.Calendar() {
		return
	}
	if l.Credit == nil { // a credit does not renew
		l.policyField += ";w=" + itoa(header.Seconds(l.period.Std()))
	}
	l.policyField += l.policyFieldRest
	l.policyFieldRest = ""
}

// burstSuffix is added to the name of a limit to name its burst.
const burstSuffix = "-burst"

// fieldString writes a name as a String of a structured field (RFC 9651 §3.3.3), which allows only printable
// ASCII. A name with other characters is percent-encoded, in UTF-8.
func fieldString(name string) string {
	plain := !strings.ContainsFunc(name, func(c rune) bool { return c < ' ' || c > '~' })
	var b []byte
	for _, c := range []byte(name) {
		if !plain && (c <= ' ' || c > '~' || c == '%') {
			b = fmt.Appendf(b, "%%%02X", c)
		} else {
			b = append(b, c)
		}
	}
	return strconv.Quote(string(b)) // of printable ASCII, it escapes only " and \
}

// periodWords has the windows whose length has a word of its own.
var periodWords = map[time.Duration]string{
	time.Second: "second", time.Minute: "minute", time.Hour: "hour", 24 * time.Hour: "day",
}

// windowText names the window of l: hour, minute, 90s, month.
func (l *rateLimit) windowText() string {
	return cmp.Or(periodWords[l.period.Std()], l.period.String())
}

func itoa(n int64) string { return strconv.FormatInt(n, 10) }
