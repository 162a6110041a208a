package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"sluice/loadtest/limits/decisionlog"
	"sluice/loadtest/limits/oracle"
	"sluice/loadtest/limits/rig"
	"sluice/loadtest/limits/traffic"
)

// In the storm, each process calls its limiter fifty thousand times a second, for tenants that use little of
// their quota up to many times as much. Clients also send HTTP requests. One fault follows the other, and
// every decision is checked.
const (
	stormWindow = 20 * time.Second
	// For the calls inside the processes, see limiter/drill.go.
	stormEach, stormKeys, stormTokens = 50_000, 200, 10_000

	stormTenants = 40
	stormLimit   = 1_500
	stormConns   = 2  // for each node
	stormBatch   = 12 // requests sent at once
	stormPause   = 20 * time.Millisecond
	// stormRest is the time after each fault, in which its effects show and the cluster recovers.
	stormRest = 15 * time.Second
	// stormJudge is the longest time between two checks of the decisions.
	stormJudge = 15 * time.Second
)

// fault is something that goes wrong in a sluice cluster, and how it ends.
type fault struct {
	what       string
	on         []kind
	lasts      time.Duration
	begin, end func(*participant) error
}

func nothing(*participant) error { return nil }

// stormFaults returns the faults for a cluster of so many nodes. Those that cut connections need network
// namespaces.
func stormFaults(nodes int, namespaces bool) []fault {
	both, last := []kind{withRedis, withoutRedis}, nodes-1
	list := []fault{
		{"nothing", both, stormWindow, nothing, nothing},
		{"Redis is killed, and comes back empty", []kind{withRedis}, 15 * time.Second, killRedis, restartRedis},
		{"Redis hangs", []kind{withRedis}, 15 * time.Second, func(c *participant) error { return c.redis.Pause() }, func(c *participant) error { return c.redis.Continue() }},
		{"Redis is emptied", []kind{withRedis}, 5 * time.Second, func(c *participant) error { return c.redis.Flush() }, nothing},
		{"a node is killed, and started again", both, 12 * time.Second, killNode(last), startNode(last)},
		{
			"a node sleeps for 20 s", both, 20 * time.Second,
			func(c *participant) error { return cluster(c).PauseNode(last, true) },
			func(c *participant) error { return cluster(c).ContinueNode(last) },
		},
		{"all nodes are restarted, one after the other", both, 5 * time.Second, func(c *participant) error {
			var errs []error
			for i := range nodes {
				errs = append(errs, cluster(c).RestartNode(i))
			}
			return errors.Join(errs...)
		}, nothing},
	}
	if namespaces {
		list = append(list,
			fault{"one node is cut off from the others", both, 20 * time.Second, cutGossip(0), healGossip},
			// Redis must hang first. When a node loses the other nodes, and Redis within 1.5 s of that,
			// nobody knows what it uses; see package lease.
			fault{"Redis hangs, and one node is cut off", []kind{withRedis}, 20 * time.Second, func(c *participant) error {
				return errors.Join(c.redis.Pause(), c.CutGossip(0))
			}, func(c *participant) error { return errors.Join(c.HealGossip(), c.redis.Continue()) }},
			fault{"one node is cut off, and Redis hangs 5 s later", []kind{withRedis}, 15 * time.Second, func(c *participant) error {
				err := c.CutGossip(0)
				time.Sleep(5 * time.Second)
				return errors.Join(err, c.redis.Pause())
			}, func(c *participant) error { return errors.Join(c.HealGossip(), c.redis.Continue()) }},
		)
	}
	return list
}

func cluster(c *participant) *rig.Cluster { return c.system.(*rig.Cluster) }

// stormRow is the effect of a fault on one kind of cluster, over all rounds.
type stormRow struct {
	kind kind
	what string
	oracle.Summary
}

// storm checks so many decisions during each fault, or fewer when a kind of cluster takes longer than within.
// only selects the faults.
func storm(ctx context.Context, out io.Writer, dir string, loopback bool, partition string, only *regexp.Regexp, decisions int64, within time.Duration) error {
	p := traffic.New("storm", seed, tableNodes, stormWindow, stormWindow, traffic.Flow{Name: "all", Tenants: stormTenants, Limit: stormLimit})
	var rows []stormRow
	var failed error
	total, where := int64(0), ""
	for _, k := range []kind{withRedis, withoutRedis} {
		r, err := open(settings{
			dir: dir, nodes: tableNodes, window: stormWindow, loopback: loopback, kinds: []kind{k}, partition: partition, limits: limitsOf(p),
			flood: fmt.Sprint(stormEach, " ", stormKeys, " ", stormTokens, " ", stormWindow),
		})
		if err != nil {
			return err
		}
		list, n, err := r.storm(ctx, p, k, only, decisions, within)
		where = r.where
		r.close()
		failed = errors.Join(failed, err)
		rows = append(rows, list...)
		total += n
		if ctx.Err() != nil {
			break
		}
	}
	fmt.Fprintf(out, "%d nodes, windows of %v instead of an hour; %s; partition: %s. %d tenants with quotas of %s inside the nodes, %d with %s over HTTP.\n\n",
		tableNodes, stormWindow, where, partition, stormKeys, thousands(stormTokens), stormTenants, thousands(stormLimit))
	t := table{out: out}
	t.row("fault", "who keeps the allocation tables", "decisions", "admitted", "most above a limit in any window", "against an exact log", "wait in the limiter, p99.9", "longest")
	for _, r := range rows {
		if r.Requests == 0 {
			continue // there was no time for it
		}
		if r.Excess > 0 && partition == "strict" {
			failed = errors.Join(failed, fmt.Errorf("%s, %s: %d above a limit", r.what, r.kind, r.Excess))
		}
		t.row(r.what, string(r.kind), thousands(r.Requests), thousands(r.Admitted), excess(r.Summary), delta(r.Summary), micros(r.WaitP999), micros(r.WaitMax))
	}
	fmt.Fprintf(out, "\n%s decisions.\n", thousands(total))
	return failed
}

