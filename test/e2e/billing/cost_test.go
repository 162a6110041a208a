package billing

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

// A budget, and how long its clients go on after the last admission. In a short run it is spent within seconds. In a
// long one it lasts beyond a failover, and the clients go on until a dead node's holds have been reclaimed.
var (
	drillBudget = long.Size[int64](60_000, 1_000_000)
	budgetQuiet = long.Size(2*time.Second, 12*time.Second)
)

// Each run plays the first of budgetDrills, and a long one also a sample of the others.
var budgetDrills = []budgetDrill{
	{partition: "strict", hold: "max_tokens", kill: true},
	{partition: "strict", hold: "max_tokens", kill: true, redis: true},
	{partition: "available", hold: "recent"},
	{partition: "available", hold: "max_tokens"},
	{partition: "available", hold: "recent", kill: true},
	{partition: "available", hold: "recent", kill: true, redis: true},
	{partition: "available", hold: "max_tokens", kill: true},
}

// The tokens of a model's prompts, of each event, and of its longest answer.
const (
	promptTokens = 20
	eventTokens  = 10
	mostTokens   = 200
)

// model streams answers in the form of Anthropic's Messages API, and counts the tokens that it makes.
type model struct {
	pause func() // before each event
	made  atomic.Int64
}

func (m *model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Events int }
	json.NewDecoder(r.Body).Decode(&asked)
	w.Header().Set("Content-Type", "text/event-stream")
	send := func(kind, rest string) {
		fmt.Fprintf(w, "event: %s\ndata: {\"type\":%q,%s}\n\n", kind, kind, rest)
		w.(http.Flusher).Flush()
	}
	m.made.Add(promptTokens)
	send("message_start", fmt.Sprintf(`"message":{"model":"m","usage":{"input_tokens":%d,"output_tokens":1}}`, promptTokens))
	for range asked.Events {
		if m.pause(); r.Context().Err() != nil {
			return
		}
		m.made.Add(eventTokens)
		send("content_block_delta", `"delta":{"type":"text_delta","text":"`+strings.Repeat("word", eventTokens)+`"}`)
	}
	send("message_delta", fmt.Sprintf(`"usage":{"output_tokens":%d}`, asked.Events*eventTokens))
}

// askModel asks for an answer of so many events.
func askModel(base, bearer string, events int) (*http.Response, error) {
	r, _ := http.NewRequest(http.MethodPost, base+"/v1/messages",
		strings.NewReader(fmt.Sprintf(`{"model":"m","max_tokens":%d,"events":%d}`, mostTokens, events)))
	r.Header = http.Header{"Authorization": {"Bearer " + bearer}, "Content-Type": {"application/json"}}
	return (&http.Client{Timeout: testkit.Timeout}).Do(r)
}

// readTokens reads an answer to its end, or up to so many events, and returns its tokens.
func readTokens(resp *http.Response, events int) int64 {
	defer resp.Body.Close()
	n := 0
	for lines := bufio.NewScanner(resp.Body); n < events && lines.Scan(); {
		if strings.Contains(lines.Text(), "text_delta") {
			n++
		}
	}
	return promptTokens + int64(n)*eventTokens
}

const allEvents = 1 << 30

type budgetDrill struct {
	partition, hold string
	kill, redis     bool
}

// budgetClients are what the clients of a drill have counted.
type budgetClients struct {
	admitted, aborted, tokens atomic.Int64
	underWay                  atomic.Int64
	lastNS                    atomic.Int64 // of the last answer that does not say that the budget is spent

	mu       sync.Mutex
	atVictim map[time.Time]int64 // tokens of the node that is killed, by the end of their requests
}

const streamingClients = 100

func (c *budgetClients) run(f *drill.Cluster, bearer string, rnd *rand.Rand) {
	for c.underWay.Load() > 0 || time.Since(time.Unix(0, c.lastNS.Load())) < budgetQuiet {
		m := f.Nodes[rnd.IntN(len(f.Nodes))]
		if m.Down.Load() {
			continue
		}
		events := 1 + rnd.IntN(mostTokens/eventTokens)
		resp, err := askModel(m.URL, bearer, events)
		if err != nil {
			continue
		}
		if resp.StatusCode != http.StatusOK {
			text, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if strings.Contains(string(text), "quota-unknown") {
				c.lastNS.Store(time.Now().UnixNano())
			} else if resp.StatusCode != http.StatusTooManyRequests {
				f.T.Errorf("%s: %s", resp.Status, text)
			}
			time.Sleep(500 * time.Millisecond) // as a client does
			continue
		}
		c.admitted.Add(1)
		c.underWay.Add(1)
		read := allEvents
		if rnd.IntN(5) == 0 {
			read = rnd.IntN(events)
			c.aborted.Add(1)
		}
		n := readTokens(resp, read)
		if c.tokens.Add(n); m == f.Nodes[0] {
			c.mu.Lock()
			c.atVictim[time.Now()] += n
			c.mu.Unlock()
		}
		c.lastNS.Store(time.Now().UnixNano())
		c.underWay.Add(-1)
	}
}

