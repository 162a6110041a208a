package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/wait"
	"sluice/loadtest/compare/day"
	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/report"
)

const (
	// leadIn is the load before each slice. Connections open, and work that a node does up to a second after a request,
	// such as logs and messages, reaches its steady state.
	leadIn = time.Second

	// settle is the pause after the nodes are ready. The authority changes once more when the last one counts.
	settle = 2 * time.Second

	// tokenUse is for how long of the day a client uses a token.
	tokenUse = 5 * time.Minute

	// relayProcs is how many goroutines the relays of a cluster keep busy at most: a reader and a writer for each node.
	relayProcs = 2 * day.Nodes
)

// dayRun is one run of the ordinary day.
type dayRun struct {
	options
	rig      *rig
	day      *day.Day
	entries  map[string]*dayEntry // by the name of the row
	round    int                  // counts through all groups
	recorded []cpuProfile
	missing  []string
}

// newDayRun prepares a day for rows of one table, and starts none of them; close undoes it.
func newDayRun(ctx context.Context, o options, rows []dayRow) (*dayRun, error) {
	o.machine.pin = false // three nodes and Redis need more than one CPU
	r, err := newRig(ctx, nil, o.machine)
	if err != nil {
		return nil, err
	}
	needsSluice := slices.ContainsFunc(rows, func(row dayRow) bool { return row.program == "sluice" })
	if needsSluice && o.machine.sluice == "" {
		path, err := buildSluice(ctx, r.dir, "sluice")
		if err != nil {
			r.close()
			return nil, err
		}
		r.programs["sluice"] = program{path: path}
	}
	// The load's thread must find a free processor of Go after each system call, however busy the relays are.
	runtime.GOMAXPROCS(runtime.NumCPU() + relayProcs)
	traffic := day.New(o.dayCrowd, rows[0].table().part)
	return &dayRun{options: o, rig: r, day: traffic, entries: map[string]*dayEntry{}}, nil
}

func (r *dayRun) close() {
	for _, e := range r.entries {
		e.stop()
	}
	runtime.SetDefaultGOMAXPROCS()
	r.rig.close()
}

// runDay measures rows of one table, one group after the other. With --pgo it only records their profiles.
func runDay(ctx context.Context, o options, rows []dayRow) (*report.Day, []cpuProfile, error) {
	run, err := newDayRun(ctx, o, rows)
	if err != nil {
		return nil, nil, err
	}
	defer run.close()
	groups := dayGroups(rows)
	for i, group := range groups {
		if err := run.runGroup(ctx, group); err != nil {
			return nil, nil, err
		}
		for _, row := range group {
			neededAgain := slices.Contains(slices.Concat(groups[i+1:]...), row)
			if e := run.entries[row.name]; e != nil && !neededAgain {
				e.stop()
			}
		}
	}
	table := rows[0].table()
	result := &report.Day{Title: table.title, BaseLabel: table.baseLabel, Slice: o.daySlice, Missing: run.missing}
	for _, row := range rows {
		if e := run.entries[row.name]; e != nil {
			result.Rows = append(result.Rows, e.judge())
		}
	}
	return result, run.recorded, nil
}

// runGroup starts and warms up the rows that do not run yet, and lets all take turns.
func (r *dayRun) runGroup(ctx context.Context, rows []dayRow) error {
	all, fresh, err := r.enter(ctx, rows)
	if err != nil || len(all) == 0 {
		return err
	}
	if err := r.warmUp(ctx, fresh, len(all)); err != nil {
		return err
	}
	if r.pgo == "" {
		if err := r.measure(ctx, all); err != nil {
			return err
		}
	}
	if r.profileDir == "" {
		return nil
	}
	return r.profile(ctx, fresh)
}

