package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/internal/testkit/redisd"
	"sluice/internal/wait"
	"sluice/loadtest/compare/day"
	"sluice/loadtest/compare/load"
)

// beforeOutage is the load before Redis fails. In it, the greedy tenants reach their limits.
const beforeOutage = 8 * time.Second

// slowBefore is the median latency before the fault above which a run shows the host, and not the outage.
const slowBefore = 500 * time.Millisecond

// outageTraffic has room for the requests that the busiest node gets while a client waits for its response.
var outageTraffic = traffic{conns: openLoop.conns, Pace: load.Pace{InFlight: 4000, Patience: 5 * time.Second}}

// redisFaults are the ways in which Redis fails, by name.
var redisFaults = map[string]func(*redisd.Server) error{
	"stopped": (*redisd.Server).Kill,  // connections are refused
	"frozen":  (*redisd.Server).Pause, // connections get no response
}

// outage shows what the clients of the ordinary day get while Redis is down.
func outage(ctx context.Context, args []string) error {
	f := flag.NewFlagSet("outage", flag.ContinueOnError)
	length := f.Duration("for", 20*time.Second, "`length` of the outage")
	only := f.String("only", "day-redis,day-traefik,day-lua", "`names` of rows with Redis, separated by commas")
	faults := f.String("faults", "stopped,frozen", "`names` of the faults of Redis, separated by commas")
	o := options{dayCrowd: 1}
	o.machine.flags(f)
	if err := f.Parse(args); err != nil {
		return err
	}
	rows, saturated, err := selectRows(*only)
	if err != nil {
		return err
	}
	unfit := len(saturated) > 0 || slices.ContainsFunc(rows, func(row dayRow) bool { return !row.redis || row.whole })
	if unfit || *length < time.Second || f.NArg() > 0 {
		return errors.New("outage: want no arguments, only rows of the ordinary day with Redis, and at least a second")
	}
	for fault := range strings.SplitSeq(*faults, ",") {
		if redisFaults[fault] == nil {
			return fmt.Errorf("outage: no such fault: %q; there are stopped and frozen", fault)
		}
	}
	o.daySlice = beforeOutage + *length // the tokens of the warm-up last so long
	run, err := newDayRun(ctx, o, rows)
	if err != nil {
		return err
	}
	defer run.close()
	var table strings.Builder
	fmt.Fprintf(&table, "| three nodes | Redis, for %v | below quota | p50 | p99 | above quota |\n", *length)
	table.WriteString("| --- | --- | --- | --- | --- | --- |\n")
	for _, row := range rows {
		for fault := range strings.SplitSeq(*faults, ",") {
			if err := run.measureOutage(ctx, &table, row, fault, *length); err != nil {
				return err
			}
		}
	}
	fmt.Print(&table)
	for _, missing := range run.missing {
		fmt.Println("\n- Left out:", missing)
	}
	return nil
}

// measureOutage starts a row, lets its Redis fail under load, and adds a line to the table.
func (r *dayRun) measureOutage(
	ctx context.Context, table *strings.Builder, row dayRow, fault string, length time.Duration,
) error {
	entries, _, err := r.enter(ctx, []dayRow{row})
	if err != nil || len(entries) == 0 {
		return err
	}
	e := entries[0]
	defer delete(r.entries, row.name)
	defer e.stop()
	if err := r.warmUp(ctx, entries, 1); err != nil {
		return err
	}
	say("%s: Redis is %s", row.name, fault)
	plan := r.day.Next(beforeOutage + length)
	outcomes, err := e.play(ctx, outageTraffic, plan, func(start time.Time) error {
		if err := wait.Sleep(ctx, time.Until(start.Add(beforeOutage))); err != nil {
			return err
		}
		return redisFaults[fault](e.redis.Server)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", row.name, err)
	}
	seen := plan.Outage(outcomes, beforeOutage, outageTraffic.Patience)
	if len(seen.Above) == 0 {
		return fmt.Errorf("%s: no tenant was above its quota when Redis failed", row.name)
	}
	if seen.Before > slowBefore {
		return fmt.Errorf("%s: requests took %v before Redis failed, so the host is too busy; try --nice=-15",
			row.name, seen.Before.Round(time.Millisecond))
	}
	fmt.Fprintf(table, "| %s | %s | %s | %s | %s | %s |\n",
		row.label, fault, statusCell(seen.Below), latencyCell(seen.P50), latencyCell(seen.P99), statusCell(seen.Above))
	return nil
}

// statusCell lists how many requests got each status.
func statusCell(counts day.Statuses) string {
	var parts []string
	for _, status := range slices.Sorted(maps.Keys(counts)) {
		if status == 0 {
			parts = append(parts, fmt.Sprintf("%d × no response in %v", counts[status], outageTraffic.Patience))
		} else {
			parts = append(parts, fmt.Sprintf("%d × %d", counts[status], status))
		}
	}
	return strings.Join(parts, ", ")
}

func latencyCell(latency time.Duration) string {
	if latency >= outageTraffic.Patience {
		return fmt.Sprintf("over %v", outageTraffic.Patience)
	}
	return fmt.Sprintf("%.1f ms", latency.Seconds()*1000)
}
