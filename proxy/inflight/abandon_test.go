package inflight

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// impatientClients give up after 5 s, and their service does not notice.
type impatientClients struct {
	places          *Places
	calls           sync.WaitGroup
	started, served atomic.Int64
}

// send sends 50 requests a second, each of which takes the service the time work.
func (c *impatientClients) send(requests int, work time.Duration) {
	for range requests {
		c.calls.Go(func() { c.call(work) })
		time.Sleep(20 * time.Millisecond)
	}
}

func (c *impatientClients) call(work time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	began := time.Now()
	place, err := c.places.Enter(ctx, Caller{}, time.Minute, time.Minute)
	if err != nil {
		return
	}
	waited := time.Since(began)
	c.started.Add(1)
	select {
	case <-time.After(work):
		c.served.Add(1)
		c.places.Leave(place)
	case <-ctx.Done():
		c.places.Abandon(place, waited)
	}
}

func TestAJobThatTimesOutDoesNotStartAllItsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := impatientClients{places: NewPlaces(14)}
		c.send(100, 4*time.Second)
		c.calls.Wait()
		time.Sleep(maxAbandoned)
		if started, taken := c.started.Load(), c.places.Stats().InFlight; started != 2*13 || taken != 0 {
			t.Errorf("%d calls start and %d places stay taken, want two rounds of 13 and none", started, taken)
		}
	})
}

func TestAQueueOfImpatientClientsRecoversWithItsService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := impatientClients{places: NewPlaces(14)}
		c.send(500, 4*time.Second)
		c.send(1000, 100*time.Millisecond)
		before := c.served.Load()
		c.send(500, 100*time.Millisecond)
		c.calls.Wait()
		if served := c.served.Load() - before; served < 500 {
			t.Errorf("20 s after the service has recovered, %d of 500 calls are served", served)
		}
	})
}
