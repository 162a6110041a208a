package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit/launch"
	"sluice/internal/wait"
	"sluice/loadtest/compare/day"
)

// wholeProof shows that the nodes of wholeProgram do all that the row claims. They have had no request before. Of
// sluice's nodes, it proves the firewall.
type wholeProof struct {
	*deployment
	credentials *credentials
	probers     []*prober
	sent        [day.Nodes]map[string]int // by the tenant that the access log must name
}

// bearer is a token, with the tenant that a node finds in it. That of an invalid token is empty.
type bearer struct{ token, tenant string }

const (
	proofTenant = "proof"
	proofPath   = "/api/items"
)

// proveWholeJob returns the first proof that fails. overrun is Day.Overrun.
func (d *deployment) proveWholeJob(ctx context.Context, c *credentials, overrun func(string) day.Plan) error {
	w := &wholeProof{deployment: d, credentials: c}
	for i, node := range d.nodes {
		p := newProber(ctx, node)
		defer p.client.CloseIdleConnections()
		p.header = http.Header{"Host": {"api.example.com"}, "Accept": {"application/json"}}
		w.probers = append(w.probers, p)
		w.sent[i] = map[string]int{}
	}
	proofs := []func() error{
		w.usesJemalloc,
		w.rejectsInvalidTokens,
		func() error { return w.rejectsCachedTokenOnceExpired(ctx) },
		w.setsHeaders,
		func() error { return w.sharesOneQuota(ctx, overrun) },
		w.reportsFewOfTheDay,
		w.reportsOnlyInjections,
		w.logsEachRequest,
	}
	if d.row.isSluice() {
		proofs = []func() error{w.sluiceReportsOnlyInjections}
	}
	for _, prove := range proofs {
		if err := prove(); err != nil {
			return fmt.Errorf("prove %s: %w", d.row.name, err)
		}
	}
	return nil
}

// sign returns a token of the first tier, with other claims on top.
func (w *wholeProof) sign(tenant string, other map[string]any) (bearer, error) {
	claims := map[string]any{"tier": day.Tiers[0].Name}
	maps.Copy(claims, other)
	token, err := w.credentials.signer.Token(issuer.Claims{Tenant: tenant, TTL: time.Hour, Extra: claims})
	return bearer{token, tenant}, err
}

// ask sends a request to a node, with POST if it has a body. Another status than want is an error.
func (w *wholeProof) ask(node int, as bearer, target, body string, want int) (answer, error) {
	got, err := w.probers[node].send(target, as.token, body)
	if err != nil {
		return got, err
	}
	if got.status == http.StatusUnauthorized {
		as.tenant = ""
	}
	w.sent[node][as.tenant]++
	if got.status != want {
		return got, fmt.Errorf("node %d returns %d, want %d", node+1, got.status, want)
	}
	return got, nil
}

// askAll sends a GET to each node.
func (w *wholeProof) askAll(as bearer, want int) error {
	for node := range w.nodes {
		if _, err := w.ask(node, as, proofPath, "", want); err != nil {
			return err
		}
	}
	return nil
}

// usesJemalloc looks at the processes, because the loader only warns if it cannot preload a library.
func (w *wholeProof) usesJemalloc() error {
	for _, node := range w.nodes {
		mapped, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", node.process.PID()))
		if err != nil {
			return err
		}
		if !bytes.Contains(mapped, []byte(jemalloc)) {
			return fmt.Errorf("%s runs without %s", node.name, jemalloc)
		}
	}
	return nil
}

// rejectsInvalidTokens sends each token twice, so that a cache which keeps it shows.
func (w *wholeProof) rejectsInvalidTokens() error {
	valid, validErr := w.sign(proofTenant, nil)
	other, otherErr := w.sign("another", nil)
	if err := errors.Join(validErr, otherErr); err != nil {
		return err
	}
	if err := w.askAll(valid, http.StatusOK); err != nil {
		return fmt.Errorf("a valid token: %w", err)
	}
	signed := other.token[:strings.LastIndex(other.token, ".")]
	cachedSignature := valid.token[strings.LastIndex(valid.token, "."):]
	invalid := map[string]bearer{"missing": {}, forgedToken: {token: signed + cachedSignature}}
	// Each differs from the valid token in one claim, so that no other check can reject it.
	for what, claims := range map[string]map[string]any{
		expiredToken:           {"exp": time.Now().Add(-time.Hour).Unix()},
		"of another issuer":    {"iss": "https://elsewhere.example/"},
		"for another audience": {"aud": []string{"https://elsewhere.example"}},
	} {
		token, err := w.sign(proofTenant, claims)
		if err != nil {
			return err
		}
		invalid[what] = token
	}
	for what, token := range invalid {
		for range 2 {
			if err := w.askAll(token, http.StatusUnauthorized); err != nil {
				return fmt.Errorf("a token that is %s: %w", what, err)
			}
		}
	}
	return nil
}

