package alert

import (
	"slices"
	"strconv"
	"strings"

	"sluice/telemetry"
)

// ending is a way in which requests count as client errors although nobody has rejected them.
type ending struct {
	name    string // as it is stored with the evidence
	title   string
	clause  string // follows the number of such requests
	status  string // selects such requests in the admin UI
	matches func(*loggedRequest) bool
}

// statusClientGone is the status that the access log has for a client that left before the response.
const statusClientGone = 499

var endings = []ending{
	{"gave_up", "Clients gave up waiting", "ended because the client gave up (499)", "499",
		func(r *loggedRequest) bool {
			return r.Status == statusClientGone && r.Outcome != telemetry.OutcomeStopped
		}},
	{"own_queue", "Clients waited for their slots", "got 503 because the tenant's own slots were taken (own_queue)", "503",
		func(r *loggedRequest) bool { return r.Outcome == telemetry.OutcomeOwnQueue }},
}

// notableShare is the share of the requests from which an ending is named.
const notableShare = 0.1

// describeEndings counts the requests that have an ending. usual names the ending of most requests, if there is one.
func describeEndings(requests []loggedRequest) (shares []string, usual string) {
	for _, e := range endings {
		n := 0
		for i := range requests {
			if e.matches(&requests[i]) {
				n++
			}
		}
		if float64(n) >= notableShare*float64(len(requests)) {
			shares = append(shares, amountOf(n, len(requests))+" "+e.clause)
		}
		if 2*n > len(requests) {
			usual = e.name
		}
	}
	return shares, usual
}

// amountOf words a part of some requests.
func amountOf(n, all int) string {
	if n == all {
		return "all"
	}
	return strconv.Itoa(n)
}

// leadWithEnding begins the texts of an alert with an ending, because a pager shows only the first words. Its link then
// leads to the requests with that ending.
func (v *View) leadWithEnding(name string) {
	if name == byService {
		v.title = "The service returns 401"
		v.Summary = "the service returns 401: " + v.Summary
		return
	}
	i := slices.IndexFunc(endings, func(e ending) bool { return e.name == name })
	if i < 0 {
		return
	}
	v.title = endings[i].title
	v.Summary = strings.ToLower(v.title) + ": " + v.Summary
	v.URL = strings.Replace(v.URL, "status=4xx", "status="+endings[i].status, 1)
}
