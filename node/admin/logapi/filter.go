package logapi

import (
	"bytes"
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/telemetry/segment"
	"sluice/waf/bans"
)

// GeoIP returns the country and the autonomous system of an address, "" when unknown. It may be nil.
type GeoIP func(netip.Addr) (country, asn string)

// lineTargets are the kinds of ban target that are also search parameters. Searches match them with the code of bans,
// so that a ban made from a search filter applies to the same requests as the filter.
var lineTargets = []bans.Kind{bans.Address, bans.Country, bans.ASN, bans.Subject, bans.Key, bans.Path, bans.Agent}

// lineFilter selects the lines of a log that match targets, an outcome and a rule.
type lineFilter struct {
	targets    []bans.View // one ban list per condition; a line must match them all
	needsGeoIP bool        // a target needs the location of the address
	kind       string      // one of Outcomes, or refused, suspect or hostile
	rule       int
	noChecks   bool // health checks do not match
	noAudit    bool // operators' changes do not match
	geoIP      GeoIP
}

// filterLines adds the conditions to q that [segment.Query] does not have.
func filterLines(q *segment.Query, v url.Values, geoIP GeoIP, fault func(parameter, detail string)) {
	f := &lineFilter{geoIP: geoIP, noChecks: api.NoHealthChecks(v)}
	f.noAudit = !api.IsTrue(cmp.Or(v.Get("audit"), "true"))
	for _, kind := range lineTargets {
		if text := v.Get(kind.String()); text != "" {
			target, err := bans.NewTarget(kind, text)
			if err != nil {
				fault(kind.String(), err.Error())
				continue
			}
			f.add(target)
			if kind == bans.Address && !strings.Contains(target.Value, "/") {
				q.Texts = append(q.Texts, `"client_ip":"`+target.Value+`"`)
			}
		}
	}
	if name := v.Get("operation"); name != "" {
		q.Texts = append(q.Texts, `"operation":"`+telemetry.LoggedName(name)+`"`)
	}
	f.kind = v.Get("kind")
	switch {
	case f.kind == "", f.kind == anyRefused, f.kind == anySuspect, f.kind == anyHostile, slices.Contains(Outcomes, f.kind):
	case slices.Contains(EventKinds, f.kind):
		q.Texts = append(q.Texts, `"kind":"`+f.kind+`"`)
		f.kind = ""
	default:
		fault("kind", "is not one of "+strings.Join(Outcomes, ", ")+", "+anySuspect+", "+anyHostile+" or "+anyRefused+
			"; and, in the security log, not one of "+strings.Join(EventKinds, ", "))
	}
	if text := v.Get("rule"); text != "" {
		var err error
		f.rule, err = strconv.Atoi(text)
		if err != nil || f.rule < 1 {
			fault("rule", "is not the number of a rule, such as 942100")
		}
		q.Texts = append(q.Texts, text)
	}
	if len(f.targets) > 0 || f.kind != "" || f.rule > 0 || f.noChecks || f.noAudit {
		q.Where = f.matches
	}
}

// forever is the expiry of the ban entries that a lineFilter uses for matching.
var forever = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

func (f *lineFilter) add(t bans.Target) {
	set := bans.NewSet([]*bans.Entry{bans.FromConfig(t, bans.Block, "", forever)})
	f.targets = append(f.targets, bans.NewView(nil, set))
	f.needsGeoIP = f.needsGeoIP || t.Kind == bans.Country || t.Kind == bans.ASN
}

func (f *lineFilter) matches(line []byte) bool {
	l := readFields(line)
	switch {
	case f.noChecks && telemetry.IsHealthCheck(string(l.origin), string(l.path)):
		return false
	case f.noAudit && isOperatorsChange(line):
		return false
	case f.kind != "" && !isOf(&l, f.kind):
		return false
	case f.rule > 0 && !slices.Contains(l.rules(), f.rule):
		return false
	case len(f.targets) == 0:
		return true
	}
	early := bans.Caller{Path: unquoted(l.path), Agent: unquoted(l.agent)}
	early.Address, _ = netip.ParseAddr(string(l.client))
	if f.needsGeoIP && f.geoIP != nil {
		early.Country, early.ASN = f.geoIP(early.Address)
	}
	late := bans.Identity{
		Tenant: unquoted(l.tenant), Subject: unquoted(l.subject), Key: unquoted(l.key), Route: unquoted(l.route),
	}
	now := time.Now()
	for i := range f.targets {
		if f.targets[i].BeforeAuth(&early, now) == nil && f.targets[i].AfterAuth(&late, now) == nil {
			return false
		}
	}
	return true
}

// isOperatorsChange reports whether a line of the security log is an audit line, or the start or the end of an
// operator's ban. A client cannot forge these members, because quotes in its texts are escaped.
func isOperatorsChange(line []byte) bool {
	has := func(member string) bool { return bytes.Contains(line, []byte(member)) }
	if has(`"kind":"ban_made"`) || has(`"kind":"ban_over"`) {
		return has(`"by":"`) && !has(`"by":"detector"`)
	}
	return has(`"kind":"audit"`)
}

// Outcomes classify the requests in the access log. "auth" and all outcomes after it are rejections.
var Outcomes = []string{"good", "failed", "auth", "limit", "attack", "ban", "invalid"}

const (
	outcomeGood = iota
	outcomeFailed
	outcomeAuth
	outcomeLimit
	outcomeAttack
	outcomeBan
	outcomeInvalid
	numOutcomes

	anyRefused = "refused"
	anySuspect = "suspect" // refused, but not by a limit: a customer over its quota is no attacker
	anyHostile = "hostile" // suspect, and not benign
)

// isOf reports whether the outcome of a request has that name, or belongs to that group.
func isOf(l *logFields, name string) bool {
	outcome := l.outcome()
	switch name {
	case Outcomes[outcome]:
		return true
	case anyRefused:
		return isRefused(outcome)
	case anySuspect:
		return isRefused(outcome) && outcome != outcomeLimit
	case anyHostile:
		return isOf(l, anySuspect) && !l.isBenign()
	}
	return false
}

func isRefused(kind int) bool { return kind >= outcomeAuth }

// EventKinds are the kinds of lines in the security log.
var EventKinds = []string{
	"audit", "ban", "ban_made", "ban_over", "detector", "validation", "waf", "waf_response", "connection",
}