func (w *wholeProof) rejectsCachedTokenOnceExpired(ctx context.Context) error {
	for life := 2 * time.Second; ; life *= 2 {
		expires := time.Now().Add(life).Truncate(time.Second)
		brief, err := w.sign(proofTenant, map[string]any{"exp": expires.Unix()})
		if err != nil {
			return err
		}
		err = w.askAll(brief, http.StatusOK)
		if err != nil && time.Now().After(expires) && life < time.Minute {
			continue // the machine was too slow for this token
		}
		if err != nil {
			return fmt.Errorf("a token that expires soon: %w", err)
		}
		if err := wait.Sleep(ctx, time.Until(expires)); err != nil {
			return err
		}
		if err := w.askAll(brief, http.StatusUnauthorized); err != nil {
			return fmt.Errorf("a cached token that has expired: %w", err)
		}
		return nil
	}
}

// setsHeaders asks the nodes in turn, and each must know of the requests to the others.
func (w *wholeProof) setsHeaders() error {
	for _, tier := range day.Tiers {
		token, err := w.sign("proof-"+tier.Name, map[string]any{"tier": tier.Name})
		if err != nil {
			return err
		}
		for node := range w.nodes {
			got, err := w.ask(node, token, proofPath, "", http.StatusOK)
			if err != nil {
				return fmt.Errorf("a tenant below its quota: %w", err)
			}
			if err := checkLimitHeaders(got.header, tier.PerHour, tier.PerHour-node-1, time.Now()); err != nil {
				return fmt.Errorf("node %d: %w", node+1, err)
			}
		}
	}
	return nil
}

