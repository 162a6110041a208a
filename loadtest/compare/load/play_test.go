package load

import (
	"net/http"
	"sync"
	"testing"
	"time"
)

// The first node responds only when all its requests are in flight, so its pool must grow.
func TestPlayerSendsToEachNodeWithoutWaitingForResponses(t *testing.T) {
	const atOnce = 5
	var arrived sync.WaitGroup
	arrived.Add(atOnce)
	slow := target(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrived.Done()
		arrived.Wait()
	}))
	full := target(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	player, err := NewPlayer(Pools{
		Addresses: []string{slow.Address, full.Address}, Conns: 1, MaxConns: atOnce, Patience: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer player.Close()
	var plan []Request
	for i := range 2 * atOnce {
		get := []byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		plan = append(plan, Request{Due: time.Duration(i) * time.Millisecond, Node: i % 2, Bytes: get})
	}
	outcomes, err := player.Play(t.Context(), time.Now(), plan)
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range outcomes {
		want := []int{http.StatusOK, http.StatusTooManyRequests}[i%2]
		if got.Status != want || got.Done < plan[i].Due {
			t.Errorf("request %d: %+v, want status %d after %v", i, got, want, plan[i].Due)
		}
	}
}