// enter returns the entries of the rows, and those of them that it has started. It skips what is not installed.
func (r *dayRun) enter(ctx context.Context, rows []dayRow) (all, fresh []*dayEntry, err error) {
	for _, row := range rows {
		if e := r.entries[row.name]; e != nil {
			all = append(all, e)
			continue
		}
		d, err := r.rig.deploy(ctx, row)
		if errors.Is(err, errMissing) {
			if note := fmt.Sprintf("%s (%v)", row.label, err); !slices.Contains(r.missing, note) {
				r.missing = append(r.missing, note)
			}
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		e := &dayEntry{deployment: d, greedyAdmitted: map[string]int64{}, result: report.DayRow{
			Name: row.name, Label: row.label, Base: row.base(), Cluster: row.cluster, Redis: row.redis,
			Direct: row.program == "",
		}}
		if row.isSluice() && row.over == load.Plain && !row.whole {
			e.result.Alone = row.sibling(dayAlone)
		}
		r.entries[row.name] = e
		all = append(all, e)
		fresh = append(fresh, e)
	}
	return all, fresh, nil
}

// renew replaces the tokens that could expire while so many rows play a plan of that length in turn. The day passes
// for one row at a time, so tokens last as many times longer by the clock.
func (r *dayRun) renew(rows int, length time.Duration) error {
	return r.day.Renew(time.Now(), day.Renewal{
		Every: time.Duration(rows) * tokenUse,
		Ahead: time.Duration(rows)*(length+openLoop.Patience) + time.Minute,
		Sign: func(tenant *day.Tenant, ttl time.Duration) (string, error) {
			return r.rig.credentials.signer.Token(issuer.Claims{
				Tenant: tenant.Name, Subject: "auth0|" + tenant.Name, TTL: ttl,
				Extra: map[string]any{"tier": tenant.Tier.Name},
			})
		},
	})
}

// warmUp checks the entries, and brings them into the state of a node that has run for a while.
func (r *dayRun) warmUp(ctx context.Context, fresh []*dayEntry, rows int) error {
	for _, e := range fresh {
		if err := e.awaitReady(ctx); err != nil {
			return err
		}
	}
	if err := wait.Sleep(ctx, settle); err != nil {
		return err
	}
	for _, e := range fresh {
		say("warming up %s", e.row.name)
		if err := r.probe(ctx, e); err != nil {
			return err
		}
		if e.row.over == load.HTTP2 {
			clients, err := load.NewPlayer(load.Pools{Addresses: e.addresses, Conns: r.dayConnections, HTTP2: true})
			if err != nil {
				return fmt.Errorf("%s: %w", e.row.name, err)
			}
			e.http2Clients = clients
		}
		if err := r.renew(rows, max(r.dayWarm, leadIn+r.daySlice)); err != nil {
			return err
		}
		plans := []day.Plan{r.day.WarmUp()}
		if r.dayWarm > 0 {
			plans = append(plans, r.day.Next(r.dayWarm))
		}
		for _, plan := range plans {
			if err := e.warmUp(ctx, plan); err != nil {
				return err
			}
		}
	}
	return discardLogs(ctx, fresh)
}

// probe checks what the day itself does not show of an entry.
func (r *dayRun) probe(ctx context.Context, e *dayEntry) error {
	if e.row.redisRTT > 0 {
		if err := e.timeRelay(ctx); err != nil {
			return err
		}
	}
	if e.row.isRival() {
		return e.proveSharing(ctx, r.day.Overrun(""))
	}
	if e.row.program == wholeProgram {
		return e.proveWholeJob(ctx, r.rig.credentials, r.day.Overrun)
	}
	for _, node := range e.nodes {
		if err := probeDay(ctx, node, r.rig.credentials.refused); err != nil {
			return err
		}
	}
	if e.row.whole && e.row.isSluice() {
		return e.proveWholeJob(ctx, r.rig.credentials, r.day.Overrun)
	}
	return nil
}

// discardLogs skips the access logs of a load that is not measured.
func discardLogs(ctx context.Context, entries []*dayEntry) error {
	if err := wait.Sleep(ctx, logDelay); err != nil {
		return err
	}
	for _, e := range entries {
		if err := e.readLogs(new(day.Logged)); err != nil {
			return err
		}
	}
	return nil
}

// measure runs the rounds. In each, all entries get the same requests.
func (r *dayRun) measure(ctx context.Context, entries []*dayEntry) error {
	for round := range r.dayRounds {
		say("round %d of %d", round+1, r.dayRounds)
		if err := r.renew(len(entries), leadIn+r.daySlice); err != nil {
			return err
		}
		plan := r.day.Next(leadIn + r.daySlice)
		for _, e := range inRound(entries, r.round) {
			sample, err := e.turn(ctx, plan, r.daySlice)
			if err != nil {
				return fmt.Errorf("%s: %w", e.row.name, err)
			}
			sample.Round = r.round
			e.result.Samples = append(e.result.Samples, sample)
		}
		r.round++
	}
	if err := wait.Sleep(ctx, logDelay); err != nil {
		return err
	}
	for _, e := range entries {
		if err := e.readLogs(&e.logged); err != nil {
			return err
		}
		if err := e.check(ctx); err != nil {
			e.note("after the rounds, %v", err)
		}
		if e.row.whole && e.row.isSluice() {
			if err := e.inspectedAll(ctx); err != nil {
				return fmt.Errorf("%s: %w", e.row.name, err)
			}
		}
	}
	return nil
}
