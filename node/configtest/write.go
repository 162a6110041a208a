package configtest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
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

// mostOfList is how many of the permissions, methods, hosts, tenants or tiers in one setting get a test of their own.
const mostOfList = 16

// writer writes the tests of one configuration.
type writer struct {
	*Suite
	text      strings.Builder
	written   map[string]bool    // lines and topics
	variables map[setting]string // what the file has for a value, so that tests hold no secret and fit any stage
}

// setting is a key of a test with its value.
type setting struct{ key, value string }

// Write returns the key tests with what each route does now with a stranger, an ordinary user, a permitted one, and
// those who lack one condition. The first routes that admit a user also get tests of each tier, of each issuer,
// and of API keys.
func (s *Suite) Write() string {
	w := &writer{Suite: s, written: map[string]bool{}}
	for i := range s.doc.Routes {
		w.variables = map[setting]string{}
		w.route(i)
	}
	if strings.Contains(w.text.String(), "${") {
		w.text.WriteString("  # The values of variables are not pinned. Write those that are no secret in their place.\n")
	}
	return "\ntests:\n" + w.text.String() // the file to which it is appended may lack its final line break
}

// use notes that a key of the tests has the value of the setting at path, and returns the value.
func (w *writer) use(key, path, value string) string {
	if text := w.doc.Written(path, value); text != value {
		w.variables[setting{key, value}] = text
	}
	return value
}

func (w *writer) route(index int) {
	r, path := &w.doc.Routes[index], fmt.Sprintf("routes[%d]", index)
	t := conf.Test{Request: w.request(index, 0), Headers: r.Headers}
	for name, value := range r.Headers {
		w.use(name, path+".headers."+name, value)
		w.use(name, fmt.Sprintf("%s.headers[%q]", path, name), value) // the path of a name with a dot
	}
	if got := w.predict(&t); got.Route < 0 && got.Status == http.StatusForbidden && len(w.doc.WAF.IP.Allow) > 0 {
		t.As.Address = w.doc.WAF.IP.Allow[0]
		w.use("address", "waf.ip.allow[0]", t.As.Address.String())
	}
	outside := t.As.Address
	stranger := w.pin(t, "")
	if r.Auth != "none" || stranger.Unknown != "" { // a listener may require a certificate
		t.As.Tenant = example
		w.pin(t, "")
		t.As.Tenant = w.use("tenant", path+".tenants[0]", first(r.Tenants, example))
		t.As.Tier = w.use("tier", path+".tiers[0]", first(r.Tiers, ""))
		t.As.Permissions = r.Require
	}
	for i, p := range r.Require {
		w.use("permissions", fmt.Sprintf("%s.require[%d]", path, i), p)
	}
	t.As.Address = first(r.IP.Allow, outside)
	w.use("address", path+".ip.allow[0]", t.As.Address.String())
	got := w.pin(t, "")
	passes := func(p proxy.Prediction) bool { return p.Route == index && p.Admitted && !p.Rejected }
	if !passes(got) && !passes(stranger) {
		fmt.Fprintf(&w.text, "  # No test here passes the route %s.\n", w.doc.WrittenName(index))
	}
	if got.Route != index {
		return
	}
	for _, c := range w.lackingOneCondition(t.As, r, outside) {
		w.pin(conf.Test{Request: t.Request, Headers: t.Headers, As: c}, "")
	}
	for i := 1; i < min(max(len(r.Methods), len(r.Hosts)), mostOfList); i++ {
		w.pin(conf.Test{Request: w.request(index, i), Headers: t.Headers, As: t.As}, "")
	}
	if r.Limit != nil {
		w.pin(t, "limit "+path)
	}
	if r.Auth == "none" {
		return
	}
	w.serviceFor(t, &r.ServiceFor, path+".service_for")
	if keys := w.doc.Auth.APIKeys; keys != nil && r.Auth == "required" {
		key := keys.Prefix + exampleKey
		w.variables[setting{keys.Header, key}] = w.doc.Written("auth.api_keys.prefix", keys.Prefix) + exampleKey
		headers := map[string]string{keys.Header: key}
		maps.Copy(headers, t.Headers)
		w.pin(conf.Test{Request: t.Request, Headers: headers, As: t.As}, "API keys")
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
		token.As = conf.TestCaller{Claims: w.claimsFor(&t.As, index, i), Address: t.As.Address}
		pinned := w.pin(token, fmt.Sprint("issuer ", i, token.As.Claims["aud"], r.Require != nil, got.Limits != nil))
		if r.Allow != "" { // only a token shows what the rule does, and its 403 shows that the token is valid
			w.pin(token, "")
		}
		topic := fmt.Sprint("tenants of issuer ", i)
		if pinned.Admitted && w.doc.Auth.Issuers[i].Tenants != nil && !w.written[topic] {
			w.written[topic] = true
			w.tenantsOfIssuer(token, i)
		}
	}
}