// checkLimitHeaders returns an error unless a response has sluice's five headers for a window of an hour.
func checkLimitHeaders(header http.Header, quota, remaining int, now time.Time) error {
	_, untilReset, _ := strings.Cut(header.Get("RateLimit"), ";t=")
	for name, want := range map[string]string{
		"X-RateLimit-Limit":     strconv.Itoa(quota),
		"X-RateLimit-Remaining": strconv.Itoa(remaining),
		"RateLimit-Policy":      fmt.Sprintf(`"tenant";q=%d;w=3600`, quota),
		"RateLimit":             fmt.Sprintf(`"tenant";r=%d;t=%s`, remaining, untilReset),
	} {
		if got := header.Get(name); got != want {
			return fmt.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	seconds, _ := strconv.ParseInt(untilReset, 10, 64)
	reset, _ := strconv.ParseInt(header.Get("X-RateLimit-Reset"), 10, 64)
	if seconds <= 0 || seconds > 3600 || reset <= now.Unix() || reset > now.Unix()+3600 {
		return fmt.Errorf("the window ends in %d s and at %d, want both within an hour of %d", seconds, reset, now.Unix())
	}
	return nil
}

func (w *wholeProof) sharesOneQuota(ctx context.Context, overrun func(string) day.Plan) error {
	token, err := w.sign(day.OverrunTenant, nil)
	if err != nil {
		return err
	}
	plan := overrun(token.token)
	if err := w.proveSharing(ctx, plan); err != nil {
		return err
	}
	for _, request := range plan.Requests {
		w.sent[request.Node][token.tenant]++
	}
	for node := range w.nodes {
		got, err := w.ask(node, token, proofPath, "", http.StatusTooManyRequests)
		if err != nil {
			return fmt.Errorf("a tenant over its quota: %w", err)
		}
		if got.header.Get("Retry-After") == "" {
			return fmt.Errorf("node %d rejects without Retry-After", node+1)
		}
		if err := checkLimitHeaders(got.header, day.Tiers[0].PerHour, 0, time.Now()); err != nil {
			return fmt.Errorf("node %d: %w", node+1, err)
		}
	}
	return nil
}

// reportsFewOfTheDay checks the findings in the requests so far, most of which are the day's. A finding takes time. The
// rule set takes a few of the day's random sentences for SQL.
func (w *wholeProof) reportsFewOfTheDay() error {
	const mostFindings = 10 // of about 500 requests
	for _, node := range w.nodes {
		found, err := takeFindings(node)
		if err != nil {
			return err
		}
		if len(found) > mostFindings {
			return fmt.Errorf("%s has %d findings in harmless requests, first %s", node.name, len(found), found[0])
		}
	}
	return nil
}

// firewallProbes are a harmless request and two SQL injections. injected is the variable that has it.
var firewallProbes = []struct{ query, body, injected string }{
	{"?q=green+carton", `{"note":"please ring at the gate"}`, ""},
	{"?q=x%27+UNION+SELECT+password+FROM+users--", "", "ARGS:q"},
	{"", `{"note":"x' UNION SELECT password FROM users--"}`, "ARGS:json.note"},
}

// sluiceReportsOnlyInjections reads each request's finding in the access log.
func (w *wholeProof) sluiceReportsOnlyInjections() error {
	for n, c := range firewallProbes {
		token, err := w.sign(fmt.Sprintf("firewall-%d", n), nil)
		if err != nil {
			return err
		}
		for i := range w.nodes {
			if _, err := w.ask(i, token, proofPath+c.query, c.body, http.StatusOK); err != nil {
				return fmt.Errorf("a request for the firewall: %w", err)
			}
		}
		for _, node := range w.nodes {
			found, err := loggedFinding(node, token.tenant)
			if err != nil {
				return err
			}
			if c.injected == "" && len(found.Rules) > 0 {
				return fmt.Errorf("%s reports a harmless request: %+v", node.name, found)
			}
			reported := slices.Contains(found.Rules, 942100) && found.Part == c.injected
			if c.injected != "" && !reported {
				return fmt.Errorf("%s does not report an injection in %s, but %+v", node.name, c.injected, found)
			}
		}
	}
	return nil
}

type finding struct {
	Rules []int
	Part  string
}

// loggedFinding waits for the first line of a tenant in sluice's access log.
func loggedFinding(node *running, tenant string) (finding, error) {
	var record struct{ WAF finding }
	var err error
	logged := launch.Poll(10*logDelay, func() bool {
		var text []byte
		text, err = os.ReadFile(node.site.Log)
		for line := range bytes.Lines(text) {
			if bytes.Contains(line, []byte(`"tenant":"`+tenant+`"`)) {
				err = json.Unmarshal(line, &record)
				return err == nil
			}
		}
		return false
	})
	if !logged {
		return finding{}, errors.Join(err, fmt.Errorf("%s has not logged the request of %s", node.name, tenant))
	}
	return record.WAF, nil
}

// inspectedAll returns an error if a node of sluice has forwarded requests uninspected, which would save it time.
func (d *deployment) inspectedAll(ctx context.Context) error {
	const metric = "sluice_waf_overload_total"
	for _, node := range d.nodes {
		metrics, err := node.metrics(ctx)
		if err != nil {
			return err
		}
		skipped, exists := metrics[metric]
		if !exists {
			return fmt.Errorf("%s lacks the metric %s", node.name, metric)
		}
		if skipped > 0 {
			return fmt.Errorf("%s has skipped %.0f inspections under overload", node.name, skipped)
		}
	}
	return nil
}

// reportsOnlyInjections needs no wait, because ModSecurity reports before nginx forwards.
func (w *wholeProof) reportsOnlyInjections() error {
	token, err := w.sign(proofTenant, nil)
	if err != nil {
		return err
	}
	for _, c := range firewallProbes {
		for i, node := range w.nodes {
			if _, err := w.ask(i, token, proofPath+c.query, c.body, http.StatusOK); err != nil {
				return fmt.Errorf("a request for the firewall: %w", err)
			}
			found, err := takeFindings(node)
			if err != nil {
				return err
			}
			if c.injected == "" && len(found) > 0 {
				return fmt.Errorf("%s reports a harmless request: %q", node.name, found)
			}
			// The first rule detects SQL injections. The second is the last of all, and judges the score.
			reported := anyHas(found, `[id "942100"]`, c.injected) && anyHas(found, `[id "949110"]`, "")
			if c.injected != "" && !reported {
				return fmt.Errorf("%s does not report an injection in %s, but %q", node.name, c.injected, found)
			}
		}
	}
	return nil
}

func anyHas(lines []string, rule, variable string) bool {
	return slices.ContainsFunc(lines, func(line string) bool {
		return strings.Contains(line, rule) && strings.Contains(line, variable)
	})
}

// takeFindings returns what ModSecurity has reported at a node since the last call.
func takeFindings(node *running) ([]string, error) {
	log, err := os.ReadFile(node.site.ErrorLog())
	if err != nil {
		return nil, err
	}
	var found []string
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, "ModSecurity: ") {
			found = append(found, line)
		}
	}
	return found, os.Truncate(node.site.ErrorLog(), 0)
}

// logsEachRequest waits, because the logs are buffered.
func (w *wholeProof) logsEachRequest() error {
	for i, node := range w.nodes {
		var logged map[string]int
		var err error
		complete := launch.Poll(10*logDelay, func() bool {
			logged, err = linesByTenant(node.site.Log)
			return err == nil && maps.Equal(logged, w.sent[i])
		})
		if !complete {
			return errors.Join(err, fmt.Errorf("%s has logged %v by tenant, want %v", node.name, logged, w.sent[i]))
		}
	}
	return nil
}

func linesByTenant(accessLog string) (map[string]int, error) {
	text, err := os.ReadFile(accessLog)
	if err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for line := range bytes.Lines(text) {
		var record struct{ Tenant string }
		if err := json.Unmarshal(line, &record); err != nil {
			return nil, fmt.Errorf("parse access log: %w: %s", err, line)
		}
		counts[record.Tenant]++
	}
	return counts, nil
}