// storm runs the faults on one cluster. The error includes wrong responses to clients.
func (r *comparison) storm(ctx context.Context, p *traffic.Plan, k kind, only *regexp.Regexp, decisions int64, within time.Duration) (rows []stormRow, total int64, err error) {
	c := r.all[0]
	if err := c.Begin(p, time.Now()); err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer func() {
		cancel()
		clients.Wait()
		err = errors.Join(err, cluster(c).Failures())
	}()
	for node := range r.nodes {
		for i := range stormConns {
			rnd := rand.New(rand.NewPCG(seed, uint64(node*stormConns+i)))
			// The square of a random number, so that tenants get from an eighth of the mean to six times as
			// much.
			next := func() int { x := rnd.Float64(); return int(x * x * stormTenants) }
			clients.Go(func() { cluster(c).Flood(ctx, node, stormBatch, stormPause, next) })
		}
	}
	var faults []fault
	for _, f := range stormFaults(r.nodes, r.nets[0].Namespaces()) {
		for _, on := range f.on {
			if on == k && only.MatchString(f.what) {
				faults = append(faults, f)
				rows = append(rows, stormRow{kind: k, what: f.what})
			}
		}
	}
	began := time.Now()
	var last []oracle.Decision // of the last window
	for i, f := range faults {
		if ctx.Err() != nil || time.Since(began) > within {
			break
		}
		begunNS := decisionlog.NowNS()
		// watch checks the decisions of the next d, in parts, because there are millions.
		watch := func(d time.Duration) error {
			for end := time.Now().Add(d); ctx.Err() == nil && time.Now().Before(end); {
				wait(ctx, min(stormJudge, time.Until(end)))
				list, err := c.Decisions()
				if err != nil {
					return err
				}
				for _, k := range add(&rows[i].Summary, list, last) {
					fmt.Fprintf(os.Stderr, "%s, %s: key %016x: %d of %d in the window that ends %v after the fault began\n", c.Name(), f.what, k.Name, k.Peak, k.Limit,
						time.Duration(k.PeakNS-begunNS).Round(time.Millisecond))
				}
				from := decisionlog.NowNS() - int64(stormWindow+time.Second)
				last = slices.DeleteFunc(append(last, list...), func(d oracle.Decision) bool { return d.BeforeNS <= from })
			}
			return nil
		}
		err := errors.Join(f.begin(c), watch(f.lasts), f.end(c), watch(stormRest))
		for err == nil && ctx.Err() == nil && rows[i].Requests < decisions && time.Since(began) < within {
			err = watch(stormJudge)
		}
		if err != nil {
			return rows, total, fmt.Errorf("%s: %w", f.what, err)
		}
		total += rows[i].Requests
		fmt.Fprintf(os.Stderr, "%s, %s: %s decisions after %v; most above a limit: %s\n", c.Name(), f.what, thousands(rows[i].Requests), time.Since(began).Round(time.Second), excess(rows[i].Summary))
	}
	return rows, total, nil
}

// wait waits for d, or until ctx ends.
func wait(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// add checks decisions together with those of the window before, and adds the results to s. It returns the
// keys whose limit was exceeded.
func add(s *oracle.Summary, list, before []oracle.Decision) (exceeded []oracle.Key) {
	all := append(append(make([]oracle.Decision, 0, len(list)+len(before)), before...), list...)
	whole := oracle.Summarize(all)
	if whole.Excess > 0 {
		exceeded = slices.DeleteFunc(oracle.Judge(all), func(k oracle.Key) bool { return k.Excess() == 0 })
	}
	past := oracle.Summarize(before)
	s.Keys = max(s.Keys, whole.Keys)
	s.Requests += whole.Requests - past.Requests
	s.Refusals += whole.Refusals - past.Refusals
	s.Admitted += whole.Admitted - past.Admitted
	s.Exact += whole.Exact - past.Exact
	s.Excess, s.ExcessShare = max(s.Excess, whole.Excess), max(s.ExcessShare, whole.ExcessShare)
	s.WaitP999, s.WaitMax = max(s.WaitP999, whole.WaitP999), max(s.WaitMax, whole.WaitMax)
	return exceeded
}
