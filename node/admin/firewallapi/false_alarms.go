package firewallapi

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/telemetry/trace"
	"sluice/tenant/store"
	"sluice/waf/crs"
)

// Replay is the result of inspecting a refused request again. It goes between nodes.
type Replay struct {
	Route    string          `json:"route"`
	Tenant   string          `json:"tenant,omitempty"`
	Findings []trace.Finding `json:"findings"` // the original matches, with the matched text
	Needed   []Exclusion     `json:"needed"`   // the exclusions needed in addition to the existing ones
	Passes   bool            `json:"passes"`   // the request passes with the exclusions in Needed
	Limit    string          `json:"limit,omitempty"`
	LongText bool            `json:"long_text,omitempty"` // a long text in the body was the cause
}

// Exclusion turns off one firewall rule for one argument of a request, such as a query parameter or a JSON member.
type Exclusion struct {
	Name     string `json:"name,omitempty"` // of its security rule
	Rule     int    `json:"rule"`
	Argument string `json:"argument"`
	Exists   bool   `json:"exists,omitempty"`   // its security rule was there before the call, which leaves it as it is
	Revision int64  `json:"revision,omitempty"` // of its security rule, if the call has created that
}

// FalseAlarm describes a false positive of the firewall: the exclusions that would let the request pass, and the other
// requests that they would let pass, too.
type FalseAlarm struct {
	Route      string      `json:"route"`
	Tenant     string      `json:"tenant,omitempty"` // for whom the exclusions are; "": everybody
	Exclusions []Exclusion `json:"exclusions"`
	Tried      bool        `json:"tried"` // a node still had the request, and replayed it
	Passes     bool        `json:"passes"`
	Limit      string      `json:"limit,omitempty"`
	Others     Others      `json:"others"`
	Warning    string      `json:"warning,omitempty"` // see PathWarning
	Advice     string      `json:"advice,omitempty"`  // what else may help
}

// Others are the other requests of the last day that the exclusions would have let pass.
type Others struct {
	Requests int            `json:"requests"`
	Clients  int            `json:"clients"`  // different addresses
	Complete bool           `json:"complete"` // the logs of all nodes were read to the end
	Latest   []OtherRequest `json:"latest"`
}

// OtherRequest is a line of the access log.
type OtherRequest struct {
	ID     string    `json:"request_id"`
	Time   time.Time `json:"time"`
	Client string    `json:"client_ip"`
	Tenant string    `json:"tenant,omitempty"`
	Path   string    `json:"path"`
}

// firewallLine is a line of the access log with what it says about the firewall.
type firewallLine struct {
	OtherRequest
	Route string `json:"route"`
	WAF   *struct {
		Action, Limit, Part, Match string
		Score                      int
		Rules                      []int
		LongText                   bool `json:"long_text"`
	} `json:"waf"`
}

// Bounds of the search for other requests.
const (
	othersSpan   = 24 * time.Hour
	othersLines  = 5000
	othersListed = 5
)

// allowRequest creates an exclusion for each firewall rule that matched a request. Each exclusion is limited to the
// request's route, and to the argument in which the rule matched.
func (g *Group) allowRequest(c *api.Call) error {
	var given struct {
		Reason     string `json:"reason"`
		TenantOnly bool   `json:"tenant_only"`
	}
	id := c.Path("id")
	c.SetSubject("request", id)
	if err := c.Decode(&given); err != nil {
		return err
	}
	if given.Reason == "" && !c.DryRun {
		return api.BadMember("#/reason", "Say why this request is no attack.")
	}
	x, err := g.falseAlarm(c, id)
	switch {
	case err != nil:
		return err
	case !given.TenantOnly:
		x.Tenant = ""
	case x.Tenant == "":
		return api.BadMember("#/tenant_only", "The request has no tenant.")
	}
	for i := range x.Exclusions {
		e := &x.Exclusions[i]
		e.Name = x.nameOf(*e)
		_, err := g.Store.Get(c.R.Context(), store.KindSecurityRule, e.Name)
		e.Exists = err == nil
	}
	x.Warning = PathWarning(x.Route, "", x.Exclusions...)
	if x.Others, err = g.othersOf(c.R.Context(), x, id); err != nil {
		return err
	}
	if c.DryRun {
		return c.Result(x, c.CheckShared())
	}
	err = g.writeExclusions(c, x, given.Reason)
	return c.Result(x, err)
}

