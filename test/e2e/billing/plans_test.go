package billing

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/node/admin/usageapi"
	"sluice/tenant/store"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
)

// planNode is what a node of the cluster needs beside the price list of the manual.
const planNode = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + planToken + `}
waf: {mode: off}
store: {url: "{{.Store}}"}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: 3}
usage:
  exports:
    extra: {type: stripe, url: "{{.Billing}}", token: sk_example, value: overage, limit: ai, every: 1s}
`

const planToken = "operator-0123456789abcdef"

// priceList returns the configuration and the commands of the manual's price list.
func priceList(t *testing.T) (config string, commands [][]string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/plans.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```.*?```sh\n(.*?)```").FindStringSubmatch(string(page))
	if lines := strings.Count(blocks[1], "\n"); lines > 30 {
		t.Fatalf("the price list has %d lines, want at most 30", lines)
	}
	for line := range strings.Lines(blocks[2]) {
		words := regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(line, -1)
		for i := range words {
			words[i] = strings.Trim(words[i], `"`)
		}
		commands = append(commands, words[1:])
	}
	return blocks[1], commands
}

// pricedModel responds with as many tokens as the query says, and fails if it says so.
func pricedModel(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Query().Has("fail") {
		w.WriteHeader(http.StatusInternalServerError)
	}
	tokens, _ := strconv.Atoi(r.URL.Query().Get("tokens"))
	fmt.Fprintf(w, `{"model":"m","usage":{"prompt_tokens":0,"completion_tokens":%d}}`, tokens)
}

// shop is three nodes with the price list.
type shop struct {
	*testkit.Cluster
	t      *testing.T
	keys   int
	next   atomic.Int64 // requests go to the nodes in turn
	billed atomic.Int64 // cents of overage that the billing system has got

	billedTo sync.Map // the same for each customer, as *atomic.Int64
}

// startShop starts three nodes with a configuration that ends with planNode. The last one has the given binary.
func startShop(t *testing.T, config, lastBinary string) *shop {
	t.Helper()
	s := &shop{t: t}
	api := httptest.NewServer(http.HandlerFunc(pricedModel))
	t.Cleanup(api.Close)
	var events sync.Map
	billing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		dollars, _ := strconv.ParseFloat(r.FormValue("payload[value]"), 64)
		if _, repeated := events.LoadOrStore(r.FormValue("identifier"), true); !repeated {
			cents := int64(dollars*100 + 0.5)
			s.billed.Add(cents)
			s.centsOf(r.FormValue("payload[stripe_customer_id]")).Add(cents)
		}
		io.WriteString(w, "{}")
	}))
	t.Cleanup(billing.Close)
	config = strings.Replace(config, "http://127.0.0.1:8000", api.URL, 1)
	s.Cluster = testkit.NewCluster(t, testkit.ClusterOptions{Nodes: 3, Config: config, Vars: map[string]any{
		"Store": "sqlite://" + filepath.Join(t.TempDir(), "sluice.db"), "Billing": billing.URL,
	}})
	s.Nodes[2].Command.Path = lastBinary
	s.start()
	return s
}

func (s *shop) centsOf(customer string) *atomic.Int64 {
	cents, _ := s.billedTo.LoadOrStore(customer, new(atomic.Int64))
	return cents.(*atomic.Int64)
}

func (s *shop) start() {
	s.t.Helper()
	s.StartTogether()
	for _, m := range s.Nodes {
		m.Eventually(testkit.Timeout, func() error {
			var status struct{ Items []usageapi.Usage }
			s.ask(m, "/api/v1/tenants/anybody/usage", &status)
			if u := status.Items[0]; u.Scope != usageapi.ScopeCluster || len(u.Silent) > 0 {
				return fmt.Errorf("%s does not reach the others: %+v", m.Name, u)
			}
			return nil
		})
	}
}

func (s *shop) ask(m *testkit.Gateway, path string, into any) {
	s.t.Helper()
	testkit.NewClient(s.t, m.AdminURL).Get(path, testkit.Bearer(planToken)).Want(http.StatusOK).JSON(into)
}

// command runs a command, and returns its output with single spaces.
func (s *shop) command(args ...string) string {
	s.t.Helper()
	out, errs, code := cli.Run(s.t, append(args, "-c", s.Nodes[0].Config)...)
	if code != 0 {
		s.t.Fatalf("sluice %s: exit %d: %s%s", strings.Join(args, " "), code, out, errs)
	}
	return strings.Join(strings.Fields(out), " ")
}

