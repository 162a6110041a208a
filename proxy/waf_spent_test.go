package proxy

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/proxy/wire/coding"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

const injection = "1' UNION SELECT password FROM users--"

// paddedNote returns JSON with a note, and with so many bytes of white space.
func paddedNote(note string, padding int) string {
	return `{"note":"` + note + `"}` + strings.Repeat(" ", padding)
}

// upload posts JSON, checks the status of the response, and waits until the request is counted.
func (c *customer) upload(target string, content io.Reader, status int, headers ...string) answer {
	c.t.Helper()
	headers = append(headers, c.credential, "Content-Type: application/json", "Host: api.example.com")
	a := c.do(http.MethodPost, target, content, headers...)
	testkit.Await(c.t, "the request has ended", func() bool { return c.serving.Load() == 0 })
	if a.StatusCode != status {
		c.t.Fatalf("%s: %d %s, want %d", target, a.StatusCode, a.body, status)
	}
	return a
}

// An attack in the body shows whether that was inspected.
func TestALargeBodyIsNotInspectedOnceAllThatWasBoughtIsUsed(t *testing.T) {
	c := newCustomer(t, "{requests: 100, concurrent: 1}, {name: plan, requests: 5, per: month, overage: 4}",
		"waf: {mode: block}")
	credits := []store.Credit{{Booking: booking("a", "plan", 3, "", time.Hour)}}
	c.use(store.KindAccount, store.Account{Credits: credits})
	harmless, attack := paddedNote("good day", cheapBody), paddedNote(injection, cheapBody)
	for range 5 + 3 + 4 {
		c.upload("/", strings.NewReader(attack), 403)
		c.upload("/", strings.NewReader(harmless), 200)
	}
	late := c.upload("/", strings.NewReader(harmless), 429)

	early := c.upload("/", strings.NewReader(attack), 429)
	if early.problem(t).Detail != late.problem(t).Detail || limits(early) != limits(late) {
		t.Errorf("before the inspection: %s %s\nafter it: %s %s", limits(early), early.body, limits(late), late.body)
	}
	c.upload("/", io.MultiReader(strings.NewReader(attack)), 429) // without a length
	c.upload("/", strings.NewReader(string(coding.CompressGzip([]byte(attack)))), 429, "Content-Encoding: gzip")
	c.upload("/", strings.NewReader(paddedNote(injection, 8<<20)), 429)
	c.upload("/", strings.NewReader(paddedNote(injection, 0)), 403)
	c.upload("/", strings.NewReader(harmless), 403, "X-Note: ${jndi:ldap://a/b}")
	c.has("tenant 12/100, plan 5/5, plan-credits 3/3, plan-overage 4/4")

	credits = append(credits, store.Credit{Booking: booking("b", "plan", 1, "", 2*time.Hour)})
	c.use(store.KindAccount, store.Account{Credits: credits})
	c.upload("/", strings.NewReader(harmless), 200)
	if got := c.invoice(usage.Credits, "plan", "") + " " + c.invoice(usage.Overage, "plan", ""); got != "4 4" {
		t.Errorf("credits and overage are %s, want 4 4", got)
	}
}

func TestALargeMCPMessageThatIsFreePassesASpentQuota(t *testing.T) {
	a := newAgent(t)
	a.apply(a.text + "waf: {mode: detect}")
	for range 12 {
		a.expect("/api/x", 200)
	}
	a.expect("/api/x", 429)
	got := a.post("/mcp", rpc("tools/list", "{}")+strings.Repeat(" ", cheapBody), 200)
	hasText(t, got.body, `"search"`)
}

func TestAnAuthorizerIsAskedBeforeASpentQuotaRejects(t *testing.T) {
	g := newAsking(t, "path: /check", `  - {path: /one, service: app, authorizer: sso, limit: {requests: 1}}
waf: {mode: detect}`)
	c := &customer{fixture: g.fixture, credential: "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})}
	c.expect("/one", 200, 429)
	c.upload("/one", strings.NewReader(paddedNote("", cheapBody)), 403, "X-Status: 403")
}

func TestDetectModeReportsAnAttackInTheHeadOfASpentTenant(t *testing.T) {
	c := newCustomer(t, "{requests: 5}", "waf: {mode: detect}")
	c.expect("/five", 200, 429)
	c.upload("/five", strings.NewReader(paddedNote("", cheapBody)), 429, "X-Note: ${jndi:ldap://a/b}")
	hasText(t, string(must.JSON(c.lines()[2])), "944150") // the rule for Log4Shell
}

// withOwnRule returns a customer whose quota is enough for one request to /five.
func withOwnRule(t *testing.T, mode, rule string) *customer {
	file := filepath.Join(t.TempDir(), "own.conf")
	must.Do(os.WriteFile(file, []byte(rule+"\n"), 0o600))
	return newCustomer(t, "{requests: 5}", "waf: {mode: "+mode+", rules: ["+file+"]}")
}

func TestARuleThatDemandsAFieldDoesNotJudgeAnUnreadBody(t *testing.T) {
	for _, mode := range []string{"block", "detect"} {
		t.Run(mode, func(t *testing.T) {
			c := withOwnRule(t, mode, `SecRule &ARGS_POST "@eq 0" "id:10001,phase:2,deny"`)
			for _, status := range []int{200, 429, 429} {
				c.upload("/five", strings.NewReader(paddedNote("good day", cheapBody)), status)
			}
			c.upload("/five", strings.NewReader(paddedNote("good day", 0)), 429)
			for _, line := range c.lines() {
				if line["waf"] != nil {
					t.Errorf("a correct request has a finding: %v", line)
				}
			}
		})
	}
}

func TestARuleAboutTheHeadStillJudgesASpentTenant(t *testing.T) {
	c := withOwnRule(t, "block", `SecRule REQUEST_HEADERS:X-Note "@streq bad" "id:10001,phase:1,deny"`)
	note := paddedNote("good day", cheapBody)
	c.upload("/five", strings.NewReader(note), 200)
	c.upload("/five", strings.NewReader(note), 429)
	c.upload("/five", strings.NewReader(note), 403, "X-Note: bad")
}

func TestARuleAboutTheBodyHidesNoAttackInTheHeadOfASpentTenant(t *testing.T) {
	for mode, status := range map[string]int{"block": 403, "detect": 429} {
		c := withOwnRule(t, mode, `SecRule &ARGS_POST "@eq 0" "id:10001,phase:2,deny"`)
		c.upload("/five", strings.NewReader(paddedNote("good day", 0)), 200)
		for _, padding := range []int{0, cheapBody} {
			c.upload("/five", strings.NewReader(paddedNote("good day", padding)), status, "X-Note: ${jndi:ldap://a/b}")
		}
		for _, line := range c.lines() {
			if line["status"] != 200.0 {
				hasText(t, string(must.JSON(line)), "944150") // the rule for Log4Shell
			}
		}
	}
}

func TestRulesThatExemptARequestStillApplyToASpentTenant(t *testing.T) {
	for name, action := range map[string]string{
		"allow": "allow", "ctl": "pass,ctl:ruleEngine=Off", "skip": "pass,skipAfter:END-REQUEST-949-BLOCKING-EVALUATION",
	} {
		t.Run(name, func(t *testing.T) {
			c := withOwnRule(t, "block", `SecRule REQUEST_FILENAME "@streq /five" "id:10001,phase:2,nolog,`+action+`"`)
			for _, status := range []int{200, 429} {
				c.upload("/five", strings.NewReader(paddedNote("", cheapBody)), status, "X-Note: ${jndi:ldap://a/b}")
			}
		})
	}
}