// falseAlarm finds the exclusions that a request needs. It replays the request if a node still has it, and otherwise
// derives them from the request's line in the access log.
func (g *Group) falseAlarm(c *api.Call, id string) (*FalseAlarm, error) {
	at, err := requestTime(c)
	if err != nil {
		return nil, err
	}
	if r := g.Replay(c.R.Context(), id, at); r != nil {
		x := &FalseAlarm{Route: r.Route, Tenant: r.Tenant, Exclusions: append([]Exclusion{}, r.Needed...),
			Tried: true, Passes: r.Passes, Limit: r.Limit}
		if needsNothing := r.Passes && len(r.Needed) == 0; !needsNothing {
			x.Advice = adviceFor(r.Limit, r.LongText)
		}
		return x, nil
	}
	explained, _, err := g.explanationOf(c, id)
	if err != nil {
		return nil, err
	}
	var line firewallLine
	if json.Unmarshal(explained.Request, &line) != nil || line.WAF == nil {
		return nil, api.Conflict("The firewall found nothing in this request.")
	}
	x := &FalseAlarm{Route: line.Route, Tenant: line.Tenant, Exclusions: []Exclusion{}, Limit: line.WAF.Limit}
	x.Advice = adviceFor(line.WAF.Limit, line.WAF.LongText)
	if !isWhole(line.WAF.Part) {
		return nil, x.conflict("No node has the request any more, and the access log lacks the whole name of its field. " +
			"Have the request sent again, and use its new id.")
	}
	// The log has only the argument in which the first rule matched. The other rules usually match there, too.
	if argument := crs.ArgumentOf(line.WAF.Part); argument != "" {
		for _, rule := range line.WAF.Rules {
			x.Exclusions = append(x.Exclusions, Exclusion{Rule: rule, Argument: argument})
		}
	}
	return x, nil
}

// isWhole reports whether a log line has the real name of a part. Logs cut, mask and redact what clients write, and an
// exclusion for the result would match nothing.
func isWhole(part string) bool {
	return !strings.HasSuffix(part, "…") && !strings.Contains(part, "[redacted") && !crs.MayBeMasked(part)
}

// adviceFor returns what else than single exclusions may let a request pass, or "".
func adviceFor(limit string, longText bool) string {
	var advice []string
	if longText {
		advice = append(advice, "If this route takes any text or source code, and its service only stores that or "+
			"passes it to a model, give it waf: {expects: text}, beside the waf settings that it has now, such as "+
			"mode: block. No rule sees its bodies then, so if the route has other endpoints, "+
			"give the setting to a copy of the route for this path.")
	}
	if limit == "work" {
		advice = append(advice, "Rules that match in a large value can exceed this limit, so it may help to exclude "+
			"their tag, such as attack-xss, for that field. Otherwise, raise waf.limits.cpu.")
	}
	return strings.Join(advice, " ")
}

