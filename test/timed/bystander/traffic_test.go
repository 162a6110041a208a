package bystander

import (
	"fmt"
	"net/http"
	"slices"
	"sync"

	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// statuses counts responses by their status.
type statuses map[int]int

// request sends one request of a troublemaker. Its number differs from that of all others in a burst.
type request func(c *testkit.Client, number int) (*testkit.Response, error)

func get(path string, options ...testkit.Option) request {
	return func(c *testkit.Client, _ int) (*testkit.Response, error) {
		return c.Try(http.MethodGet, path, options...)
	}
}

// burst sends requests through HAProxy, each on every one of some connections, and counts the responses.
func (a *actor) burst(from string, connections, each int, send request) statuses {
	got := make(statuses)
	var mu sync.Mutex // guards got
	var senders sync.WaitGroup
	for connection := range connections {
		client := a.Public(from, production.WithHTTP2)
		senders.Go(func() {
			for i := range each {
				response, err := send(client, connection*each+i)
				if err != nil {
					a.t.Errorf("the troublemaker gets no response: %v", err)
					return
				}
				mu.Lock()
				got[response.Status]++
				mu.Unlock()
			}
		})
	}
	senders.Wait()
	return got
}

// wantOnly checks that a troublemaker has got no other statuses than these.
func (a *actor) wantOnly(got statuses, want ...int) {
	a.t.Helper()
	for status := range got {
		if !slices.Contains(want, status) {
			a.t.Errorf("the troublemaker gets %v, want only %v", got, want)
			return
		}
	}
}

// awaitStatus waits until a request gets a status from each of some nodes.
func (a *actor) awaitStatus(nodes []*production.Node, from string, status int, send request) {
	a.t.Helper()
	for _, n := range nodes {
		client := a.Client(from, n.Address, nil)
		a.await(func() error {
			response, err := send(client, 0)
			if err == nil && response.Status != status {
				return fmt.Errorf("%s gets %d from %s, want %d: %s", from, response.Status, n.Name, status, response.Body)
			}
			return err
		})
	}
}

// awaitShutOut waits until HAProxy's nodes reject even a harmless request from an address.
func (a *actor) awaitShutOut(address string) {
	a.t.Helper()
	a.await(func() error {
		got := a.burst(address, 2*len(a.Nodes), 1, get("/health"))
		if got[http.StatusForbidden] != 2*len(a.Nodes) {
			return fmt.Errorf("%s is not shut out: it gets %v", address, got)
		}
		return nil
	})
}