// The bounds are those of docs/internals/leases.md.
func TestABudgetHoldsUnderStreamingClients(t *testing.T) {
	t.Parallel()
	for i, d := range long.Size(budgetDrills[:1], budgetDrills) {
		t.Run(fmt.Sprintf("%s,%s,kill=%v,redis=%v", d.partition, d.hold, d.kill, d.redis), func(t *testing.T) {
			if i > 0 {
				long.Sample(t, 15*time.Minute)
			}
			service := &model{pause: func() { time.Sleep(40 * time.Millisecond) }}
			f := drill.Start(t, drill.Options{
				Nodes: 3, Redis: d.redis, Partition: d.partition, Service: service,
				Routes: fmt.Sprintf(", {name: llm, path: /v1/*, service: app, cost: 0, "+
					"limit: {budget: %d, cost: {from: usage, hold: %s}}}", drillBudget, d.hold),
			})
			bearer := issuers.Token(t, f.Issuer, issuer.Claims{Tenant: "acme"})
			c := &budgetClients{atVictim: map[time.Time]int64{}}
			c.lastNS.Store(time.Now().Add(testkit.Timeout).UnixNano())
			var clients sync.WaitGroup
			for i := range streamingClients {
				clients.Go(func() { c.run(f, bearer, rand.New(rand.NewPCG(1, uint64(i)))) })
			}
			var killed time.Time
			if d.kill {
				testkit.Eventually(t, testkit.Timeout, func() error {
					if n := c.tokens.Load(); n < drillBudget/5 {
						return fmt.Errorf("only %d tokens", n)
					}
					return nil
				})
				killed = time.Now()
				f.Kill(f.Nodes[0])
			}
			clients.Wait()

			const mostHeld = 50 + mostTokens // a body has less than 50 bytes
			least, most := drillBudget-mostHeld, drillBudget
			if d.hold == "recent" {
				most += streamingClients*(promptTokens+mostTokens) + 3*drillBudget/200
			}
			if d.kill {
				least -= streamingClients*mostHeld + drillBudget/50
			}
			if d.kill && d.partition == "available" {
				most += drillBudget / 200
				for at, n := range c.atVictim {
					if killed.Sub(at) < 2*time.Second {
						most += n
					}
				}
			}
			t.Logf("admitted %d, of which %d aborted; clients got %d tokens, the service made %d; bounds %d to %d",
				c.admitted.Load(), c.aborted.Load(), c.tokens.Load(), service.made.Load(), least, most)
			if c.tokens.Load() > most || service.made.Load() < least {
				t.Error("the budget was not kept")
			}
		})
	}
}

// awaitUsage waits until sluice tenant get has a line that matches.
func awaitUsage(t *testing.T, config, tenant, pattern string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if out, _ := cli.Combined(t, "tenant", "get", tenant, "-c", config); !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("no %s in\n%s", pattern, out)
		}
		return nil
	})
}

// A token costs a cent.
const pricedRoute = ", {name: llm, path: /v1/*, service: app, limit: {budget: 10, cost: {from: usage, unit: USD, price: 0.01}}}"

// settleAcrossUpgrade upgrades a node while two answers are in flight: one of 30 tokens, which is less than it holds,
// and one of 920, which is more.
func settleAcrossUpgrade(t *testing.T, url, config, bearer string, goOn chan struct{}) {
	var open []*http.Response
	for _, events := range []int{1, 90} {
		resp, err := askModel(url, bearer, events)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		open = append(open, resp)
	}
	if out, code := cli.Combined(t, "reload", "--upgrade", "-c", config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	close(goOn)
	if n := readTokens(open[0], allEvents) + readTokens(open[1], allEvents); n != 950 {
		t.Fatalf("the clients got %d tokens", n)
	}
	awaitUsage(t, config, "acme", `route:llm +- +10 USD/1h +9.5 USD +0.5 USD`)
}

func TestCostIsSettledAcrossAnUpgrade(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			goOn := make(chan struct{})
			service := &model{pause: func() {
				select {
				case <-goOn:
				case <-t.Context().Done():
				}
			}}
			if nodes > 1 {
				f := drill.Start(t, drill.Options{Nodes: nodes, Partition: "strict", Service: service, Routes: pricedRoute})
				bearer := issuers.Token(t, f.Issuer, issuer.Claims{Tenant: "acme"})
				settleAcrossUpgrade(t, f.Nodes[0].URL, f.Nodes[0].Config, bearer, goOn)
				testkit.Eventually(t, testkit.Timeout, func() error { // nothing stays held, so all of the rest is free
					out, _ := cli.Combined(t, "cluster", "key", "acme", "--route", "llm", "-c", f.Nodes[1].Config)
					if !strings.Contains(out, "95000 used + 0 held + 5000 free") {
						return fmt.Errorf("%s", out)
					}
					return nil
				})
				return
			}
			up, tokens := httptest.NewServer(service), issuers.Start(t)
			t.Cleanup(up.Close)
			g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example}]}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app}`+pricedRoute+`]
