package load

import (
	"context"
	"errors"
	"time"
)

// patience is how long Rate waits for the last responses.
const patience = 2 * time.Second

// Rate sends perSecond requests a second for d, evenly spaced, and measures each from the time at which it should
// start. If all connections are busy then, the request waits for one, and the wait counts. Requests without a
// response two seconds after the end are errors, with the latency until then. So is a connection that is closed
// between requests, because the proxy should keep it alive.
func Rate(ctx context.Context, target Target, perSecond float64, d time.Duration) (Result, error) {
	interval := max(time.Duration(float64(time.Second)/perSecond), 1)
	if d < interval || len(target.Tokens) == 0 || target.Conns < 1 {
		return Result{}, errors.New("constant rate: nothing to send")
	}
	var requests [][]byte
	for _, token := range target.Tokens {
		head := "GET " + target.Path + " HTTP/1.1\r\nHost: " + target.Address + "\r\nAuthorization: Bearer " + token
		requests = append(requests, []byte(head+"\r\n\r\n"))
	}
	plan := make([]Request, d/interval)
	for i := range plan {
		plan[i] = Request{Due: time.Duration(i) * interval, Bytes: requests[i%len(requests)]}
	}
	player, err := NewPlayer(Pools{Addresses: []string{target.Address}, Conns: target.Conns})
	if err != nil {
		return Result{}, err
	}
	defer player.Close()
	start := time.Now()
	outcomes, err := player.Play(ctx, start, plan, Pace{InFlight: target.Conns, Patience: patience})
	if err != nil {
		return Result{}, err
	}
	res := Result{Errors: player.Dropped, Elapsed: time.Since(start)}
	latencies := make([]time.Duration, len(plan))
	for i, outcome := range outcomes {
		latencies[i] = outcome.Done - plan[i].Due
		if outcome.Status/100 == 2 {
			res.Requests++
		} else {
			res.Errors++
		}
	}
	res.P50, res.P99 = Percentiles(latencies)
	return res, nil
}
