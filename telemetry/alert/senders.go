package alert

import (
	"context"
	"slices"
	"sync"
	"time"

	"sluice/internal/callout"
)

// retry is the delay after a failed delivery. A receiver cannot silence alerts for long by Retry-After.
var retry = callout.Retry{Min: time.Second, Max: time.Minute, MaxRetryAfter: 5 * time.Minute}

// senders has a goroutine for each receiver. Only the evaluation loop uses it.
type senders struct {
	e       *Evaluator
	running *sync.WaitGroup
	jobs    map[string]chan job // by the receiver's key
}

// job is the order to deliver what is due.
type job struct {
	config   *Config
	receiver *Receiver
}

// notify starts a delivery to each receiver that is idle. The others have a delivery, or the delay after its failure, in
// flight. They get no order for later, because this node may not be the leader then.
func (s *senders) notify(ctx context.Context, c *Config) {
	for key, jobs := range s.jobs {
		if !slices.ContainsFunc(c.Receivers, func(r *Receiver) bool { return r.key == key }) {
			close(jobs)
			delete(s.jobs, key)
		}
	}
	for _, r := range c.Receivers {
		jobs, started := s.jobs[r.key]
		if !started {
			jobs = make(chan job)
			s.jobs[r.key] = jobs
			s.running.Go(func() { s.e.send(ctx, job{c, r}, jobs) })
			continue
		}
		select {
		case jobs <- job{c, r}:
		default:
		}
	}
}

// send does the first job, and then the others until their channel is closed.
func (e *Evaluator) send(ctx context.Context, current job, jobs <-chan job) {
	pending := true
	callout.Loop{
		Retry: retry,
		Next: func(ctx context.Context, _ bool) bool {
			if !pending {
				select {
				case <-ctx.Done():
				case current, pending = <-jobs:
				}
			}
			return pending
		},
		Deliver: func(ctx context.Context) error {
			pending = false
			return e.deliver(ctx, current.config, current.receiver)
		},
	}.Run(ctx)
}
