package admin

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/tenant/auth"
)

// FirewallRule is a rule that detects attacks.
type FirewallRule struct {
	ID       int      `json:"id"`
	Message  string   `json:"message"` // what it detects
	Family   string   `json:"family"`
	Severity string   `json:"severity,omitempty"`
	Paranoia int      `json:"paranoia"` // the lowest level at which it applies
	Tags     []string `json:"tags"`
}

// FirewallRequest is the request of a dry run.
type FirewallRequest struct {
	Method  string            `json:"method,omitempty"`
	URL     string            `json:"url"` // path and query, as sent by a client
	Host    string            `json:"host,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    string            `json:"body,omitempty"`
	Base64  bool              `json:"base64,omitempty"` // the body is in base64
	Tenant  string            `json:"tenant,omitempty"`
}

// FirewallVerdict is the result of a dry run.
type FirewallVerdict struct {
	Route     string            `json:"route"`
	Mode      string            `json:"mode"` // off, detect or block
	Paranoia  int               `json:"paranoia,omitempty"`
	Threshold int               `json:"threshold,omitempty"`
	Score     int               `json:"score"`
	Attack    bool              `json:"attack"`  // the score reaches the threshold, or a limit is exceeded
	Refused   bool              `json:"refused"` // an attack, and the mode is block
	Limit     string            `json:"limit,omitempty"`
	Findings  []FirewallFinding `json:"findings"`
}

// FirewallFinding is a rule that matches.
type FirewallFinding struct {
	Rule     int    `json:"rule"`
	Family   string `json:"family"`
	Severity string `json:"severity"`
	Message  string `json:"message"`
	Part     string `json:"part"`
	Match    string `json:"match"` // with letters and digits replaced
}

// listFirewallRules lists the rules that apply to at least one route.
func (s *Server) listFirewallRules(c *call) error {
	q, family := strings.ToLower(c.query("q")), c.query("family")
	found := slices.DeleteFunc(s.deps.FirewallRules(), func(r FirewallRule) bool {
		text := strings.ToLower(strconv.Itoa(r.ID) + " " + r.Message + " " + strings.Join(r.Tags, " "))
		otherFamily := family != "" && r.Family != family
		return otherFamily || !strings.Contains(text, q)
	})
	return respondWithPage(c, found, "id", func(r FirewallRule) []string {
		return []string{fmt.Sprintf("%010d", r.ID), ""}
	})
}

func (s *Server) dryRunFirewall(c *call, t FirewallRequest) error {
	if t.Base64 {
		body, err := base64.StdEncoding.DecodeString(t.Body)
		if err != nil {
			return badMember("#/body", "It is not base64.")
		}
		t.Body = string(body)
	}
	if t.Tenant != "" && !auth.ValidTenant(t.Tenant) {
		return badMember("#/tenant", "No credential can name such a tenant.")
	}
	if t.Method == "" {
		t.Method = http.MethodGet
		if t.Body != "" {
			t.Method = http.MethodPost
		}
	}
	path, _, _ := strings.Cut(t.URL, "?")
	c.setSubject("firewall trial", t.Method+" "+path)
	verdict, err := s.deps.DryRun(t)
	if err != nil {
		return badMember("#/url", asSentence(err))
	}
	return c.ok(verdict)
}
