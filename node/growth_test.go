package node

import (
	"fmt"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/growth"
	"sluice/tenant/store"
)

// startLines are the lines of the start, and of the memory that the node holds afterwards.
func (n *grownNode) startLines(g *growth.Run, doc *conf.Document) {
	before := growth.Heap()
	g.Line("the start", growth.Linear, func() { n.start(doc) })
	pass(time.Minute + time.Second)
	g.Figure("the heap at rest", growth.Linear, growth.Bytes, growth.Heap()-before)
}

// dailyLines are the lines that every scene has. They begin in the second minute after the start.
func (n *grownNode) dailyLines(g *growth.Run) {
	idle := time.Minute
	if g.Full {
		idle *= 7 // but not ten minutes, after which the digest reads all objects; the store has its line
	}
	g.Line("the periodic jobs of an idle node", n.periodic, func() { pass(idle) })
	n.request(0)
	g.Line("100 requests", growth.None, func() {
		for range 100 {
			n.request(0)
		}
		n.gateway.CatchUp()
	})
	tenant := "api/v1/tenants/" + tenantID(0)
	n.call("PATCH", tenant, `{"notes":"first"}`)
	g.Line("a change of a tenant", growth.None, func() { n.call("PATCH", tenant, `{"notes":"second"}`) })
	n.call("PUT", "api/v1/tenants/org_first", `{"name":"First"}`) // this one builds the index of names
	g.Line("a new tenant with a client", growth.None, func() {
		n.call("PUT", "api/v1/tenants/org_5f0c1d2e3a4b6978", `{"name":"New","clients":["robot"]}`)
	})
	g.Line("a new key", growth.None, func() {
		n.call("POST", "api/v1/keys", `{"name":"new","tenant":"`+tenantID(0)+`"}`)
	})
	g.Line("a page of tenants", growth.None, func() { n.call("GET", "api/v1/tenants?limit=10", "") })
}

func TestGrowthWithTenants(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "tenants with a key", Quick: 500, Full: 10_000}, func(n *grownNode, g *growth.Run) {
		n.addTenants(g.Size)
		n.addKeys(g.Size, g.Size)
		n.startLines(g, n.configure(1))
		n.dailyLines(g)
		g.Line("a scrape", growth.None, func() { n.call("GET", "metrics", "") })
		g.Line("a change of a tier", growth.None, func() { n.call("PUT", "api/v1/tiers/standard", `{"requests":2000}`) })
		g.Line("a reload", growth.None, n.reload)
		g.Line("the list of the admin UI", growth.Linear, func() { n.call("GET", "api/v1/usage?limit=50", "") })
	})
}

func TestGrowthWithKeys(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "keys of ten tenants", Quick: 500, Full: 10_000}, func(n *grownNode, g *growth.Run) {
		n.addTenants(10)
		n.addKeys(g.Size, 10)
		n.startLines(g, n.configure(1))
		n.dailyLines(g)
		g.Line("a reload", growth.None, n.reload)
	})
}

func TestGrowthWithQuotasInUse(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "quotas in use", Quick: 200, Full: 2000}, func(n *grownNode, g *growth.Run) {
		n.keepKeys = g.Size
		n.addTenants(g.Size)
		n.addKeys(g.Size, g.Size)
		n.start(n.configure(1))
		pass(10 * time.Second)
		before := growth.Heap()
		g.Line("a request of each tenant, and its usage", growth.Linear, func() {
			for key := range g.Size {
				n.request(key)
			}
			pass(time.Minute)
		})
		g.Figure("the heap that they add", growth.Linear, growth.Bytes, growth.Heap()-before)
		n.dailyLines(g)
	})
}

func TestGrowthWithCredits(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "tenants with a credit", Quick: 50, Full: 1000}, func(n *grownNode, g *growth.Run) {
		n.periodic = growth.Linear // each minute, a node looks for ledgers that are due
		n.addTenants(g.Size)
		n.addKeys(1, 1)
		n.add(store.KindAccount, g.Size, func(i int) (string, any) {
			return tenantID(i), store.Account{Credits: []store.Credit{{Booking: store.Booking{
				ID: fmt.Sprint("order-", i), Limit: "tenant", Amount: 1000, At: time.Now(),
				Until: time.Now().AddDate(1, 0, 0),
			}}}}
		})
		n.startLines(g, n.configure(1))
		n.dailyLines(g)
		g.Line("a new credit", growth.None, func() {
			n.call("POST", "api/v1/tenants/"+tenantID(0)+"/credits", `{"amount":10,"reason":"growth"}`)
		})
	})
}

func TestGrowthWithRoutes(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "routes", Quick: 100, Full: 500}, func(n *grownNode, g *growth.Run) {
		n.addTenants(10)
		n.addKeys(1, 1)
		n.startLines(g, n.configure(g.Size))
		n.dailyLines(g)
		g.Line("a scrape", growth.Linear, func() { n.call("GET", "metrics", "") })
		g.Line("a reload", growth.Linear, n.reload)
	})
}
