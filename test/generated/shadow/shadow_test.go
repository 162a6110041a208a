package shadow

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/issuers"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestNoCustomerNoticesAShadowLimit(t *testing.T) {
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 1}) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { play(t, seed) })
	}
}

// twins are two clusters that differ only in their shadow limits.
type twins struct {
	t             *testing.T
	idp           *issuer.Issuer
	tokens        map[string]string // by tenant and user
	with, without *cluster
	rejected      int // equally by both
}

func play(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	customers := generateCustomers(r)
	w := &twins{t: t, idp: issuers.Start(t), tokens: map[string]string{}}
	w.with = launch(t, w.idp, customers, true)
	w.without = launch(t, w.idp, customers, false)
	w.awaitAuthority("redis")
	w.compareReport(generateRequests(r, customers, trial))
	w.compareResponses(generateRequests(r, customers, tight))
	w.compareResponses(generateRequests(r, customers, roomy))

	// Until the nodes have taken over, a quota that is nearly used up may admit more, depending on timing.
	w.with.redis.Kill()
	w.without.redis.Kill()
	w.compareResponses(generateRequests(r, customers, roomy))
	w.awaitAuthority("home")
	w.compareResponses(generateRequests(r, customers, tight))
	w.compareInvoices()
	if w.rejected == 0 {
		t.Error("no enforced limit has rejected a request")
	}
}

func (w *twins) awaitAuthority(authority string) {
	w.with.awaitAuthority(authority)
	w.without.awaitAuthority(authority)
}

func (w *twins) send(r request) (with, without *testkit.Response) {
	id := r.customer.id
	if w.tokens[id+r.user] == "" {
		w.tokens[id+r.user] = issuers.Token(w.t, w.idp, issuer.Claims{Tenant: id, Tier: id, Subject: r.user})
	}
	token := testkit.Bearer(w.tokens[id+r.user])
	return w.with.clients[r.node].Get(r.path, token), w.without.clients[r.node].Get(r.path, token)
}

var (
	// byTheClock matches what differs between any two requests. The length of a 429 depends on its wait.
	byTheClock = regexp.MustCompile(`(?i)((?:Date|X-Request-Id|X-RateLimit-Reset|Retry-After|Content-Length): ).*|` +
		`(;t=|"retry_after": ?)\d+|("request_id": ?"|try again )[^"]*`)
	// approximate matches the numbers that are exact only for small quotas.
	approximate = regexp.MustCompile(`(?i)(X-RateLimit-Remaining: |;r=)\d{6,}`)
)

// seen returns all that a customer sees of a response, without the values that differ between runs.
func seen(r *testkit.Response) string {
	var b strings.Builder
	fmt.Fprintln(&b, r.Status)
	must.Do(r.Header.Write(&b))
	b.Write(r.Body)
	text := byTheClock.ReplaceAllString(b.String(), "$1$2$3…")
	return approximate.ReplaceAllString(text, "$1…")
}

func (w *twins) compareResponses(requests []request) {
	w.t.Helper()
	for _, r := range requests {
		with, without := w.send(r)
		if got, want := seen(with), seen(without); got != want {
			w.t.Fatalf("%s of %+v\nwith shadow limits: %s\nwithout: %s", r.path, *r.customer, got, want)
		}
		if with.Status == http.StatusTooManyRequests {
			w.rejected++
		}
	}
}

// compareReport compares the hits of shadow limits with the rejections of the same limits where they are enforced.
func (w *twins) compareReport(requests []request) {
	want := map[string]int{} // by tenant, limit and user
	for _, r := range requests {
		with, enforced := w.send(r)
		with.Want(http.StatusOK)
		if enforced.Status == http.StatusOK {
			continue
		}
		var problem struct {
			Limits []string `json:"violated-policies"`
		}
		enforced.Want(http.StatusTooManyRequests).JSON(&problem)
		want[hitKey(r.customer.id, problem.Limits[0], r.user)]++
	}
	if len(want) == 0 {
		w.t.Fatal("no enforced copy of a shadow limit has rejected a request")
	}
	testkit.Eventually(w.t, testkit.Timeout, func() error {
		var report struct {
			Items []struct {
				Tenant, Limit, Subject string
				Requests               int
			}
		}
		must.Do(json.Unmarshal([]byte(w.with.command("tenant", "hits", "--mode", "shadow", "-o", "json")), &report))
		got := map[string]int{}
		for _, hit := range report.Items {
			got[hitKey(hit.Tenant, hit.Limit, hit.Subject)] += hit.Requests
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("shadow limits report\n%v, but when they are enforced they reject\n%v", got, want)
		}
		return nil
	})
}

func hitKey(tenant, limit, user string) string {
	if limit == "trial-user" {
		limit += "/" + user
	}
	return tenant + "/" + limit
}

func (w *twins) compareInvoices() {
	ofComparedCustomers := regexp.MustCompile(`,(tight|roomy)\d.*\n`)
	invoice := func(c *cluster) string {
		return strings.Join(ofComparedCustomers.FindAllString(c.command("usage", "-o", "invoice"), -1), "")
	}
	testkit.Eventually(w.t, testkit.Timeout, func() error {
		got, want := invoice(w.with), invoice(w.without)
		if got != want || !strings.Contains(got, ",points,") {
			return fmt.Errorf("the invoices with shadow limits:\n%s\nwithout:\n%s", got, want)
		}
		return nil
	})
}
