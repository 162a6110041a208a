package firewallapi

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/internal/netset"
	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Rules func() []Rule // sorted by id; the list belongs to the caller
	// CheckExclusion returns an error when the firewall has no such rule, or no rule with the tag.
	CheckExclusion func(rule int, tag string) error
	// DryRun has the firewall inspect a request without sending it. An error says why it cannot.
	DryRun func(Request) (Verdict, error)

	Replay     Replayer
	Explain    logapi.Explain
	LogNodes   func() []logapi.Node
	RouteNames api.RouteNames
	Store      *store.Store
	InForce    func() *conf.Document
	// SettingOf is the gateway's own decision between the configuration and the security rules.
	SettingOf func(global *conf.WAF, route *conf.Route, tenant string, rules []store.SecurityRule) Setting

	history history
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/firewall-rules", g.listFirewallRules)
	r.Viewer("GET /api/v1/waf:modes", g.showModes)
	r.Operator("POST /api/v1/waf:test", api.WithBody(g.dryRunFirewall))
	api.NamedRoutes(r, "address-lists", store.KindAddressList, api.MaxAddressLists, g.checkAddressList)
	api.NamedRoutes(r, "security-rules", store.KindSecurityRule, api.MaxSecurityRules, g.checkRule)
	r.Viewer("GET /api/v1/requests/{id}", g.explainRequest)
	r.Admin("POST /api/v1/requests/{id}/allow", g.allowRequest)
}

// Rule is a rule that detects attacks.
type Rule struct {
	ID       int      `json:"id"`
	Message  string   `json:"message"` // what it detects
	Family   string   `json:"family"`
	Severity string   `json:"severity,omitempty"`
	Paranoia int      `json:"paranoia"` // the lowest level at which it applies
	Tags     []string `json:"tags"`
}

// Request is the request of a dry run.
type Request struct {
	Method  string            `json:"method,omitempty"`
	URL     string            `json:"url"` // path and query, as sent by a client
	Host    string            `json:"host,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    string            `json:"body,omitempty"`
	Base64  bool              `json:"base64,omitempty"` // the body is in base64
	Tenant  string            `json:"tenant,omitempty"`
}

// Verdict is the result of a dry run.
type Verdict struct {
	Route     string    `json:"route"`
	Mode      string    `json:"mode"` // off, detect or block
	Paranoia  int       `json:"paranoia,omitempty"`
	Threshold int       `json:"threshold,omitempty"`
	Score     int       `json:"score"`
	Attack    bool      `json:"attack"`  // the score reaches the threshold, or a limit is exceeded
	Refused   bool      `json:"refused"` // an attack, and the mode is block
	Limit     string    `json:"limit,omitempty"`
	Findings  []Finding `json:"findings"`
}

// Finding is a rule that matches.
type Finding struct {
	Rule     int    `json:"rule"`
	Family   string `json:"family"`
	Severity string `json:"severity"`
	Message  string `json:"message"`
	Part     string `json:"part"`
	Match    string `json:"match"` // with letters and digits replaced
}

// listFirewallRules lists the rules that apply to at least one route.
func (g *Group) listFirewallRules(c *api.Call) error {
	q, family := strings.ToLower(c.Query("q")), c.Query("family")
	found := slices.DeleteFunc(g.Rules(), func(r Rule) bool {
		text := strings.ToLower(strconv.Itoa(r.ID) + " " + r.Message + " " + strings.Join(r.Tags, " "))
		otherFamily := family != "" && r.Family != family
		return otherFamily || !strings.Contains(text, q)
	})
	return api.RespondWithPage(c, found, "id", func(r Rule) []string {
		return []string{fmt.Sprintf("%010d", r.ID), ""}
	})
}

func (g *Group) dryRunFirewall(c *api.Call, t Request) error {
	if t.Base64 {
		body, err := base64.StdEncoding.DecodeString(t.Body)
		if err != nil {
			return api.BadMember("#/body", "It is not base64.")
		}
		t.Body = string(body)
	}
	if t.Tenant != "" && !auth.ValidTenant(t.Tenant) {
		return api.BadMember("#/tenant", "This is not a valid tenant id.")
	}
	if t.Method == "" {
		t.Method = http.MethodGet
		if t.Body != "" {
			t.Method = http.MethodPost
		}
	}
	path, _, _ := strings.Cut(t.URL, "?")
	c.SetSubject("firewall trial", t.Method+" "+path)
	verdict, err := g.DryRun(t)
	if err != nil {
		return api.BadMember("#/url", api.AsSentence(err))
	}
	return c.OK(verdict)
}

func (g *Group) checkAddressList(c *api.Call, _ string, l *store.AddressList) []api.Fault {
	var faults api.Faults
	faults.CheckOptionalRoute(g.RouteNames, l.Route)
	faults.CheckNetworks("#/networks", l.Networks)
	if len(faults) == 0 && l.Action == "allow" && netset.HasEverybody(l.Networks) {
		overridden := "all bans, and the denylists for all routes"
		if l.Route != "" {
			overridden = "the denylists of its route"
		}
		c.Warn("This list allows everybody, so it overrides " + overridden + ". " +
			"Addresses that no list denies pass without it.")
	}
	return faults
}

func (g *Group) checkRule(_ *api.Call, _ string, r *store.SecurityRule) []api.Fault {
	var faults api.Faults
	faults.CheckOptionalRoute(g.RouteNames, r.Route)
	if r.Tenant != "" && !auth.ValidTenant(r.Tenant) {
		faults.Member("#/tenant", "This is not a valid tenant id.")
	}
	sets := r.Mode != "" || r.Threshold != 0
	switch {
	case r.Rule != 0 && r.Tag != "":
		faults.Member("#/tag", "Give either rule or tag.")
	case r.Excludes() && sets:
		faults.Member("#/mode",
			"A rule either excludes (rule or tag, with argument) or sets (mode, threshold). Make two rules.")
	case r.Excludes():
		if err := g.CheckExclusion(r.Rule, r.Tag); err != nil {
			pointer := "#/rule"
			if r.Tag != "" {
				pointer = "#/tag"
			}
			faults.Member(pointer, api.AsSentence(err))
		}
	case !sets:
		faults.Member("#/rule", "Give rule or tag for an exclusion, or mode or threshold for a setting.")
	case r.Argument != "":
		faults.Member("#/argument", "Belongs to an exclusion, by rule or tag.")
	}
	return faults
}
