package alert

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// byService is stored as the ending of an alert about 401s if the service has sent most of them.
const byService = "service_401"

// describe401s says how many of the requests the service has rejected and how many sluice, and sluice's commonest
// reason. The larger part comes first. ending is byService or "".
func describe401s(requests []loggedRequest) (shares []string, ending string) {
	all := len(requests)
	own := slices.DeleteFunc(slices.Clone(requests), func(r loggedRequest) bool { return r.Origin == "upstream" })
	if len(own) > 0 {
		reasons := tally(own, reasonOf401)
		commonest := slices.MaxFunc(slices.Sorted(maps.Keys(reasons)), func(a, b string) int {
			return cmp.Compare(reasons[a], reasons[b])
		})
		why := amountOf(reasons[commonest], len(own)) + " " + commonest
		shares = append(shares, amountOf(len(own), all)+" got the 401 from sluice itself ("+why+")")
	}
	ofService := all - len(own)
	if ofService > 0 {
		shares = append(shares, amountOf(ofService, all)+" got the 401 from the service (origin upstream)")
	}
	if ofService > len(own) {
		slices.Reverse(shares)
		ending = byService
	}
	return shares, ending
}

// credentialError matches only the beginning of the field error, because the rest may quote what a client has sent.
var credentialError = regexp.MustCompile(`^auth: ([a-z_]{1,32}):`)

// reasonOf401 says why sluice has rejected a request, in words that follow a number.
func reasonOf401(r *loggedRequest) string {
	if m := credentialError.FindStringSubmatch(r.Error); m != nil {
		return "with the reason " + m[1]
	}
	switch {
	case r.Error == "":
		return "without a credential"
	case strings.HasPrefix(r.Error, "the authorizer "):
		return "on behalf of an authorizer"
	}
	return "for a reason that the access log has"
}
