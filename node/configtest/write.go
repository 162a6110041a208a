package configtest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/proxy"
	"sluice/tenant/plan"
)

// example stands for any tenant, subdomain or segment of a path.
const example = "example"

// writer writes the tests of one configuration.
type writer struct {
	*Suite
	text      strings.Builder
	written   map[string]bool   // lines, and the keys of once
	variables map[string]string // what the file has in place of a value, so that tests hold no secret and fit any stage
}

// Write returns the key tests with what each route does now with a stranger, an ordinary user and a permitted one. The
// first routes that admit a user also get tests of each tier and of each issuer.
func (s *Suite) Write() string {
	w := &writer{Suite: s, written: map[string]bool{}, variables: map[string]string{}}
	for i := range s.doc.Routes {
		w.route(i)
	}
	return "tests:\n" + w.text.String()
}

func (w *writer) route(index int) {
	r := &w.doc.Routes[index]
	t := w.requestFor(index)
	if got := w.predict(&t); got.Route < 0 && got.Status == http.StatusForbidden && len(w.doc.WAF.IP.Allow) > 0 {
		t.As.Address = w.doc.WAF.IP.Allow[0]
	}
	w.pin(t, "")
	if r.Auth != "none" {
		t.As.Tenant = example
		w.pin(t, "")
		t.As.Tenant, t.As.Tier = first(r.Tenants, example), first(r.Tiers, "")
		t.As.Permissions = r.Require
	}
	t.As.Address = first(r.IP.Allow, t.As.Address)
	got := w.pin(t, "")
	if got.Route != index || got.Unknown != "" || got.Rejected {
		fmt.Fprintf(&w.text, "  # No test here passes the route %s.\n", r.Name)
		return
	}
	if r.Auth == "none" {
		return
	}
	for _, tier := range slices.Sorted(maps.Keys(w.doc.Tiers)) {
		ofTier := t
		ofTier.As.Tier = tier
		w.pin(ofTier, "tier "+tier)
		if r.Tiers == nil && tier != w.doc.Limits.DefaultTier {
			t.As.Tier = tier // so that a wrong tier_claim changes the quota
		}
	}
	for i := range w.doc.Auth.Issuers {
		token := t
		token.As = conf.TestCaller{Claims: w.claimsFor(&t.As, r, i), Address: t.As.Address}
		w.pin(token, fmt.Sprint("issuer ", i, token.As.Claims["aud"], r.Require != nil, got.Limits != nil))
	}
}

func first[T any](list []T, otherwise T) T {
	if len(list) == 0 {
		return otherwise
	}
	return list[0]
}

// requestFor returns the request of a stranger that meets the conditions of a route.
func (w *writer) requestFor(index int) conf.Test {
	r, path := &w.doc.Routes[index], fmt.Sprintf("routes[%d]", index)
	pattern, target := conf.SplitPath(r.Path), ""
	for _, s := range pattern.Segments {
		if s.Param {
			s.Text = example
		}
		target += "/" + url.PathEscape(s.Text)
	}
	if pattern.Rest {
		target += "/" + example
	}
	t := conf.Test{Request: first(r.Methods, http.MethodGet) + " ", Headers: maps.Clone(r.Headers)}
	if host := first(r.Hosts, "*"); host == "*" {
		t.Request += target
	} else {
		t.Request += "https://" + strings.Replace(host, "*", example, 1) + target
		if len(r.Hosts) == 1 {
			w.variables[t.Request] = strings.Replace(t.Request, host, w.doc.Written(path+".host[0]", host), 1)
		}
	}
	maps.Copy(w.variables, w.doc.WrittenValues(path+".headers", r.Headers))
	return t
}

// claimsFor returns the claims with which the issuer with an index would name a caller on a route.
func (w *writer) claimsFor(c *conf.TestCaller, r *conf.Route, index int) map[string]any {
	is, path := &w.doc.Auth.Issuers[index], fmt.Sprintf("auth.issuers[%d]", index)
	maps.Copy(w.variables, w.doc.WrittenValues(path, map[string]string{"issuer": is.Issuer, "audience": is.Audience}))
	claims := map[string]any{"iss": is.Issuer, "aud": is.Audience, is.TenantClaim: c.Tenant}
	if r.MCP != nil {
		claims["aud"] = first(r.MCP.Audience, is.Audience)
	}
	if iss := strings.Replace(is.Issuer, "{tenantid}", example, 1); iss != is.Issuer {
		claims["iss"], claims["tid"] = iss, example
	}
	if is.TierClaim != "" && c.Tier != "" {
		claims[is.TierClaim] = c.Tier
	}
	for _, p := range c.Permissions {
		list, _ := claims[is.PermissionsClaim[0]].([]any)
		claims[is.PermissionsClaim[0]] = append(list, p)
	}
	if r.MCP != nil && r.MCP.RequireScope && c.Permissions != nil {
		claims["scope"] = strings.Join(c.Permissions, " ")
	}
	return claims
}

// pin writes a test that expects what happens now, if that is known. A test with a topic is written once for it, and
// only if its request passes. Only such tests name quotas, so that a new quota changes few of them.
func (w *writer) pin(t conf.Test, topic string) proxy.Prediction {
	if w.written[topic] {
		return proxy.Prediction{}
	}
	got := w.predict(&t)
	showsNoTier := strings.HasPrefix(topic, "tier") && !slices.ContainsFunc(got.Limits, isOfTier)
	if got.Unknown != "" || (topic != "" && got.Rejected) || showsNoTier {
		return got
	}
	t.Expect = w.expectation(&got)
	if topic != "" {
		w.written[topic] = true
		t.Expect.Quota = quotasOf(&got)
	}
	node := conf.Part(t)
	node.Style = yaml.FlowStyle
	conf.Walk(node, func(n *yaml.Node) {
		n.Value = cmp.Or(w.variables[n.Value], n.Value)
	})
	line := "  - " + string(must.Get(yaml.Marshal(node)))
	if !w.written[line] {
		w.written[line] = true
		w.text.WriteString(line)
	}
	return got
}

func isOfTier(l *plan.Limit) bool { return l.OfTier != nil }

func (w *writer) expectation(got *proxy.Prediction) (e conf.Expectation) {
	if got.ServicePath == "" {
		e.Status = got.Status
	}
	if got.Rejected || got.Route < 0 {
		return e
	}
	r := &w.doc.Routes[got.Route]
	e.Route, e.Path = r.Name, got.ServicePath
	if r.Split == nil { // a canary's share must be free to grow
		e.Service = got.Service
	}
	return e
}