// serviceFor repeats a test for the tenants and tiers that have a service of their own.
func (w *writer) serviceFor(t conf.Test, own *conf.ServiceFor, path string) {
	ofTenant, ofTier := t, t
	for _, tenant := range bounded(slices.Sorted(maps.Keys(own.Tenants))) {
		w.use("service", path+".tenants."+tenant, own.Tenants[tenant])
		ofTenant.As.Tenant = tenant
		w.pin(ofTenant, "")
	}
	for _, tier := range bounded(slices.Sorted(maps.Keys(own.Tiers))) {
		w.use("service", path+".tiers."+tier, own.Tiers[tier])
		ofTier.As.Tier = tier
		w.pin(ofTier, "")
	}
}

// tenantsOfIssuer repeats the test of a token for the tenants that its issuer may name, and for another one.
func (w *writer) tenantsOfIssuer(t conf.Test, issuer int) {
	is := &w.doc.Auth.Issuers[issuer]
	for i, tenant := range bounded(is.Tenants) {
		t.As.Claims[is.TenantClaim] = w.use(is.TenantClaim, fmt.Sprintf("auth.issuers[%d].tenants[%d]", issuer, i), tenant)
		w.pin(t, "")
	}
	t.As.Claims[is.TenantClaim] = "another-" + example
	w.pin(t, "")
}

func bounded(list []string) []string { return list[:min(len(list), mostOfList)] }

// lackingOneCondition returns a caller for each condition of a route, who differs from a permitted one only in that.
func (w *writer) lackingOneCondition(permitted conf.TestCaller, r *conf.Route, outside conf.Prefix) []conf.TestCaller {
	callers := slices.Repeat([]conf.TestCaller{permitted}, 3+len(bounded(r.Require)))
	callers[0].Address = outside
	if r.Tenants != nil {
		callers[1].Tenant = example
	}
	for _, tier := range slices.Sorted(maps.Keys(w.doc.Tiers)) {
		if r.Tiers != nil && !slices.Contains(r.Tiers, tier) {
			callers[2].Tier = tier
		}
	}
	for i := range callers[3:] {
		callers[3+i].Permissions = slices.Concat(r.Require[:i], r.Require[i+1:])
	}
	return callers
}

func first[T any](list []T, otherwise T) T {
	if len(list) == 0 {
		return otherwise
	}
	return list[0]
}

// wildcards matches the segments of a route's path that stand for any text.
var wildcards = regexp.MustCompile(`/\{[^}]*\}|/\*$`)

// request returns a request for a route, with the nth of its methods and hosts, or with the last if it has fewer.
func (w *writer) request(index, n int) string {
	r, path := &w.doc.Routes[index], fmt.Sprintf("routes[%d]", index)
	method := first(r.Methods[min(n, max(len(r.Methods)-1, 0)):], http.MethodGet)
	line := func(host, pattern string) string {
		target := wildcards.ReplaceAllString(pattern, "/"+example)
		if host == "*" {
			return method + " " + target
		}
		return method + " https://" + strings.Replace(host, "*", example, 1) + target
	}
	n = min(n, max(len(r.Hosts)-1, 0))
	host := first(r.Hosts[n:], "*")
	request := line(host, r.Path)
	if !strings.Contains(host, "*") {
		host = w.doc.Written(fmt.Sprintf("%s.host[%d]", path, n), host)
	}
	written := line(host, w.doc.Written(path+".path", r.Path))
	if written != request {
		w.variables[setting{"request", request}] = written
	}
	return request
}

