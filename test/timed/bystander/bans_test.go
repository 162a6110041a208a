package bystander

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the disturbances that reach the detector's thresholds. An automatic ban must hit nobody else.

// startAccountService starts a service with users and passwords of its own, and returns the edits that add it.
func startAccountService(t *testing.T) []production.Edit {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("X-Auth-Subject"), "removed") || r.Header.Get("X-Password") == "wrong" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(s.Close)
	return []production.Edit{
		production.Replace(`\nservices:\n`, fmt.Sprintf("\nservices:\n  accounts: {upstreams: [%q]}\n", s.URL)),
		production.Replace(`\nroutes:\n`, `
routes:
  - {path: /account, service: accounts}
  - {path: /login, service: accounts, auth: none, cost: 0}
`),
	}
}

// untilBanned repeats some trouble until a harmless request is rejected.
func (a *actor) untilBanned(from string, harmless request, trouble func()) {
	a.t.Helper()
	a.await(func() error {
		trouble()
		if a.has("ban-all") { // customers have a ban exception
			return nil
		}
		if got := a.burst(from, len(a.Nodes), 1, harmless); got[http.StatusForbidden] != len(a.Nodes) {
			return fmt.Errorf("the troublemaker at %s is not banned: it gets %v", from, got)
		}
		return nil
	})
}

// leavePageOpen is a user whom the service has removed. Her token is still valid, and her page keeps calling
// with a parameter against caches.
func leavePageOpen(a *actor) {
	removed, other := a.premium("removed"), a.premium("member")
	elsewhere := a.address(customers)
	a.untilBanned(a.shared, get("/account", removed), func() {
		a.burst(a.shared, 3, 5, func(c *testkit.Client, _ int) (*testkit.Response, error) {
			return c.Try(http.MethodGet, "/account?_="+rand.Text(), removed)
		})
		a.wantOnly(a.burst(elsewhere, 3, 1, get("/account", other)), http.StatusOK)
	})
	a.outlastDetector()
}

// guessInOffice guesses keys in an office whose two customers are connected to the first node. To the other nodes, the
// address does not look shared.
func guessInOffice(a *actor) {
	office := a.address(customers)
	colleagues := []testkit.Option{a.premium("colleague"), a.premium("neighbour")}
	client := a.atFirstNode(office)
	work := func() {
		for _, who := range colleagues {
			if response := client.Get("/items", who); response.Status != http.StatusOK {
				a.t.Fatalf("a customer in the office gets %d: %s", response.Status, response.Body)
			}
		}
	}
	a.untilBanned(office, get("/health"), func() {
		work()
		a.burst(office, 3, 10, func(c *testkit.Client, _ int) (*testkit.Response, error) {
			return c.Try(http.MethodGet, "/items", testkit.Header("X-API-Key", rand.Text()))
		})
	})
	work()
}

// syncForTwo is a partner's machine client. The records of one of its two customers trip a false positive more often
// than a ban would need. Content bans no subject, so the client keeps working for both.
func syncForTwo(a *actor) {
	workingFor := func(customer string) testkit.Option {
		return testkit.Bearer(a.Token(issuer.Claims{Tenant: a.tenant(customer), Subject: a.tenant("partner") + "@clients"}))
	}
	troubled, from := workingFor("troubled"), a.address(customers)
	a.wantOnly(a.burst(from, 3, 30, postFalsePositive(troubled)), http.StatusForbidden)
	a.outlastDetector()
	a.wantOnly(a.burst(from, 3, 2, get("/account", troubled)), http.StatusOK)
	a.wantOnly(a.burst(from, 3, 2, get("/items", workingFor("untroubled"))), http.StatusOK)
}

// guessAfterAPage has four strangers fetch a page and then guess passwords, while a customer logs in.
func guessAfterAPage(a *actor) {
	logIn := func(password string) request {
		return func(c *testkit.Client, _ int) (*testkit.Response, error) {
			return c.Try(http.MethodPost, "/login", testkit.Header("X-Password", password))
		}
	}
	var guessers []string
	for range 4 {
		address, _ := a.attack(6, 1, get("/health"))
		guessers = append(guessers, address)
	}
	customer := a.address(customers)
	for _, address := range guessers {
		a.untilBanned(address, logIn("wrong"), func() {
			for _, guesser := range guessers {
				a.burst(guesser, 3, 2, logIn("wrong"))
			}
			a.wantOnly(a.burst(customer, 3, 1, logIn("right")), http.StatusOK)
		})
	}
}
