package alert

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/telemetry/usage"
)

// Summary says in one sentence what fails, and for whom. It names the time that its figure covers, unless that is the
// last minute.
func (a *Alert) Summary() string {
	text := cmp.Or(a.aboutCustomers(), a.aboutService(), a.aboutCallers(), a.aboutGateway(), a.Rule)
	if a.Seconds == 0 || a.Seconds == 60 {
		return text
	}
	return text + ", measured over " + duration(float64(a.Seconds))
}

// news is Summary for a message about a change. That of an alert that has ended has no value, because it would be the
// last bad one.
func (a *Alert) news() string {
	if a.State != Resolved {
		return a.Summary()
	}
	var places []string
	for _, name := range slices.Sorted(maps.Keys(a.Labels)) {
		places = append(places, name+" "+a.Labels[name])
	}
	if len(places) == 0 {
		return a.Title()
	}
	return a.Title() + " for " + strings.Join(places, ", ")
}

// began returns since when the fault is known, for people.
func (a *Alert) began() string {
	if a.Began.IsZero() || a.Began.After(a.Fired) {
		return a.Fired.UTC().Format(time.DateTime)
	}
	return a.Began.UTC().Format(time.DateTime)
}

// place returns the endpoint or the route of the alert, or "".
func (a *Alert) place() string {
	switch route := a.Labels["route"]; route {
	case "":
		if a.namesService {
			return a.Labels["operation"] + " of service " + a.Labels["service"]
		}
		return a.Labels["operation"]
	case noRoute:
		return "unrouted traffic"
	default:
		return "route " + route
	}
}

// aboutService describes failed and slow requests. A tenant suffers these, and need not be their cause.
func (a *Alert) aboutService() string {
	subject, whose := cmp.Or(a.place(), "the API"), ""
	if tenant := a.tenant(); tenant != "" {
		subject = "tenant " + tenant + " is affected: " + subject
		whose = "its "
	}
	fails := func(share float64) string {
		return subject + " fails with 5xx for " + percent(share) + " of " + whose + "requests"
	}
	risen := a.Value * usualLevel(a.Kind, a.Usual)
	switch a.Kind {
	case ErrorRate:
		return fails(a.Value)
	case ErrorRise:
		return fails(risen) + ", usually " + percent(a.Usual)
	case P50, P90, P95, P99:
		return subject + " takes " + duration(a.Value) + " at " + a.Kind
	case LatencyRise:
		return subject + " takes " + duration(risen) + " at p95, usually " + duration(a.Usual)
	}
	return ""
}

// rejected names the rejected requests of the alert, as the subject of a sentence.
func (a *Alert) rejected() string {
	text := fmt.Sprintf("%.1f requests a second", a.Value)
	if a.Share {
		text = percent(a.Value) + " of the requests"
	}
	if tenant := a.tenant(); tenant != "" {
		text += " of tenant " + tenant
	}
	if place := a.place(); place != "" {
		text += " on " + place
	}
	return text
}

// aboutCallers describes traffic, rejections and limits.
func (a *Alert) aboutCallers() string {
	switch a.Kind {
	case Traffic:
		return "traffic is " + percent(a.Value) + " of what is usual at this hour"
	case AuthFailures:
		return a.rejected() + " are rejected with 401"
	case LimitViolations:
		return a.rejected() + " exceed a rate limit (429)"
	case ClientErrors:
		return fmt.Sprintf("the share of requests that count as 4xx has risen by %.0f percentage points", a.Value*100)
	case AuthRise: // a low level before counts as a higher one
		return fmt.Sprintf("requests are rejected with 401 at least %g times as often as before", math.Floor(a.Value*10)/10)
	case Attacks: // the security log leaves out some hits of a ban
		return "the firewall and bans stop at least " + counted(a.Value, "request") + " a minute"
	case Bans:
		return fmt.Sprintf("the detector banned %.0f addresses within ten minutes", a.Value)
	case CredentialBanned:
		return "the detector banned the credential " + a.Labels["target"] + ": it is rejected on all routes"
	case CredentialSuspected:
		return "the credential " + a.Labels["target"] + " has many firewall findings, and the detector has not banned it: " +
			"ban it if they are attacks"
	case Bypass:
		which := strings.TrimPrefix(a.Labels["bypass"], "of ")
		return "rate limits have been bypassed for " + duration(a.Value) + " (bypass " + which + ")"
	case Budget:
		size, unit, _ := strings.Cut(a.Labels["budget"], " ")
		whole, _ := strconv.ParseFloat(size, 64) // a node wrote it
		spent := strconv.FormatFloat(math.Round(a.Value*whole*1e6)/1e6, 'f', -1, 64)
		return fmt.Sprintf("tenant %s has spent %s of %s %s (limit %s)",
			a.tenant(), spent, size, unit, a.Labels["limit"])
	}
	return ""
}

