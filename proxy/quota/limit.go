package quota

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
)

// Names of limits, in headers and metrics.
const (
	tenantLimitName    = conf.QuotaName
	keyLimitName       = "key"
	anonymousLimitName = "anonymous"
	routeLimitPrefix   = "route:"
)

// rateLimit is a compiled limit, with its name and its texts for clients.
type rateLimit struct {
	name            string
	rule            *limiter.Rule
	metrics         *telemetry.LimitMetrics
	limitHeader     []string // X-RateLimit-Limit
	policyField     string   // in RateLimit-Policy: "tenant";q=1000;w=3600; for a calendar period only up to w
	policyFieldRest string   // for a calendar period: the part after w
	fieldName       string   // its name as a String of a structured field: "tenant"
	burstFieldName  string   // the burst's: "tenant-burst"
	windowText      string   // hour, minute, 90s, month
	period          conf.Period
	unit            conf.Unit // of its count
	unitHeader      []string  // X-RateLimit-Unit; nil: it counts requests
	ofRoute         bool
	concurrent      *concurrencyLimit // nil: any number of requests may be in flight

	source     limitSource
	ofTier     *conf.TierLimit // nil: it is not one of a tier's limits
	next       *rateLimit      // the reserve that is charged when this limit is used up; nil: none
	reserve    *reserve        // nil: it is none
	corrected  int64           // steps that operators have added to the use; the rule has so many fewer
	billingDay uint8           // on which its months begin; 0: the tenant has none, or the window is no month

	refunds atomic.Pointer[limiter.Rule] // see refundRule; nil: no request has failed yet
}

// limitSource has the inputs from which a limit is compiled.
type limitSource struct {
	name     string
	count    string     // limits with the same one count together
	limit    conf.Limit // in steps of the unit
	unit     conf.Unit
	revision uint64

	mayBeEmpty bool // its size may be 0, for a plan that is prepaid or billed from the first request
}

// shownUnit returns the unit of a decision's numbers if l has made it. A burst counts requests.
func (l *rateLimit) shownUnit(d *limiter.Decision) conf.Unit {
	if l.unitHeader == nil || d.Quotas[d.Tightest].BurstRefused {
		return conf.Unit{}
	}
	return l.unit
}

// compiler compiles limits of one revision. It notes in out which features they use.
type compiler struct {
	out      *Limits
	revision uint64
}

// compileLimit compiles a limit of whole units. It is capped at the most that the limiter can count.
func (c *compiler) compileLimit(id string, l conf.Limit) (*rateLimit, error) {
	u := c.out.units[id]
	if u.Decimals > 0 {
		l.Requests = int64(min(decimal.Steps(float64(l.Requests), u.Decimals), limiter.MaxRequests))
	}
	return c.compileLimitCountedAs(id, id, l, u)
}

// compileLimitCountedAs is compileLimit for a limit whose count has another name than the limit.
func (c *compiler) compileLimitCountedAs(id, count string, l conf.Limit, u conf.Unit) (*rateLimit, error) {
	if strings.HasPrefix(id, routeLimitPrefix) && u.Name != "" { // tokens that were used must not become dollars
		count += "\x00" + stepName(u)
	}
	return c.compileSource(limitSource{name: id, count: count, limit: l, unit: u, revision: c.revision})
}

func (c *compiler) compileSource(s limitSource) (*rateLimit, error) {
	id, l := s.name, s.limit
	u := s.unit
	counted := l
	if s.mayBeEmpty {
		counted.Requests = max(1, l.Requests) // see isClosed
	}
	rule, err := c.out.node.compileRule(s.count, counted, s.revision)
	if err != nil {
		return nil, err
	}
	name, burst := fieldString(id), fieldString(id+burstSuffix)
	p := &rateLimit{
		name:           id,
		rule:           rule,
		metrics:        c.out.node.Metrics.Limit(id),
		limitHeader:    []string{decimal.String(l.Requests, u.Decimals)},
		unit:           u,
		source:         s,
		ofRoute:        strings.HasPrefix(id, routeLimitPrefix),
		fieldName:      name,
		burstFieldName: burst,
		windowText:     cmp.Or(periodWords[l.Per.Std()], l.Per.String()),
		period:         l.Per,
		policyField:    name + ";q=" + strconv.FormatInt(l.Requests, 10),
	}
	if u.Name != "" {
		p.unitHeader = []string{u.Name}
		p.policyField += ";qu=" + fieldString(stepName(u))
	}
	if size, interval := rule.Burst(); size > 0 {
		refill := time.Duration(size) * interval
		p.policyFieldRest = ", " + burst + ";q=" + itoa(size) + ";w=" + itoa(header.Seconds(refill))
	}
	if l.Concurrent > 0 {
		p.concurrent = c.compileConcurrency(id, l.Concurrent)
	}
	if !l.Per.Calendar() {
		p.policyField += ";w=" + itoa(header.Seconds(l.Per.Std())) + p.policyFieldRest
		p.policyFieldRest = ""
	}
	return p, nil
}

// stepName names the step in which the limiter counts a unit: tokens, or 0.0001 USD.
func stepName(u conf.Unit) string {
	if u.Decimals == 0 {
		return u.Name
	}
	return decimal.String(1, u.Decimals) + " " + u.Name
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

func itoa(n int64) string { return strconv.FormatInt(n, 10) }

// countable returns an amount above 0 in the steps of a unit, as near as the limiter can count it.
func countable(amount float64, u conf.Unit) int64 {
	return int64(min(max(1, math.Round(decimal.Steps(amount, u.Decimals))), limiter.MaxRequests))
}
