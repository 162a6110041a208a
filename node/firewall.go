package node

import (
	"cmp"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/node/admin/firewallapi"
	"sluice/proxy/firewall"
	"sluice/tenant/store"
	"sluice/waf/crs"
)

// dryRunFirewall inspects a request that an operator describes.
func (a *app) dryRunFirewall(t firewallapi.Request) (firewallapi.Verdict, error) {
	r := crs.Request{
		Client: netip.IPv4Unspecified(), Method: t.Method, Target: t.URL, Proto: "HTTP/1.1",
		Host:   cmp.Or(t.Host, "api.example.com"),
		Header: http.Header{"User-Agent": {"sluice"}, "Accept": {"*/*"}}, Body: []byte(t.Body),
	}
	for name, value := range t.Headers {
		r.Header.Set(name, value)
	}
	if t.Body != "" {
		r.Header.Set("Content-Length", strconv.Itoa(len(t.Body)))
	}
	route, found, err := a.gateway.DryRun().Inspect(&r, t.Tenant)
	if err != nil {
		return firewallapi.Verdict{}, err
	}
	v := firewallapi.Verdict{
		Route: route, Mode: found.Mode, Paranoia: found.Paranoia, Threshold: found.Threshold,
		Score:  found.Verdict.Score,
		Attack: found.Verdict.Refused, Refused: found.Refused, Limit: found.Verdict.Exceeded,
		Findings: []firewallapi.Finding{},
	}
	if found.Verdict.Overload {
		v.Attack, v.Limit = false, "overload"
	}
	for i, x := range found.Verdict.Findings {
		v.Findings = append(v.Findings, firewallapi.Finding{
			Rule: x.Rule, Family: found.Families[i], Severity: x.Severity, Message: x.Message, Part: x.Part, Match: x.Match,
		})
	}
	return v, nil
}

// firewallRules returns the rules in force, for operators.
func (a *app) firewallRules() []firewallapi.Rule {
	rules := a.gateway.FirewallRules()
	out := make([]firewallapi.Rule, len(rules))
	for i, r := range rules {
		out[i] = firewallapi.Rule{ID: r.ID, Message: r.Message, Family: r.Family, Severity: r.Severity, Tags: r.Tags}
		for _, t := range r.Tags {
			if level, ok := strings.CutPrefix(t, "paranoia-level/"); ok {
				out[i].Paranoia, _ = strconv.Atoi(level)
			}
		}
	}
	return out
}

func firewallSetting(global *conf.WAF, route *conf.Route, tenant string, rules []store.SecurityRule) firewallapi.Setting {
	return firewallapi.Setting(firewall.SettingOf(global, route, tenant, rules))
}
