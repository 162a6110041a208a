package billing

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/node/admin/usageapi"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
)

// ledgerSteps is how many steps each customer takes.
var ledgerSteps = long.Size(40, 120)

// ledgerZones are the zones of the plans. Those of the first have no time_zone, and follow the invoices.
var ledgerZones = []string{"America/Los_Angeles", "Asia/Kolkata", "Pacific/Auckland"}

// ledgerConfig has each of soldPlans in each zone, with the index of that after its name.
func ledgerConfig() string {
	text := `
auth: {api_keys: {}}
services: {api: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{name: api, path: /*, service: api}]
self_service: {path: /account}
limits: {default_tier: free0}
tiers:
`
	for i, zone := range ledgerZones {
		for name, plan := range soldPlans {
			limit := fmt.Sprintf("requests: %d, per: month", plan.allowance)
			if i > 0 {
				limit += ", time_zone: " + zone
			}
			if plan.hasOverage {
				limit += ", overage: 100000"
			}
			if plan.limit != "tenant" {
				limit = "limits: [{requests: 100000}, {name: monthly, " + limit + "}]"
			}
			text += fmt.Sprintf("  %s%d: {%s}\n", name, i, limit)
		}
	}
	return text + strings.NewReplacer("limit: ai", "limit: monthly", "usage:", "usage:\n  time_zone: "+ledgerZones[0]).Replace(planNode)
}

// buyer is a customer of a shop, with the judge's idea of it.
type buyer struct {
	*shop
	purse
	t      *testing.T
	tenant string
	suffix string // of its tiers
	key    testkit.Option
	random *rand.Rand
	story  []string
	admins map[*testkit.Gateway]*testkit.Client // each keeps its connection
}

// TestCustomersPayForWhatWasServed generates the lives of customers in three time zones on three nodes, with outages,
// changes of plan, top-ups, refunds and repeated webhooks.
func TestCustomersPayForWhatWasServed(t *testing.T) {
	t.Parallel()
	s := startShop(t, ledgerConfig(), testkit.Sluice(t))
	seed := long.Seed(t, 1)
	for i, zone := range ledgerZones {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		b := &buyer{shop: s, tenant: fmt.Sprint("cus_", i), suffix: strconv.Itoa(i), random: random}
		b.purse = purse{
			plan: "free", zone: must.Get(time.LoadLocation(zone)), credits: map[string]int{}, overage: map[string]int{},
			billingDay: min(28, time.Now().AddDate(0, 0, 10+3*i).Day()), // no period ends during the test
		}
		s.command("tenant", "set", b.tenant, "--tier", "free"+b.suffix, "--billing-day", strconv.Itoa(b.billingDay))
		b.key = s.key(b.tenant, "--permission", "account:read")
		t.Run(zone, func(t *testing.T) {
			t.Parallel()
			b.t = t
			b.admins = map[*testkit.Gateway]*testkit.Client{}
			for _, m := range b.Nodes {
				b.admins[m] = testkit.NewClient(t, m.AdminURL)
			}
			defer func() {
				if t.Failed() {
					t.Logf("seed %d: %s", seed, strings.Join(b.story, "; "))
				}
			}()
			b.awaitLimits()
			for range ledgerSteps {
				b.step()
			}
			b.checkAgreement()
		})
	}
}

func (b *buyer) anyNode() *testkit.Gateway { return b.Nodes[b.random.IntN(len(b.Nodes))] }

func (b *buyer) operate(method, path string, body any) *testkit.Response {
	b.story = append(b.story, fmt.Sprint(method, " ", path, " ", body))
	options := []testkit.Option{testkit.Bearer(planToken)}
	if body != nil {
		options = append(options, testkit.JSON(body))
	}
	return b.admins[b.anyNode()].Do(method, "/api/v1/tenants/"+b.tenant+path, options...)
}

func (b *buyer) webhook(order *boughtCredit) *testkit.Response {
	return b.operate("POST", "/credits", object{"id": order.id, "limit": order.limit, "amount": order.amount, "reason": "paid"})
}

