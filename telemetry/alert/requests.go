package alert

import (
	"regexp"
	"slices"
	"strings"

	"sluice/telemetry"
)

// Patterns for lines of the access log. Nodes of all versions understand a pattern.
const (
	clientErrorPattern = `"status":4(0[^1]|2[^9]|[^02])` // without 401 and 429
	ownQueuePattern    = `"outcome":"own_queue"`
	notOwnQueuePattern = `"origin":"[^"]*","(duration_ms|outcome":"[^o])` // RE2 has no negation
)

// countedLines returns the status and the pattern that together select the requests which the alert has counted. The
// pattern may be empty. Alerts count a 503 with the outcome own_queue as 4xx, but a search finds it under 5xx.
func (a *Alert) countedLines() (status, pattern string) {
	status = a.guide().status
	switch {
	case a.Customers != nil && a.Customers.Pattern != "":
		return status, a.Customers.Pattern
	case a.Kind == ClientErrors && a.hasOwnQueues:
		return ">=400", "(" + clientErrorPattern + "|" + ownQueuePattern + ")"
	case a.Kind == ClientErrors:
		return status, clientErrorPattern
	case status == "5xx" && a.hasOwnQueues:
		return status, notOwnQueuePattern
	}
	return status, ""
}

func (a *Alert) isAboutFailures() bool { return a.Kind == ErrorRate || a.Kind == ErrorRise }

// allOf returns the pattern for lines that match all patterns, because a search takes only one. The patterns must be
// in the order of their fields in a line. Empty ones are left out.
func allOf(patterns ...string) string {
	return strings.Join(slices.DeleteFunc(patterns, func(p string) bool { return p == "" }), ".*")
}

// fieldPattern selects the lines that have this name in a field. It returns "" for an empty name.
func fieldPattern(field, name string) string {
	if name == "" {
		return ""
	}
	return regexp.QuoteMeta(`"` + field + `":"` + telemetry.LoggedName(name) + `"`)
}

// operationPattern selects the lines of an operation of a service.
func operationPattern(name, service string) string {
	return allOf(fieldPattern("operation", name), fieldPattern("service", service))
}