logs: {access: {file: "{{.Dir}}/access.log"}}
alerts: {rules: {budget: "> 90%"}}
`, map[string]any{"Issuer": tokens.URL(), "Upstream": up.URL})
			bearer := issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"})
			settleAcrossUpgrade(t, g.URL, g.Config, bearer, goOn)

			resp, err := askModel(g.URL, bearer, 1)
			if err != nil || readTokens(resp, allEvents) != 30 {
				t.Fatal(resp, err)
			}
			shows := func(want string, command ...string) {
				t.Helper()
				testkit.Eventually(t, testkit.Timeout, func() error {
					if out, _ := cli.Combined(t, append(command, "-c", g.Config)...); !strings.Contains(out, want) {
						return fmt.Errorf("no %q in\n%s", want, out)
					}
					return nil
				})
			}
			shows("amount 0.3, unit USD, held 0.5", "explain", resp.Header.Get("X-Request-Id"))
			shows("remaining 0.2,", "explain", resp.Header.Get("X-Request-Id"))
			g.Client(t).Get("/", testkit.Bearer(bearer)).Want(http.StatusOK) // by a new connection, so to the new process
			shows("acme has spent 9.8 of 10 USD", "alert", "list")
			out, code := cli.Combined(t, "tenant", "raise", "acme", "--route", "llm", "--requests", "25", "--for", "1h",
				"--reason", "launch", "-c", g.Config)
			if want := "llm to 25/1h for "; code != 0 || !strings.Contains(out, want) {
				t.Fatalf("the raise exits with %d, want 0 and %q in\n%s", code, want, out)
			}
			awaitUsage(t, g.Config, "acme", `25 USD/1h +9.8 USD +15.2 USD`)
		})
	}
}

// A released node keeps the allocation tables of budgets that it does not have.
func TestReleasedNodesCountOverdrafts(t *testing.T) {
	t.Parallel()
	released := testkit.Released(t, testkit.LastRelease)
	binary := filepath.Join(t.TempDir(), "sluice")
	testkit.CopyProgram(t, released, binary)
	f := drill.Start(t, drill.Options{Nodes: 3, Partition: "strict", Binary: binary, Service: &model{pause: func() {}}})
	testkit.CopyProgram(t, testkit.Sluice(t), binary)
	for _, m := range f.Nodes[:2] {
		text, err := os.ReadFile(m.Config)
		if err == nil {
			err = atomicfile.Write(m.Config, []byte(strings.Replace(string(text), "service: app}", "service: app}"+pricedRoute, 1)), 0o600)
		}
		if out, code := cli.Combined(t, "reload", "--upgrade", "-c", m.Config); err != nil || code != 0 {
			t.Fatalf("%v, exit %d: %s", err, code, out)
		}
	}
	for i, owned := 0, 0; owned < 2; i++ {
		tenant := fmt.Sprint("tenant-", i)
		bearer := issuers.Token(t, f.Issuer, issuer.Claims{Tenant: tenant})
		status := func(m *drill.Member, events, want int) {
			t.Helper()
			testkit.Eventually(t, testkit.Timeout, func() error {
				resp, err := askModel(m.URL, bearer, events)
				if err != nil {
					return err
				}
				if readTokens(resp, allEvents); resp.StatusCode != want {
					return fmt.Errorf("%s at %s", resp.Status, m.Name)
				}
				return nil
			})
		}
		status(f.Nodes[0], 120, http.StatusOK)
		awaitUsage(t, f.Nodes[1].Config, tenant, `10 USD/1h +12.2 USD +0 USD`)
		status(f.Nodes[1], 1, http.StatusTooManyRequests)
		awaitUsage(t, f.Nodes[1].Config, tenant, `10 USD/1h +12.2 USD +0 USD`)
		out, _ := cli.Combined(t, "cluster", "key", tenant, "--route", "llm", "-c", f.Nodes[1].Config)
		if regexp.MustCompile(`authority +gw-3`).MatchString(out) {
			owned++
		} else if i > 60 {
			t.Fatalf("the released node owns no budget:\n%s", out)
		}
	}
}