func (b *buyer) step() {
	var order *boughtCredit
	if len(b.orders) > 0 {
		order = b.orders[b.random.IntN(len(b.orders))]
	}
	switch kind := b.random.IntN(12); {
	case kind < 4:
		b.sendSome("/items", http.StatusOK)
	case kind < 6:
		b.sendSome("/items?fail", http.StatusInternalServerError)
	case kind < 8:
		b.plan = []string{"free", "pro", "team", "prepaid"}[b.random.IntN(4)]
		b.operate("PATCH", "", object{"tier": b.plan + b.suffix}).Want(http.StatusOK)
	case kind == 8 || order == nil:
		amount := 1 + b.random.IntN(6)
		order = &boughtCredit{id: fmt.Sprint("order-", len(b.orders)), limit: soldPlans[b.plan].limit, amount: amount, left: amount}
		b.orders = append(b.orders, order)
		b.webhook(order).Want(http.StatusCreated)
	case kind == 9 && !order.refunded:
		b.operate("DELETE", "/credits/"+order.id, nil).Want(http.StatusOK)
		order.left, order.refunded = 0, true
	default:
		b.webhook(order).Want(http.StatusOK)
	}
	b.awaitLimits()
}

func (b *buyer) sendSome(path string, status int) {
	for range 1 + b.random.IntN(5) {
		node := b.anyNode()
		b.story = append(b.story, node.Name+path)
		node.Client(b.t).Get(path, b.key).Want(b.send(status))
	}
}

// awaitLimits waits until each node shows the allowance, the credits and the overage as the judge has them.
func (b *buyer) awaitLimits() {
	plan, open := soldPlans[b.plan], 0
	for _, order := range b.orders {
		if !order.refunded {
			open++
		}
	}
	overage := 0
	if plan.hasOverage {
		overage = sumOf(b.overage)
	}
	_, renews := b.period(time.Now(), 0)
	const form = "%s: %d of %d until %d, %d left in %d credits, overage %d"
	want := fmt.Sprintf(form, b.plan+b.suffix, b.allowance, plan.allowance, renews.Unix(), b.balance(), open, overage)
	for _, m := range b.Nodes {
		testkit.Eventually(b.t, testkit.Timeout, func() error {
			var limits usageapi.TenantLimits
			b.admins[m].Get("/api/v1/tenants/"+b.tenant+"/usage", testkit.Bearer(planToken)).JSON(&limits)
			var monthly usageapi.Usage
			var left, credits, overage int64
			for _, u := range limits.Items {
				switch {
				case u.Reserve == "credits":
					left += u.Remaining
					credits++
				case u.Reserve == "overage":
					overage = u.Used
				case u.Per == "month":
					monthly = u
				}
			}
			renews := monthly.Reset.Round(time.Minute).Unix()
			if got := fmt.Sprintf(form, monthly.Tier, monthly.Used, monthly.Limit, renews, left, credits, overage); got != want {
				return fmt.Errorf("%s shows %s\nwant %s", m.Name, got, want)
			}
			return nil
		})
	}
}

func sumOf(byPlan map[string]int) (sum int) {
	for _, n := range byPlan {
		sum += n
	}
	return sum
}

// own calls self-service.
func (b *buyer) own(path string, into any) {
	b.anyNode().Client(b.t).Get("/account/api/v1"+path, b.key).Want(http.StatusOK).JSON(into)
}

// checkAgreement compares the customer's page, the invoice and the export with the judge, and so with each other.
func (b *buyer) checkAgreement() {
	t := b.t
	begins, ends := b.period(time.Now(), 0)
	var page struct {
		From, To time.Time
		Total    struct {
			Requests, Refused, Errors int
			Credits, Overage          map[string]int
		}
	}
	b.own("/usage", &page)
	var limits struct {
		Items []struct {
			Per, Reserve string
			Used         int
		}
	}
	b.own("/limits", &limits)
	allowance := 0
	for _, l := range limits.Items {
		if l.Per == "month" && l.Reserve == "" {
			allowance = l.Used
		}
	}
	total := page.Total
	served := total.Requests - total.Refused - total.Errors
	if served != b.served || total.Errors != b.failed || !page.From.Equal(begins) {
		t.Errorf("the page has %+v from %v; want %d served and %d failed from %v", total, page.From, b.served, b.failed, begins)
	}
	if paid := allowance + sumOf(total.Credits) + sumOf(total.Overage); paid != served {
		t.Errorf("%d were served, and the page has an allowance of %d with %+v", served, allowance, total)
	}
	b.own("/usage?period=last", &page)
	if from, _ := b.period(time.Now(), 1); !page.From.Equal(from) || !page.To.Equal(begins) {
		t.Errorf("the last period is %v to %v, want %v to %v", page.From, page.To, from, begins)
	}
	b.checkBalance()

	want := map[string]string{"served requests " + b.plan + b.suffix: strconv.Itoa(b.served)}
	for item, byPlan := range map[string]map[string]int{"credits": b.credits, "overage": b.overage} {
		for plan, n := range byPlan {
			want[item+" requests "+plan+b.suffix] = strconv.Itoa(n)
		}
	}
	if got := b.invoice(begins, ends); !maps.Equal(got, want) {
		t.Errorf("the invoice has %v\nwant %v", got, want)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if got := b.centsOf(b.tenant).Load() / 100; got != int64(sumOf(b.overage)) {
			return fmt.Errorf("the billing system has an overage of %d, want %v", got, b.overage)
		}
		return nil
	})
}

