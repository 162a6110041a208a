package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"sluice/loadtest/limits/decisionlog"
	"sluice/loadtest/limits/rig"
	"sluice/loadtest/limits/traffic"
)

// In the attack, one tenant has used up its quota and goes on sending as fast as it can, while others send as
// usual.
const (
	attackers   = 16              // each sends one request after the other
	attackPause = 2 * time.Second // length of each phase, with or without the attack
	attackPace  = 2 * time.Millisecond
	attackTurns = 4 // phases with the attack, and as many without; together shorter than a window
)

// attackPlan is the traffic. The plan has no requests for the attacked tenant.
func attackPlan(nodes int, window time.Duration) *traffic.Plan {
	return traffic.New("attack", seed, nodes, window, attackPause*(2*attackTurns),
		traffic.Flow{Name: "others", Load: 0.1, Spread: traffic.Each, Tenants: 12, Limit: 10_002},
		traffic.Flow{Name: "attacked", Tenants: 1, Limit: 102},
	)
}

// siegeResult is the effect of an attack on one participant.
type siegeResult struct {
	who       string
	perSecond float64 // rate of the attack's requests
	admitted  int64   // how many of them were admitted after the quota was used up
	calls     float64 // Redis calls for each of them
	// decision and request are the 99th percentiles, without and with the attack, of the others' decisions
	// and requests. Only requests that are sent to processes (remote) are shown.
	decision, request [2]time.Duration
	remote            bool
}

// attackOne attacks one participant.
func (r *comparison) attackOne(ctx context.Context, c *participant, p *traffic.Plan) (s siegeResult, err error) {
	s.who = c.Name()
	victim := slices.IndexFunc(p.Tenants, func(t traffic.Tenant) bool { return p.Flows[t.Flow].Name == "attacked" })
	start := time.Now().Add(200 * time.Millisecond)
	if _, err := c.Decisions(); err != nil { // drop earlier ones
		return s, err
	}
	if err := c.Begin(p, start); err != nil {
		return s, err
	}
	for i := range int(p.Tenants[victim].Limit) * 3 { // in a burst, so that no quota comes back before the end
		c.Ask(traffic.Request{Node: i % r.nodes, Tenant: victim})
	}
	time.Sleep(time.Until(start))
	if _, err := c.Decisions(); err != nil {
		return s, err
	}
	begun, begunNS := time.Now(), decisionlog.NowNS()
	side := func(at time.Duration) int { return int(at/attackPause) % 2 } // 1: during the attack
	var mu sync.Mutex                                                     // guards took
	var took [2][]time.Duration                                           // durations of the others' requests
	var all sync.WaitGroup
	all.Go(func() {
		p.Drive(ctx, begun, func(q traffic.Request) {
			at := time.Now()
			c.Ask(q)
			mu.Lock()
			took[side(q.At)] = append(took[side(q.At)], time.Since(at))
			mu.Unlock()
		})
	})
	var calls [2]float64
	for turn := range 2 * attackTurns {
		before, err := c.spent()
		if err != nil {
			return s, err
		}
		end := begun.Add(time.Duration(turn+1) * attackPause)
		for i := range attackers * (turn % 2) {
			all.Go(func() {
				for n := i; ctx.Err() == nil; n++ {
					at := time.Now()
					if !at.Before(end) {
						return
					}
					c.Ask(traffic.Request{Node: n % r.nodes, Tenant: victim})
					time.Sleep(attackPace - time.Since(at))
				}
			})
		}
		time.Sleep(time.Until(end))
		after, err := c.spent()
		if err != nil {
			return s, err
		}
		calls[turn%2] += after.calls - before.calls
	}
	all.Wait()
	if err := ctx.Err(); err != nil {
		return s, err
	}
	list, err := c.Decisions()
	if err != nil {
		return s, err
	}
	var decided [2][]time.Duration
	attacks := int64(0)
	for _, d := range list {
		switch p.Flow(int64(d.Limit)) {
		case 0:
			of := side(time.Duration(d.BeforeNS - begunNS))
			decided[of] = append(decided[of], time.Duration(d.TookNS))
		case 1:
			attacks++
			if d.Admitted {
				s.admitted++
			}
		}
	}
	if attacks == 0 || len(decided[0]) == 0 || len(decided[1]) == 0 {
		return s, fmt.Errorf("%s: %d decisions of the attack, %d and %d of others", s.who, attacks, len(decided[0]), len(decided[1]))
	}
	s.perSecond = float64(attacks) / (attackPause.Seconds() * attackTurns)
	s.calls = (calls[1] - calls[0]) / float64(attacks)
	s.decision = [2]time.Duration{p99(decided[0]), p99(decided[1])}
	_, s.remote = c.system.(*rig.Cluster)
	if s.remote {
		s.request = [2]time.Duration{p99(took[0]), p99(took[1])}
	}
	return s, nil
}

// p99 returns the 99th percentile. It sorts the list.
func p99(list []time.Duration) time.Duration {
	slices.Sort(list)
	return list[len(list)*99/100]
}

// attack attacks one participant after the other, and writes the table.
func (r *comparison) attack(ctx context.Context, out io.Writer) error {
	p := attackPlan(r.nodes, r.window)
	if err := r.writePlan(p); err != nil {
		return err
	}
	var list []siegeResult
	for _, c := range r.all {
		s, err := r.attackOne(ctx, c, p)
		if err != nil {
			return err
		}
		list = append(list, s)
	}
	t := table{out: out}
	each := func(label string, cell func(siegeResult) string) {
		cells := []string{label}
		for _, s := range list {
			cells = append(cells, cell(s))
		}
		t.row(cells...)
	}
	each("attack with a tenant whose quota is used up", func(s siegeResult) string { return s.who })
	each("requests of the attack a second", func(s siegeResult) string { return thousands(int64(s.perSecond)) })
	each("of them admitted", func(s siegeResult) string { return fmt.Sprint(s.admitted) })
	each("Redis calls for each", func(s siegeResult) string { return fmt.Sprintf("%.4f", max(0, s.calls)) })
	each("others' decisions, p99, before and during it", func(s siegeResult) string { return micros(s.decision[0]) + ", " + micros(s.decision[1]) })
	each("others' requests, p99, before and during it", func(s siegeResult) string {
		if !s.remote {
			return "–"
		}
		return micros(s.request[0]) + ", " + micros(s.request[1])
	})
	return nil
}
