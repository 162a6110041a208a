package alert

import "cmp"

// titles has the title of each kind of alert, except for those whose title depends on the value.
var titles = map[string]string{
	Outage:           "Customers get no answer",
	ErrorRate:        "High error rate",
	ErrorRise:        "Errors are rising",
	ClientErrors:     "Client errors are rising",
	P50:              "High latency",
	P90:              "High latency",
	P95:              "High latency",
	P99:              "High latency",
	LatencyRise:      "Slower than usual",
	AuthFailures:     "Many invalid credentials",
	AuthRise:         "Invalid credentials are rising",
	LimitViolations:  "Rate limit exceeded",
	Bypass:           "Rate limits are still bypassed",
	Attacks:          "Many requests are blocked",
	Bans:             "Many automatic bans",
	CredentialBanned: "Credential banned",
	UpstreamDown:     "Upstream down",
	Billing:          "Usage not billed",
	BillingID:        "Billing id missing",
	DomainGivenUp:    "Domain given up",
	NodeLost:         "Node lost",
	RedisDown:        "Redis down",
	LimitsAlone:      "Quota authority unreachable",
	StoreDown:        "Database down",
	ConfigRefused:    "Configuration rejected",
	ConfigDrift:      "Configurations differ",
	LogsDropped:      "Log lines dropped",
	Degraded:         "Component degraded",
	Memory:           "Low on memory",
	ACME:             "Certificate order failed",
	OpenFiles:        "Too many open files",
	Disk:             "Low on disk space",

	CredentialSuspected: "Credential may be attacking",
	CertificateExpired:  "Clients get an expired certificate",
	LimitsLost:          "Lost counts block tenants",
}

// Title says in a few words what is wrong. The labels say where, and [Alert.Summary] has the details.
func (a *Alert) Title() string {
	switch {
	case a.Kind == Traffic && a.Value < 1:
		return "Unusually low traffic"
	case a.Kind == Traffic:
		return "Unusually high traffic"
	case a.Kind == Certificate && a.Value <= 0:
		return "Certificate expired"
	case a.Kind == Certificate:
		return "Certificate expires soon"
	case a.Kind == Budget && a.Value >= 1:
		return "Budget spent"
	case a.Kind == Budget:
		return "Budget running out"
	}
	return cmp.Or(titles[a.Kind], a.Rule) // a node of a later version may know more kinds
}

// Title is that of the alert, unless the access log tells more.
func (v *View) Title() string {
	return cmp.Or(v.title, v.Alert.Title())
}
