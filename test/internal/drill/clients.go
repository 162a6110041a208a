package drill

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/issuers"
)

// Answer is the result of one request. The gateway decided on it between from and to.
type Answer struct {
	Tenant   int
	Node     *Member
	From, To time.Duration // since the load began
	Status   int           // 0: none
	down     bool          // the node was down, or went down meanwhile
	Err      error
}

// Flow is the requests of one tenant, evenly distributed over the nodes.
type Flow struct {
	Tier  string
	Limit int
	Rate  float64 // a second
}

// Clients send requests during a drill and record the answers.
type Clients struct {
	f     *Cluster
	flows []Flow
	began time.Time
	stop  chan struct{}
	all   sync.WaitGroup

	mu      sync.Mutex // guards answers
	answers []Answer
}

// Patience is the time-out of a client's request.
var Patience = bound.Wait(10 * time.Second)

// Send starts clients for each flow and node. Each client sends one request after the other.
func (c *Cluster) Send(flows ...Flow) *Clients {
	c.T.Helper()
	l := &Clients{f: c, flows: flows, began: time.Now(), stop: make(chan struct{})}
	c.Clients = l
	for i, w := range flows {
		bearer := "Bearer " + issuers.Token(c.T, c.Issuer, issuer.Claims{Tenant: fmt.Sprintf("%s-%d", w.Tier, i), Tier: w.Tier, Subject: "s"})
		for _, m := range c.Nodes {
			l.all.Go(func() { l.run(i, m, bearer, time.Duration(float64(len(c.Nodes))/w.Rate*float64(time.Second))) })
		}
	}
	return l
}

func (c *Clients) run(tenant int, m *Member, bearer string, every time.Duration) {
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: Patience}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-c.stop:
			return
		case <-tick.C:
		}
		a := Answer{Tenant: tenant, Node: m, down: m.Down.Load(), From: time.Since(c.began)}
		req, err := http.NewRequest(http.MethodGet, m.URL+"/", nil)
		if err != nil {
			panic(err)
		}
		req.Header.Set("Authorization", bearer)
		resp, err := client.Do(req)
		if err == nil {
			_, err = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			a.Status = resp.StatusCode
		}
		a.To, a.Err = time.Since(c.began), err
		a.down = a.down || m.Down.Load()
		c.mu.Lock()
		c.answers = append(c.answers, a)
		c.mu.Unlock()
	}
}

// Since returns the answers to requests that were sent at or after a time.
func (c *Clients) Since(at time.Duration) (list []Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.answers {
		if a.From >= at {
			list = append(list, a)
		}
	}
	return list
}

// Now returns the time since the clients started, as in answers.
func (c *Clients) Now() time.Duration { return time.Since(c.began) }

// End stops the clients and returns all answers.
func (c *Clients) End() []Answer {
	close(c.stop)
	c.all.Wait()
	return c.answers
}

// awaitSpent waits until a tenant has used up its quota.
func (c *Clients) awaitSpent(t *testing.T, tenant int) {
	t.Helper()
	testkit.Eventually(t, Takeover, func() error {
		j := Judge(c.Since(0), tenant, TierWindow)
		if want := c.flows[tenant].Limit * 9 / 10; j.Peak < want {
			return fmt.Errorf("%s was admitted %d times in a window, want %d", c.flows[tenant].Tier, j.Peak, want)
		}
		return nil
	})
}

// AwaitAdmissions waits until each tenant has had so many more requests admitted.
func (c *Clients) AwaitAdmissions(t *testing.T, times int) {
	t.Helper()
	from := c.Now()
	testkit.Eventually(t, Takeover, func() error {
		counts := make([]int, len(c.flows))
		for _, a := range c.Since(from) {
			if a.Status == http.StatusOK {
				counts[a.Tenant]++
			}
		}
		for i, n := range counts {
			if n < times {
				return fmt.Errorf("%s was admitted %d times", c.flows[i].Tier, n)
			}
		}
		return nil
	})
}

// sentFor returns an error if the clients have sent for less than d.
func (c *Clients) sentFor(d time.Duration) error {
	if c.Now() < d {
		return fmt.Errorf("clients have sent for %v", c.Now())
	}
	return nil
}