// checkBalance checks that the balance is what its history and the used credits add up to.
func (b *buyer) checkBalance() {
	var page struct{ Balances, Items []struct{ Amount int } }
	b.own("/balance?limit=1000", &page)
	balance, history := 0, 0
	for _, part := range page.Balances {
		balance += part.Amount
	}
	for _, entry := range page.Items {
		history += entry.Amount
	}
	if balance != b.balance() || len(page.Balances) > 1 || history-sumOf(b.credits) != balance {
		b.t.Errorf("the page has %+v; want a balance of %d after %v were used", page, b.balance(), b.credits)
	}
}

// invoice returns the quantities of the invoice for the present period, by item, unit and tier.
func (b *buyer) invoice(begins, ends time.Time) map[string]string {
	out, errs, _ := cli.Run(b.t, "usage", "--tenant", b.tenant, "--period", "current", "-o", "invoice", "-c", b.Nodes[1].Config)
	lines, err := csv.NewReader(strings.NewReader(out)).ReadAll()
	if err != nil || len(lines) == 0 {
		b.t.Fatalf("the invoice cannot be read: %s", cmp.Or(errs, out))
	}
	const layout = "2006-01-02T15:04Z07:00"
	quantities := map[string]string{}
	for _, line := range lines[1:] {
		if line[0] != begins.Format(layout) || line[1] != ends.Format(layout) {
			b.t.Errorf("the invoice has %q, want the period from %v to %v", line, begins, ends)
		}
		if item := line[10]; item == "served" || item == "credits" || item == "overage" {
			quantities[item+" "+line[12]+" "+line[15]] = line[13]
		}
	}
	return quantities
}

func TestACreditIsSpentOnceBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	released := testkit.Released(t, testkit.LastRelease)
	s := startShop(t, `
auth: {api_keys: {}}
services: {api: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{name: api, path: /*, service: api}]
tiers:
  standard: {requests: 2, per: month}
  pro: {limits: [{requests: 1000}, {name: ai, requests: 2, per: month}]}
`+planNode, released)
	operate := func(m *testkit.Gateway, method, path string, body any) *testkit.Response {
		client := testkit.NewClient(t, m.AdminURL)
		return client.Do(method, "/api/v1/tenants/acme"+path, testkit.Bearer(planToken), testkit.JSON(body))
	}
	order := func(id string) object { return object{"id": id, "limit": "tenant", "amount": 6, "reason": "paid"} }
	current, old := s.Nodes[0], s.Nodes[2]
	s.command("tenant", "set", "acme", "--name", "Acme")
	operate(old, "POST", "/credits", order("refunded")).Want(http.StatusCreated)
	testkit.NewClient(t, old.AdminURL).Do("DELETE", "/api/v1/tenants/acme/credits/refunded", testkit.Bearer(planToken)).Want(http.StatusOK)
	operate(current, "POST", "/credits", order("refunded")).Want(http.StatusOK)
	operate(current, "POST", "/credits", order("new")).Want(http.StatusCreated)
	operate(old, "POST", "/credits", order("old")).Want(http.StatusCreated)
	acme := s.key("acme")
	for range 2 + 8 {
		s.post(acme, "/items").Want(http.StatusOK)
	}
	s.await("acme", "tenant 2/2", "tenant-credits 6/6", "tenant-credits 2/6")

	s.command("tenant", "set", "acme", "--tier", "pro")
	acme = s.key("acme")
	for i := range 4 {
		s.postTo(s.Nodes[i%2], acme, "/items").Want(http.StatusOK)
	}
	s.command("tenant", "set", "acme", "--tier", "standard")
	acme = s.key("acme")
	for range s.Nodes {
		s.post(acme, "/items").Want(http.StatusTooManyRequests)
	}
	expect.Parts(t, s.command("tenant", "account", "acme"), "0 requests tenant", "grant old", "grant new", "refund refunded")
}
