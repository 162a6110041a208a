package alert

import (
	"net/url"
	"strings"
	"time"
)

// pageLead is how much earlier than the alert the page begins, because the fault began before the rule's
// "for" was over.
const pageLead = 15 * time.Minute

// Page returns the path of the web page with more details about the alert, on the admin listener.
func (a *Alert) Page() string {
	since := a.Since
	if !a.Fired.IsZero() && a.Fired.Before(since) {
		since = a.Fired
	}
	q := url.Values{"since": {since.Add(-pageLead).UTC().Format(time.RFC3339)}}
	for _, label := range []string{"tenant", "route"} {
		if v := a.Labels[label]; v != "" && v != noRoute {
			q.Set(label, v)
		}
	}
	page := "alerts"
	switch a.Kind {
	case Attacks:
		page = "security"
		q.Set("kind", "attack")
	case AuthFailures, AuthRise:
		page = "security"
		q.Set("kind", "auth")
	case Bans, CredentialBanned:
		page = "security"
		q.Set("kind", "ban")
	case LimitViolations:
		page = "security"
		q.Set("kind", "limit")
	case ErrorRate, ErrorRise:
		page = "requests"
		q.Set("status", "5xx")
	case ClientErrors:
		page = "requests"
		q.Set("status", "4xx")
	case P50, P90, P95, P99:
		page = "requests"
	case LatencyRise:
		page = "" // the overview has the endpoints of all routes
		if route := q.Get("route"); route != "" {
			page = "routes/" + url.PathEscape(route)
		}
	case DomainGivenUp:
		page = "domains"
		q.Set("status", "given_up")
	case UpstreamDown:
		page = "routes"
	case NodeLost, RedisDown, StoreDown, LimitsAlone, Certificate, ACME, Disk, Memory, OpenFiles, ConfigRefused, LogsDropped:
		page = "cluster"
	}
	return "/ui/" + page + "?" + q.Encode()
}

// pageURL returns the full address of the page, or "" when the admin listener's address is not known.
func (c *Config) pageURL(a *Alert) string {
	if c.AdminURL == "" {
		return ""
	}
	return strings.TrimSuffix(c.AdminURL, "/") + a.Page()
}