// conflict returns the error that no exclusion was written, with the advice.
func (a *FalseAlarm) conflict(reason string) error {
	return api.Conflict(strings.TrimSpace(reason + " " + a.Advice))
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// nameOf returns the name of the security rule for an exclusion, such as 942100-notes-json-note-3f2a1c. The same
// exclusion always has the same name.
func (a *FalseAlarm) nameOf(e Exclusion) string {
	text := fmt.Sprint(e.Rule, " ", a.Route, " ", a.Tenant, " ", e.Argument)
	words, sum := notInNames.ReplaceAllString(strings.ToLower(text), "-"), sha256.Sum256([]byte(text))
	return fmt.Sprintf("%s-%x", strings.TrimRight(words[:min(len(words), 56)], "-"), sum[:3])
}

// writeExclusions writes the security rules that do not exist yet, unless they would not help.
func (g *Group) writeExclusions(c *api.Call, x *FalseAlarm, reason string) error {
	isBeyondLimit := x.Limit != "" && !x.Passes && (x.Tried || len(x.Exclusions) == 0)
	switch {
	case isBeyondLimit && x.Limit == "work":
		return x.conflict("The request is beyond the limit work of the firewall.")
	case isBeyondLimit:
		return x.conflict("The request is beyond the limit " + x.Limit + " of the firewall. " +
			"No exclusion changes that: see waf.limits.")
	case x.Tried && !x.Passes, !x.Tried && len(x.Exclusions) == 0:
		return x.conflict("Exclusions for single parts do not let this request pass. " +
			"Exclude its rules for the whole route.")
	}
	all, err := g.Store.List(c.R.Context(), store.Query{Kind: store.KindSecurityRule, Limit: api.MaxSecurityRules})
	if err == nil && len(all)+len(x.Exclusions) > api.MaxSecurityRules {
		return api.Conflict(fmt.Sprintf("There may be %d security rules. There are %d, and this needs %d.",
			api.MaxSecurityRules, len(all), len(x.Exclusions)))
	}
	rules := make([]store.SecurityRule, len(x.Exclusions))
	for i, e := range x.Exclusions {
		rules[i] = store.SecurityRule{Route: x.Route, Tenant: x.Tenant, Rule: e.Rule, Argument: e.Argument, Reason: reason}
		if faults := g.checkRule(c, e.Name, &rules[i]); len(faults) > 0 {
			return api.Conflict("The configuration has changed since this request. " + faults[0].Detail)
		}
	}
	for i, e := range x.Exclusions {
		if e.Exists {
			continue
		}
		o, err := c.Put(store.KindSecurityRule, e.Name, store.NoRevision, http.StatusOK, rules[i])
		if err != nil {
			return err
		}
		x.Exclusions[i].Revision = o.Revision
	}
	return nil
}

// othersOf searches the access logs for other attacks on the route that the exclusions would let pass. A log line has
// only the argument in which its first rule matched, so the other rules are assumed to have matched there, too.
func (g *Group) othersOf(ctx context.Context, x *FalseAlarm, id string) (Others, error) {
	others := Others{Complete: true, Latest: []OtherRequest{}}
	if len(x.Exclusions) == 0 {
		return others, nil
	}
	q := logapi.Query{Log: "access", Conditions: url.Values{
		"route": {x.Route}, "kind": {"attack"}, "memory": {"true"},
		"since": {time.Now().Add(-othersSpan).UTC().Format(time.RFC3339)},
	}}
	if x.Tenant != "" {
		q.Conditions.Set("tenant", x.Tenant)
	}
	ctx, cancel := context.WithTimeout(ctx, logapi.CountTime)
	defer cancel()
	clients := map[string]bool{}
	for read, after := 0, ""; read == 0 || after != ""; read += othersLines / 10 {
		page, err := logapi.SearchNodes(ctx, g.LogNodes(), q, othersLines/10, after)
		if read == othersLines || ctx.Err() != nil {
			others.Complete = false
			break
		} else if err != nil {
			return others, err
		}
		after, others.Complete = page.Next, others.Complete && len(page.Missing) == 0 && !page.Sample
		for _, item := range page.Items {
			var line firewallLine
			if json.Unmarshal(item, &line) != nil || line.ID == id || !x.covers(&line) {
				continue
			}
			others.Requests++
			if len(others.Latest) < othersListed {
				others.Latest = append(others.Latest, line.OtherRequest)
			}
			clients[line.Client] = true
		}
	}
	others.Clients = len(clients)
	return others, nil
}

// covers reports whether every rule that matched in a log line is excluded, the first one for the logged argument.
func (a *FalseAlarm) covers(line *firewallLine) bool {
	if line.WAF == nil || len(line.WAF.Rules) == 0 {
		return false
	}
	for i, rule := range line.WAF.Rules {
		if !slices.ContainsFunc(a.Exclusions, func(e Exclusion) bool {
			return e.Rule == rule && (i > 0 || strings.EqualFold(e.Argument, crs.ArgumentOf(line.WAF.Part)))
		}) {
			return false
		}
	}
	return true
}

// addFindings adds the matches of the firewall to an explanation: from the access log line if it has none, and from a
// replay if a node still has the request. Viewers do not get the matched text, as they cannot read the payload log.
func (g *Group) addFindings(c *api.Call, id string, x *trace.Explanation) {
	var line firewallLine
	if json.Unmarshal(x.Request, &line) == nil && line.WAF != nil && x.Firewall == nil {
		w := line.WAF
		x.Firewall = &trace.Firewall{
			Action: w.Action, Score: w.Score, Limit: w.Limit, LongText: w.LongText, Findings: []trace.Finding{},
		}
		for _, rule := range w.Rules {
			x.Firewall.Findings = append(x.Firewall.Findings, trace.Finding{Rule: rule, Part: w.Part, Match: w.Match})
			w.Part, w.Match = "", ""
		}
	}
	if x.Firewall == nil || len(x.Firewall.Findings) == 0 || c.By.Role < api.RoleOperator {
		return
	}
	if r := g.Replay(c.R.Context(), id, line.Time); r != nil {
		x.Firewall.Findings = r.Findings
	}
}