// key returns a new API key of a tenant once all nodes know it, and with it all earlier changes.
func (s *shop) key(tenant string, flags ...string) testkit.Option {
	s.t.Helper()
	made := s.command(append([]string{"key", "create", "--tenant", tenant, "--name", "app"}, flags...)...)
	text := regexp.MustCompile(`slc_\w{50,}`).FindString(made)
	s.keys++
	known := regexp.MustCompile(fmt.Sprintf(`(?m)^sluice_policies\{\w+="key"\} %d$`, s.keys))
	for _, m := range s.Nodes {
		metrics := testkit.NewClient(s.t, m.AdminURL)
		testkit.Await(s.t, m.Name+" knows the key", func() bool { return known.Match(metrics.Get("/metrics").Body) })
	}
	return testkit.Bearer(text)
}

// await waits until all nodes show these lines of a tenant's usage: the name of a limit, and used/limit in steps.
func (s *shop) await(tenant string, want ...string) {
	s.t.Helper()
	for _, m := range s.Nodes {
		testkit.Eventually(s.t, testkit.Timeout, func() error {
			var usage usageapi.TenantLimits
			s.ask(m, "/api/v1/tenants/"+tenant+"/usage", &usage)
			got := "\n"
			for _, u := range usage.Items {
				got += fmt.Sprintf("%s %d/%d\n", u.Policy, u.Used, u.Limit)
			}
			for _, line := range want {
				if !strings.Contains(got, "\n"+line+"\n") {
					return fmt.Errorf("%s has%swant %s", m.Name, got, line)
				}
			}
			return nil
		})
	}
}

// post sends a request to the next node.
func (s *shop) post(key testkit.Option, path string) *testkit.Response {
	s.t.Helper()
	return s.postTo(s.Nodes[s.next.Add(1)%3], key, path)
}

func (s *shop) postTo(m *testkit.Gateway, key testkit.Option, path string) *testkit.Response {
	s.t.Helper()
	return m.Client(s.t).Post(path, key, testkit.JSON(map[string]any{"model": "m"}))
}

func TestThePriceListOfTheManualOnThreeNodes(t *testing.T) {
	t.Parallel()
	prices, commands := priceList(t)
	s := startShop(t, prices+planNode, testkit.Sluice(t))
	for _, args := range commands {
		s.command(args...)
	}
	s.command("tenant", "set", "acme", "--billing-id", "cus_acme")
	acme := s.key("acme")
	s.budgetThenCreditThenOverage(acme)
	s.monthlyOverageEndsAtItsCap()
	s.aRefusalCostsNothing()
	s.anOutageCostsNothing()
	s.prepaidUsesOnlyItsCredits()
	s.aLimitIsRaisedResetAndLifted()
	s.commandsChangeOnlyWhatTheyName()
	s.creditsOutlastTheCluster(acme)
}