// aboutGateway describes the nodes, and what they depend on.
func (a *Alert) aboutGateway() string {
	node, nodes := "node "+a.Labels["node"], counted(a.Value, "node")
	switch a.Kind {
	case UpstreamDown:
		return fmt.Sprintf("upstream %s of service %s is down for %s", a.Labels["upstream"], a.Labels["service"], nodes)
	case NodeLost:
		if a.ReportedBy != "" {
			return "node " + a.ReportedBy + " cannot reach " + a.Labels["node"] + ", and may itself be cut off"
		}
		return node + " is down or unreachable"
	case RedisDown:
		return nodes + " cannot use Redis"
	case StoreDown:
		return nodes + " cannot use the database (" + a.Labels["engine"] + "), so changes are rejected there"
	case Certificate:
		which := "the certificate of " + a.Labels["name"]
		if name := a.Labels["intermediate"]; name != "" {
			which = "the intermediate certificate " + name + " in the chain of " + a.Labels["name"]
		}
		if a.Value <= 0 {
			return which + " has expired"
		}
		return which + " expires in " + duration(a.Value)
	case CertificateExpired:
		return "clients get the expired certificate of " + a.Labels["name"] + " from " + nodes
	case ACME:
		return "the ACME order of a certificate for " + a.Labels["domain"] + " has failed " + counted(a.Value, "time")
	case Billing, BillingID:
		reason := usage.WaitText(a.Labels["reason"])
		return "usage is not billed: the export " + a.Labels["export"] + " has not sent events, because " + reason
	case DomainGivenUp:
		return "the domain " + a.Labels["domain"] + " was given up, because it does not lead to the gateway"
	case Memory:
		return node + " uses " + percent(a.Value) + " of its memory"
	case OpenFiles:
		return node + " uses " + percent(a.Value) + " of its file descriptors"
	case ConfigRefused:
		return nodes + " rejected the new configuration, so the previous one stays in force"
	case ConfigDrift:
		return fmt.Sprintf("the nodes of version %s have %.0f different configurations", a.Labels["version"], a.Value+1)
	case LogsDropped:
		return node + " dropped " + counted(a.Value, "line") + " of the log " + a.Labels["log"] + " within a minute"
	case LimitsAlone:
		return nodes + " cannot share quotas with the cluster: each admits only its own share or, in strict mode, nothing"
	case LimitsLost:
		return "tenants get 429 for a whole window, because the counts of their quotas were lost: " +
			"start the lost nodes if you can, then run sluice cluster loss lift"
	case Degraded:
		return "the component " + a.Labels["what"] + " reports a problem on " + nodes
	case Disk:
		return fmt.Sprintf("the disk of %s on %s is %s full", a.Labels["path"], a.Labels["node"], percent(a.Value))
	}
	return ""
}

// clauses joins the parts that are not empty.
func clauses(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

func counted(n float64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%.0f %s", n, noun)
}

func percent(v float64) string { return oneDecimal(v*100) + "%" }

func oneDecimal(v float64) string {
	return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
}

// duration formats seconds in one unit, with a decimal only below ten.
func duration(seconds float64) string {
	const hour, day = 3600, 24 * 3600
	v, unit := seconds*1000, " ms"
	switch {
	case seconds >= 2*day:
		return counted(math.Floor(seconds/day), "day")
	case seconds >= hour:
		v, unit = seconds/hour, " h"
	case seconds >= 120:
		v, unit = seconds/60, " min"
	case seconds >= 1:
		v, unit = seconds, " s"
	}
	if v >= 10 {
		v = math.Round(v)
	}
	return oneDecimal(v) + unit
}