// claimsFor returns the claims with which an issuer would name a caller on a route.
func (w *writer) claimsFor(c *conf.TestCaller, route, issuer int) map[string]any {
	r := &w.doc.Routes[route]
	is := &w.doc.Auth.Issuers[issuer]
	path := fmt.Sprintf("auth.issuers[%d]", issuer)
	claims := map[string]any{
		"iss": w.use("iss", path+".issuer", is.Issuer), "aud": w.use("aud", path+".audience", is.Audience),
		"sub": example,
	}
	claims[is.TenantClaim] = w.use(is.TenantClaim, fmt.Sprintf("routes[%d].tenants[0]", route), c.Tenant)
	if is.Tenants != nil && !slices.Contains(is.Tenants, c.Tenant) {
		claims[is.TenantClaim] = w.use(is.TenantClaim, path+".tenants[0]", is.Tenants[0])
	}
	if r.MCP != nil {
		claims["aud"] = w.use("aud", fmt.Sprintf("routes[%d].mcp.audience[0]", route), first(r.MCP.Audience, is.Audience))
	}
	if iss := strings.Replace(is.Issuer, "{tenantid}", example, 1); iss != is.Issuer {
		claims["iss"], claims["tid"] = iss, example
	}
	if is.TierClaim != "" && c.Tier != "" {
		claims[is.TierClaim] = c.Tier
	}
	for i, p := range c.Permissions {
		name := is.PermissionsClaim[0]
		list, _ := claims[name].([]any)
		claims[name] = append(list, w.use(name, fmt.Sprintf("routes[%d].require[%d]", route, i), p))
	}
	if r.MCP != nil && r.MCP.RequireScope && c.Permissions != nil {
		claims["scope"] = strings.Join(c.Permissions, " ")
	}
	return claims
}

// pin writes a test that expects what happens now, as far as that is known. A test with a topic is written once for it, and
// only if its request passes. Only such tests name quotas, so that a new quota changes few of them.
func (w *writer) pin(t conf.Test, topic string) proxy.Prediction {
	if w.written[topic] {
		return proxy.Prediction{}
	}
	got := w.predict(&t)
	got.Admitted = got.Admitted && got.Unknown != proxy.MissingClaim // an API key gets 400 there
	showsNoTier := strings.HasPrefix(topic, "tier") && !slices.ContainsFunc(got.Limits, isOfTier)
	if (got.Unknown != "" && !got.Admitted) || (topic != "" && got.Rejected) || showsNoTier || w.inMaintenance(&got) {
		return got
	}
	t.Expect = w.expectation(&t, &got)
	w.written[topic] = topic != ""
	own := slices.DeleteFunc(slices.Clone(got.Limits), isOfTier)
	if strings.HasPrefix(topic, "limit") && len(own) > 0 {
		got.Limits = own
	}
	if topic != "" && got.Unknown == "" {
		t.Expect.Quota = quotasOf(&got)
	}
	node := conf.Part(t)
	node.Style = yaml.FlowStyle
	w.restoreVariables(node, "")
	line := "  - " + string(must.Get(yaml.Marshal(node)))
	if !w.written[line] {
		w.written[line] = true
		w.text.WriteString(line)
	}
	return got
}

func isOfTier(l *plan.Limit) bool { return l.OfTier != nil }

// restoreVariables gives n, which is the value of a key, and its parts the texts of the file.
func (w *writer) restoreVariables(n *yaml.Node, key string) {
	n.Value = cmp.Or(w.variables[setting{key, n.Value}], n.Value)
	for i, part := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			key = part.Value
			continue
		}
		w.restoreVariables(part, key)
	}
}

// steadyPlaceholders removes the placeholders whose values follow from the request of a test.
var steadyPlaceholders = strings.NewReplacer("${", "{", "{path", "", "{match", "", "{tenant", "")

func (w *writer) expectation(t *conf.Test, got *proxy.Prediction) (e conf.Expectation) {
	if got.ServicePath == "" && got.Unknown == "" {
		e.Status = got.Status
	}
	if got.Rejected || got.Route < 0 {
		return e
	}
	r, path := &w.doc.Routes[got.Route], fmt.Sprintf("routes[%d]", got.Route)
	e.Route, e.Authorizer = r.Name, w.use("authorizer", path+".authorizer", r.Authorizer)
	w.variables[setting{"route", r.Name}] = w.doc.WrittenName(got.Route)
	ownService := r.ServiceFor.Tenants[t.As.Tenant]+r.ServiceFor.Tiers[got.Tier] != ""
	if r.Split == nil || ownService { // a canary's share must be free to grow
		e.Service = got.Service
		w.use("service", path+".service", r.Service)
	}
	sources := w.variables[setting{"request", t.Request}] + w.doc.Written(path+".strip", "")
	if r.Request != nil && r.Request.Path != nil {
		sources += w.doc.Written(path+".request.path", w.doc.Written(path+".request.path.to", r.Request.Path.To))
	}
	varies := strings.Contains(steadyPlaceholders.Replace(sources), "{") // by stage, by secret or by request
	if got.Unknown == "" && !varies {
		e.Path = got.ServicePath
	}
	return e
}
