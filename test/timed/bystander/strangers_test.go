package bystander

import (
	"crypto/rand"
	"fmt"
	"net/http"

	"sluice/internal/testkit"
)

// This file has the disturbances by strangers. Each has an address of its own.

// attack sends a burst from a new address. If the operator has banned all strangers, it checks that this one is
// stopped, and returns no statuses.
func (a *actor) attack(connections, each int, send request) (address string, got statuses) {
	address = a.address(strangers)
	got = a.burst(address, connections, each, send)
	if a.has("ban-all") {
		a.wantOnly(got, http.StatusForbidden)
		return address, nil
	}
	return address, got
}

func guessKeys(a *actor) {
	address, got := a.attack(3, 30, func(c *testkit.Client, _ int) (*testkit.Response, error) {
		return c.Try(http.MethodGet, "/items", testkit.Header("X-API-Key", rand.Text()))
	})
	a.wantOnly(got, http.StatusUnauthorized, http.StatusForbidden)
	a.awaitShutOut(address)
}

// scan asks for paths that do not exist. The example only reports that.
func scan(a *actor) {
	address, got := a.attack(3, 60, func(c *testkit.Client, number int) (*testkit.Response, error) {
		return c.Try(http.MethodGet, fmt.Sprint("/backup-", number))
	})
	if got == nil {
		return
	}
	a.wantOnly(got, http.StatusNotFound)
	a.awaitText(a.Nodes[0], "/api/v1/logs/security?scope=cluster&grep="+address, "scanning")
}

func inject(a *actor) {
	address, got := a.attack(3, 20, func(c *testkit.Client, number int) (*testkit.Response, error) {
		return c.Try(http.MethodGet, fmt.Sprintf("/public/info?q=%%27+OR+%d%%3D%[1]d--", number))
	})
	if a.has("detect-mode") {
		a.wantOnly(got, http.StatusOK)
		return
	}
	a.wantOnly(got, http.StatusForbidden)
	a.awaitShutOut(address)
}

func flood(a *actor) {
	_, got := a.attack(30, 100, get("/public/info"))
	a.wantOnly(got, http.StatusOK, http.StatusTooManyRequests)
	if limit := 100 * len(a.Nodes); got[http.StatusOK] > limit { // a volley can get the limit from each node
		a.t.Errorf("the anonymous limit has admitted %d requests, want at most %d", got[http.StatusOK], limit)
	}
}