// In steps of 0.0001 USD. A million tokens cost 10 USD on chat, and 0.10 USD as embeddings. The large costs go to one
// node, because they are divided exactly only when no other node has a lease.
func (s *shop) budgetThenCreditThenOverage(acme testkit.Option) {
	t := s.t
	s.await("acme", "ai 45000/245000", "ai-credits 0/100000", "ai-overage 0/300000")
	first := s.postTo(s.Nodes[0], acme, "/v1/chat/completions?tokens=1500000").Want(http.StatusOK)
	expect.Parts(t, first.Header.Get("RateLimit-Policy"), `"tenant";q=1000;w=3600, "monthly";q=200000;`, `"ai";q=245000;qu="0.0001 USD"`)
	s.await("acme", "ai 195000/245000")
	s.postTo(s.Nodes[0], acme, "/v1/embeddings?tokens=80000000").Want(http.StatusOK)
	s.await("acme", "ai 245000/245000", "ai-credits 30000/100000", "ai-overage 0/300000")

	onCredit := s.postTo(s.Nodes[0], acme, "/v1/chat/completions?tokens=900000").Want(http.StatusOK)
	expect.Parts(t, onCredit.Header.Get("RateLimit"), `"ai-credits";r=`)
	s.await("acme", "ai-credits 100000/100000", "ai-overage 20000/300000")
	last := s.postTo(s.Nodes[0], acme, "/v1/chat/completions?tokens=2800000").Want(http.StatusOK)
	expect.Parts(t, last.Header.Get("RateLimit"), `"ai-overage";r=`)
	s.await("acme", "ai 245000/245000", "ai-overage 300000/300000", "tenant 4/1000", "monthly 4/200000")
	expect.Parts(t, s.command("explain", last.Header.Get("X-Request-Id")),
		"the limit ai is used up, so the request counts in its overage", "ai-overage admits", "the month begins on day 17")

	for range s.Nodes {
		refused := s.post(acme, "/v1/embeddings?tokens=1").Want(http.StatusTooManyRequests)
		expect.Parts(t, string(refused.Body), `"tenant":"acme"`)
	}
	var usage usageapi.TenantLimits
	s.ask(s.Nodes[0], "/api/v1/tenants/acme/usage", &usage)
	if renews := usage.Items[1].Reset.Round(time.Minute); renews.Day() != 17 || renews.Hour() != 0 {
		t.Errorf("the month of acme ends at %v, want the 17th", renews)
	}
	s.post(acme, "/items").Want(http.StatusOK)
	testkit.NewClient(t, s.Nodes[1].URL).Get("/v1/chat/completions/stored", acme).Want(http.StatusOK)

	s.command("tenant", "correct", "acme", "--limit", "ai", "--amount", "-4.20", "--reason", "our retries")
	s.await("acme", "ai 203000/245000")
	for range s.Nodes {
		s.post(acme, "/v1/chat/completions?tokens=100000").Want(http.StatusOK)
	}
	s.await("acme", "ai 233000/245000", "ai-overage 300000/300000")
	expect.Parts(t, s.command("config", "audit", "--kind", "account", "--id", "acme"), "our retries", "bought in the shop")
	expect.Parts(t, s.command("tenant", "get", "acme"), "ai pro 24.5 USD/month 23.3 USD 1.2 USD", "ai-credits - 10 USD once",
		"ai: counts the routes chat, embed; the month begins on day 17; the use is corrected by 0.3 USD")
	expect.Parts(t, s.command("usage", "--tenant", "acme", "--from", since(), "-o", "csv"), "cost_USD,credits_ai,overage_ai", ",63,10,30")
	testkit.Await(t, "the billing system has 30 USD of overage", func() bool { return s.billed.Load() == 3000 })
}

func (s *shop) monthlyOverageEndsAtItsCap() {
	s.command("tenant", "set", "globex", "--tier", "pro", "--limit", "monthly", "--overage", "20")
	s.command("tenant", "correct", "globex", "--limit", "monthly", "--amount", "199990", "--reason", "before the migration")
	s.command("tenant", "credit", "create", "globex", "--limit", "monthly", "--amount", "5", "--reason", "bought")
	globex := s.key("globex")
	var admitted atomic.Int64
	var clients sync.WaitGroup
	for range 6 {
		clients.Go(func() {
			for range 8 {
				if s.post(globex, "/items").Status == http.StatusOK {
					admitted.Add(1)
				}
			}
		})
	}
	clients.Wait()
	testkit.Await(s.t, "the last tokens are used", func() bool { // requests at once may have missed each other's
		if s.post(globex, "/items").Status == http.StatusOK {
			admitted.Add(1)
		}
		return admitted.Load() >= 10+5+20
	})
	s.await("globex", "tenant 35/1000", "monthly 200000/200000", "monthly-credits 5/5", "monthly-overage 20/20")
}

func (s *shop) aRefusalCostsNothing() {
	s.command("tenant", "set", "initech", "--name", "Initech")
	s.command("tenant", "correct", "initech", "--limit", "tenant", "--amount", "97", "--reason", "a test of the plan")
	initech := s.key("initech")
	for range 3 {
		s.post(initech, "/items").Want(http.StatusOK)
	}
	for range 3 {
		refused := s.post(initech, "/v1/chat/completions?tokens=1000").Want(http.StatusTooManyRequests)
		expect.Parts(s.t, string(refused.Body), `"violated-policies":["tenant"]`)
	}
	s.await("initech", "tenant 100/100", "monthly 3/1000", "ai 0/5000")
}

func (s *shop) anOutageCostsNothing() {
	s.command("tenant", "set", "umbrella", "--tier", "pro", "--limit", "monthly", "--requests", "6")
	umbrella := s.key("umbrella")
	for range 12 {
		s.post(umbrella, "/items?fail").Want(http.StatusInternalServerError)
	}
	for range 6 {
		s.post(umbrella, "/items").Want(http.StatusOK)
	}
	s.await("umbrella", "tenant 18/1000", "monthly 6/6", "monthly-overage 0/100000")
}

