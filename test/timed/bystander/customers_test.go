package bystander

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the disturbances by clumsy customers. All of them share their address with a bystander.

// mistakesPerConnection is above the hundred failures that the detector needs for a ban at a customer's address.
const mistakesPerConnection = 120

// premium returns the credential of a new customer whose tier has no burst limit.
func (a *actor) premium(name string) testkit.Option {
	tenant := a.tenant(name)
	tier := map[string]any{"https://acme.example/tier": "premium"}
	return testkit.Bearer(a.Token(issuer.Claims{Tenant: tenant, Subject: "auth0|" + tenant, Extra: tier}))
}

func rotateKey(a *actor) {
	id, old := a.CreateKey(a.tenant("forgetful"))
	a.Command(a.Nodes[0], "key", "rotate", id, "--overlap", "0s")
	a.awaitStatus(a.Nodes, a.address(customers), http.StatusUnauthorized, get("/items", old))
	a.oldKey = old
}

func sendRotatedKey(a *actor) { a.repeatMistake(a.oldKey) }

func sendExpiredToken(a *actor) {
	a.repeatMistake(testkit.Bearer(a.Token(issuer.Claims{Tenant: a.tenant("late"), TTL: -time.Hour})))
}

func sendUndefined(a *actor) { a.repeatMistake(testkit.Bearer("undefined")) }

// repeatMistake sends a credential that is rejected, again and again.
func (a *actor) repeatMistake(credential testkit.Option) {
	a.persist(get("/items", credential), http.StatusUnauthorized)
}

// persist sends a burst from the shared address, and another when the detector has judged the first.
func (a *actor) persist(send request, want int) {
	a.wantOnly(a.burst(a.shared, 3, mistakesPerConnection, send), want)
	a.outlastDetector()
	a.wantOnly(a.burst(a.shared, 3, 10, send), want)
}

// retryAboveQuota retries more often than the 5,000 times in a minute for which the detector bans a customer.
func retryAboveQuota(a *actor) {
	got := a.burst(a.shared, 3, 2000, get("/items/export", a.As(a.tenant("impatient"))))
	a.wantOnly(got, http.StatusOK, http.StatusTooManyRequests)
	// The quota is 10. A fault may double it, and on a busy machine Redis misses its timeout without a disturbance.
	if got[http.StatusOK] > 20 {
		a.t.Errorf("a quota of 10 has admitted %d requests", got[http.StatusOK])
	}
	a.outlastDetector()
}

// importInBulk sends 3 MB of harmless records, with one request in flight for each node.
func importInBulk(a *actor) {
	who := a.premium("importer")
	got := a.burst(a.shared, 3, 5, func(c *testkit.Client, _ int) (*testkit.Response, error) {
		records := make([]any, 200)
		for i := range records {
			records[i] = map[string]any{"id": rand.Int32(), "text": prose(1000)}
		}
		return c.Try(http.MethodPost, "/items", who, item(records))
	})
	a.wantOnly(got, http.StatusCreated)
}

// falsePositive is a harmless text that the firewall takes for a path traversal.
func falsePositive(number int) string { return fmt.Sprintf("../../assets/chair%d.png", number) }

// postFalsePositive sends another record each time, because the detector does not count repeats.
func postFalsePositive(who testkit.Option) request {
	return func(c *testkit.Client, _ int) (*testkit.Response, error) {
		return c.Try(http.MethodPost, "/items", who, item(falsePositive(rand.Int())))
	}
}

func tripFalsePositive(a *actor) {
	want := http.StatusForbidden
	if a.has("detect-mode") {
		want = http.StatusCreated
	}
	a.persist(postFalsePositive(a.premium("unlucky")), want)
}

// stallUploads begins uploads, and sends nothing after their first bytes. min_rate must end them.
func stallUploads(a *actor) {
	who := a.premium("staller")
	got := a.burst(a.shared, 40, 1, func(c *testkit.Client, number int) (*testkit.Response, error) {
		silence, end := io.Pipe()
		defer end.Close()
		body := func(r *http.Request) {
			r.Header.Set("Content-Type", "application/json")
			r.ContentLength = 1 << 20
			r.Body = struct {
				io.Reader
				io.Closer
			}{io.MultiReader(strings.NewReader(`{"name": "`), silence), silence}
		}
		return c.Try(http.MethodPost, []string{"/items", "/upload"}[number%2], who, body)
	})
	a.wantOnly(got, http.StatusRequestTimeout)
}

// openStreams keeps WebSockets open for the round. Nothing limits their number.
func openStreams(a *actor) {
	client, who := a.Balanced(a.shared), a.premium("streamer")
	ctx, cancel := context.WithCancel(context.Background())
	var readers sync.WaitGroup
	a.atEnd(func(*actor) {
		cancel()
		readers.Wait()
	})
	for range 200 {
		conn, _, err := production.OpenSocket(ctx, client, who)
		if err != nil {
			a.t.Fatal(err)
		}
		readers.Go(func() {
			defer conn.CloseNow()
			_, _, _ = conn.Read(ctx) // responds to pings until the connection or the round ends
		})
	}
}
