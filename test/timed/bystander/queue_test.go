package bystander

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the disturbances by customers whose requests stay long at the service. The jobs of a disturbance run
// in turn, because several busy tenants together can fill the service.

// runSlowJobs plays traffic that needs the service's threads.
func runSlowJobs(a *actor) {
	a.runJob("reports", repeated(100, "/items/reports/daily"))
	a.runJob("reports-at-one-node", reportOnOneConnection)
	a.runJob("reports-on-three-endpoints", reportOnThreeEndpoints)
	a.runJob("retried-reports", giveUpAndRetry)
	a.runJob("exports", repeated(100, "/items/reports/csv"))
	a.runJob("page", loadPage)
}

// runSlowClients plays traffic that lasts long while the service is idle.
func runSlowClients(a *actor) {
	a.runJob("polls", repeated(30, "/items/reports/poll"))
	a.runJob("polls-of-many-tenants", pollAsManyTenants)
	a.runJob("closed-polls", closePolls)
	a.runJob("chats", repeated(45, "/items/reports/chat"))
	a.runJob("readers", readSlowly)
	a.runJob("uploads", uploadSlowly)
}

// outlastPause sends below the standard tier's rate while the service holds the requests. Together they are twice the
// tier's burst, and none may get 429 when they all go on.
func outlastPause(a *actor) {
	a.runJob("paused", func(j *job) {
		j.owner = j.actor.As(j.name)
		for range 5 {
			j.get(45, "/items/reports/poll", j.owner)
			j.awaitArrival()
			time.Sleep(time.Second) // the rate is 50 a second
		}
		j.wantNobodyDelayed()
	})
}

func repeated(count int, path string) func(*job) {
	return func(j *job) {
		j.get(count, path, j.owner)
		j.wantNobodyDelayed()
	}
}

func reportOnOneConnection(j *job) {
	a := j.actor
	client := a.Client(a.shared, a.Nodes[0].Address, production.WithHTTP2)
	client.Get("/items", j.owner).Want(http.StatusOK) // opens the connection
	j.nodes = []*testkit.Client{client}
	j.get(100, "/items/reports/daily", j.owner)
	j.wantNobodyDelayed()
}

func reportOnThreeEndpoints(j *job) {
	for _, period := range []string{"daily", "weekly", "yearly"} {
		j.get(33, "/items/reports/"+period, j.owner)
	}
	j.wantNoOtherTenantDelayed()
}

// giveUpAndRetry abandons its calls several times. Their handlers keep their threads.
func giveUpAndRetry(j *job) {
	const workers = 30
	a := j.actor
	for range 3 {
		ctx, giveUp := context.WithCancel(a.t.Context())
		for range workers {
			j.start(func(c *testkit.Client) {
				_, _ = c.Try(http.MethodGet, "/items/reports/daily", j.owner, j.mark, until(ctx))
			})
		}
		j.awaitArrival()
		giveUp()
		a.await(func() error {
			if queued := a.queued(); queued > 0 {
				return fmt.Errorf("%d requests wait although their clients have left", queued)
			}
			return nil
		})
		j.pending = j.arrived()
	}
	j.get(workers, "/items/reports/daily", j.owner)
	j.wantNobodyDelayed()
}

// loadPage makes more calls at once than a tenant of the standard tier has slots at a node. None may be rejected.
func loadPage(j *job) {
	j.owner = j.actor.As(j.name)
	j.nodes = j.nodes[:1]
	j.get(25, "/items/reports/daily", j.owner)
	j.wantNobodyDelayed()
}

func pollAsManyTenants(j *job) {
	for i := range 14 {
		j.owner = j.actor.premium(fmt.Sprint("poller", i))
		j.get(3, "/items/reports/poll", j.owner)
	}
	j.wantNobodyDelayed()
}

// closePolls leaves long polls. A handler that does not notice that would take the next message, and lose it.
func closePolls(j *job) {
	ctx, leave := context.WithCancel(j.actor.t.Context())
	defer leave()
	for range j.nodes {
		j.start(func(c *testkit.Client) { _, _ = c.Try(http.MethodGet, "/poll", j.owner, j.mark, until(ctx)) })
	}
	j.awaitAtService(j.pending)
	leave()
	j.awaitAtService(0)
}

// readSlowly lets two anonymous visitors begin downloads, which stop at the end of a small HTTP/2 window.
func readSlowly(j *job) {
	a := j.actor
	smallWindow := func(t *http.Transport) {
		production.WithHTTP2(t)
		t.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 16 << 10}
	}
	j.nodes = nil
	for range 2 {
		visitor := a.address(customers)
		for _, n := range a.Nodes {
			j.nodes = append(j.nodes, a.Client(visitor, n.Address, smallWindow))
		}
	}
	ctx, leave := context.WithCancel(a.t.Context())
	defer leave()
	for range 42 {
		r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, "https://"+production.Host+"/public/terms.pdf", nil))
		j.mark(r)
		j.start(func(c *testkit.Client) {
			response, err := c.HTTP.Do(r)
			if err != nil {
				return // awaitArrival notices a request that is lost
			}
			defer response.Body.Close()
			a.wantOnly(statuses{response.StatusCode: 1}, http.StatusOK)
			<-ctx.Done()
		})
	}
	j.wantNoOtherTenantDelayed()
}

func uploadSlowly(j *job) {
	beforePause := make([]byte, 2<<20) // more than the firewall reads ahead
	for range 30 {
		pause, finish := io.Pipe()
		defer finish.Close()
		body := production.Streamed(io.MultiReader(bytes.NewReader(beforePause), pause), -1)
		j.start(func(c *testkit.Client) { j.actor.wantServed(c.Try(http.MethodPost, "/upload", j.owner, body, j.mark)) })
	}
	j.awaitAtService(j.pending) // in a queue, an upload would get 503 before the earlier ones end
	j.wantNobodyDelayed()
}