func (s *shop) aLimitIsRaisedResetAndLifted() {
	s.command("tier", "set", "payg", "--requests", "100")
	expect.Parts(s.t, s.command("tier", "set", "payg", "--limit", "paid", "--requests", "0", "--per", "month"), "paid 0/month")
	s.command("tenant", "set", "wayne", "--tier", "payg")
	wayne := s.key("wayne")
	s.post(wayne, "/items").Want(http.StatusTooManyRequests)

	raise := []string{"tenant", "raise", "wayne", "--for", "1h", "--reason", "trial", "--requests"}
	_, warning, _ := cli.Run(s.t, append(raise, "200", "-c", s.Nodes[0].Config)...)
	expect.Parts(s.t, warning, "changes only the limit tenant", "paid")
	expect.Parts(s.t, s.command(append(raise, "2", "--limit", "paid")...), "raised paid to 2/month")
	s.await("wayne", "tenant 0/200", "paid 0/2")
	s.post(wayne, "/items").Want(http.StatusOK)
	s.post(wayne, "/items").Want(http.StatusOK)
	s.await("wayne", "paid 2/2")
	s.command("tenant", "correct", "wayne", "--limit", "paid", "--reset", "--reason", "a new trial")
	s.await("wayne", "tenant 2/200", "paid 0/2")

	s.command("tier", "set", "unlimited", "--requests", "1000000000", "--per", "1m")
	s.command("tenant", "set", "wayne", "--tier", "unlimited", "--no-raise")
	wayne = s.key("wayne")
	for range 6 {
		s.post(wayne, "/items").Want(http.StatusOK)
	}
}

func (s *shop) prepaidUsesOnlyItsCredits() {
	s.command("tenant", "set", "stark", "--tier", "prepaid")
	s.postTo(s.Nodes[0], s.key("stark"), "/v1/chat/completions?tokens=1").Want(http.StatusTooManyRequests)
	s.command("tenant", "credit", "create", "stark", "--limit", "ai", "--amount", "50", "--reason", "bought")
	s.postTo(s.Nodes[0], s.key("stark"), "/v1/chat/completions?tokens=125000").Want(http.StatusOK)
	s.await("stark", "ai 0/0", "ai-credits 12500/500000")
	expect.Parts(s.t, s.command("tenant", "account", "stark"), "48.75 USD ai chat, embed")
}

// Without Redis, a cluster forgets its counts when all nodes lose their disks together.
func (s *shop) creditsOutlastTheCluster(acme testkit.Option) {
	testkit.Await(s.t, "the database has what is spent of the credit", func() bool {
		var account store.Account
		s.ask(s.Nodes[0], "/api/v1/tenants/acme/account", &account)
		return account.Credits[0].Saved.Before+account.Credits[0].Saved.Since == 10
	})
	for _, m := range s.Nodes {
		m.Kill()
		saved := must.Get(filepath.Glob(filepath.Join(m.Dir, "*", "leases")))
		if len(saved) != 1 || os.RemoveAll(saved[0]) != nil {
			s.t.Fatalf("the counts of %s cannot be removed: %v", m.Name, saved)
		}
	}
	s.start()
	s.await("acme", "ai 3000/245000", "ai-credits 100000/100000")
	s.post(acme, "/v1/chat/completions?tokens=2520000").Want(http.StatusOK)
	s.await("acme", "ai 245000/245000", "ai-credits 100000/100000", "ai-overage 10000/300000")
}

func (s *shop) commandsChangeOnlyWhatTheyName() {
	s.command("tier", "set", "team", "--requests", "900", "--per", "day", "--burst", "5/s", "--notes", "ten seats")
	s.command("tier", "set", "team", "--limit", "ai", "--budget", "7.50", "--unit", "USD", "--per", "month")
	expect.Parts(s.t, s.command("tier", "set", "team", "--limit", "ai", "--overage", "2"),
		"tenant 900/day, burst 5/s", "ai 7.5 USD/month, overage 2 USD")
	expect.Parts(s.t, s.command("tenant", "set", "hooli", "--tier", "team", "--requests", "950"), "950/day, burst 5/s")
	expect.Parts(s.t, s.command("tenant", "raise", "hooli", "--requests", "999", "--for", "1h", "--reason", "launch"), "999/day")
	exported, _, _ := cli.Run(s.t, "config", "export", "-c", s.Nodes[0].Config)
	expect.Parts(s.t, exported, "ten seats")
	file := filepath.Join(s.t.TempDir(), "policies.yaml")
	if err := os.WriteFile(file, []byte(exported), 0o600); err != nil {
		s.t.Fatal(err)
	}
	expect.Parts(s.t, s.command("config", "apply", "-f", file), "no difference")
}
