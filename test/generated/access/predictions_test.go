package access

import (
	"fmt"
	"strings"

	"sluice/test/generated/access/model"
)

// checkPredictions gives the file a test for each result, and reloads it. A test that fails is a wrong prediction.
func (p *play) checkPredictions(f model.File, results []result) {
	var tests []object
	var kinds []string
	for i, probe := range p.probes {
		got := results[i]
		if !isDescribable(probe, got) {
			p.tally["predictions: not asked for"]++
			continue
		}
		kind, expect := "rejected", object{"status": got.status}
		switch got.Service {
		case "":
		case model.SelfServiceName:
			kind, expect = "passed", object{"route": "self-service"}
		default:
			kind, expect = "passed", object{"service": got.Service}
		}
		tests, kinds = append(tests, p.testOf(probe, expect)), append(kinds, kind)
	}
	if tests == nil {
		return
	}
	problems, _ := p.load(f, tests...)
	for _, problem := range problems {
		var i int
		_, err := fmt.Sscanf(problem.Path, "tests[%d]", &i)
		switch {
		case err == nil && strings.Contains(problem.Message, "cannot tell"):
			kinds[i] = "cannot tell"
		case err == nil:
			kinds[i] = "wrong"
			p.fail("a wrong prediction", "%s\n%s", problem.Message, encode(tests[i]))
		case problem.Severity == "error":
			p.fail(refusedFile, "%v", problem)
		}
	}
	for _, kind := range kinds {
		p.tally["predictions: "+kind]++
	}
}

// isDescribable reports whether a test can describe a probe. It cannot say what only the database or a browser has, and
// it names a Gateway only by the service that it expects.
func isDescribable(p probe, got result) bool {
	c := callerNamed(p.caller)
	inDatabase := c.Invalid || c.Network != "" || c.Tenant == model.Suspended || model.Domains[p.Host] != ""
	inBrowser := c.Credential == model.Session || c.Credential == model.CookieToken || c.Credential == model.OwnSession
	return !inDatabase && !inBrowser && (p.Gateway == "" || got.Service != "")
}

func (p *play) testOf(probe probe, expect object) object {
	c, r := callerNamed(probe.caller), p.requestOf(probe, nil)
	as := object{"address": "127.0.0.1"} // of the load balancer
	switch {
	case probe.Preflight:
	case c.Credential == model.Key:
		as["tenant"], as["tier"] = c.Tenant, model.Tiers[c.Tenant]
		as["permissions"] = append([]string{}, c.Permissions...)
	case c.Credential == model.Token:
		claims := claimsOf(c)
		claims["iss"], claims["aud"] = p.issuerOf(c).URL(), audience
		claims["sub"], claims["tier"] = c.Subject, model.Tiers[c.Tenant]
		as["claims"] = claims
	}
	headers := object{}
	for name, values := range r.Header {
		headers[name] = values[0]
	}
	return object{"request": r.Method + " http://" + r.Host + r.URL.Opaque, "headers": headers, "as": as, "expect": expect}
}
