package main

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"
)

// options of the comparison.
type options struct {
	rounds            int
	slice             time.Duration
	rate              float64
	connections       int
	dayRounds         int
	dayCrowd          int
	dayConnections    int
	daySlice, dayWarm time.Duration
	only              string
	machine           machineOptions
	json, doc         string
	profileDir        string
	pgo               string

	given []string // the given flags that affect the measurement
}

// command returns the command line that repeats the measurement, without output files.
func (o options) command() string {
	return strings.Join(append([]string{"go run ./loadtest/compare"}, o.given...), " ")
}

func parseOptions(args []string) (o options, err error) {
	f := flag.NewFlagSet("compare", flag.ContinueOnError)
	f.IntVar(&o.dayRounds, "day-rounds", 5, "interleaved `rounds` of the ordinary day")
	f.DurationVar(&o.daySlice, "day-slice", 2*time.Second, "`length` of a measured slice of the ordinary day")
	f.DurationVar(&o.dayWarm, "day-warm", 0, "`length` of the ordinary day that each row gets after its short warm-up")
	f.IntVar(&o.dayCrowd, "day-crowd", 1, "so many `times` the 3,000 tenants share the requests of the ordinary day")
	f.IntVar(&o.dayConnections, "day-connections", openLoop.conns,
		"`connections` to each node on the day over HTTP/2; with 3004, each tenant has its own")
	f.IntVar(&o.rounds, "rounds", 5, "interleaved `rounds` of the saturated tables")
	f.DurationVar(&o.slice, "slice", 2*time.Second,
		"`length` of a saturated slice, in whole seconds; the other slices are half as long")
	f.Float64Var(&o.rate, "rate", 0,
		"requests per `second` of the latency slices (default: half of what the slowest proxy answers)")
	f.IntVar(&o.connections, "connections", 64, "keep-alive `connections`")
	f.StringVar(&o.only, "only", "", "`names` of the tables or rows to measure, separated by commas: "+selectable())
	o.machine.flags(f)
	f.StringVar(&o.machine.before, "before", "",
		"another gateway `binary`, measured in the same rounds to show the effect of a change")
	f.StringVar(&o.json, "json", "", "write every sample to this `file`")
	f.StringVar(&o.doc, "doc", "",
		"put the tables between the marks day, whole and compare of this Markdown `file`, unless the host is noisy")
	f.StringVar(&o.profileDir, "profile", "",
		"after the rounds, write CPU profiles of sluice under its load to this `directory`")
	f.StringVar(&o.pgo, "pgo", "",
		"instead of rounds, write one merged CPU profile of sluice to this `file`, for go build -pgo")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if f.NArg() > 0 || o.rounds < 1 || o.slice < time.Second || o.connections < 1 || o.rate < 0 {
		return o, errors.New("compare: want no arguments, at least one round and one connection, slices of at least a second")
	}
	if o.dayRounds < 1 || o.daySlice < time.Second || o.dayWarm < 0 || o.dayCrowd < 1 || o.dayConnections < 1 {
		return o, errors.New("compare: want at least one round, crowd and connection of the day, and slices of a second")
	}
	f.Visit(func(given *flag.Flag) {
		if !slices.Contains([]string{"json", "doc", "profile", "pgo", "sluice", "before"}, given.Name) {
			o.given = append(o.given, "--"+given.Name+"="+given.Value.String())
		}
	})
	return o, nil
}

// saturatedTables is the name in --only for all tables that are not of the day.
const saturatedTables = "saturated"

// selectable lists the names for --only.
func selectable() string {
	all := []string{ordinaryDay.name, wholeJob.name, saturatedTables}
	for _, row := range dayRows {
		all = append(all, row.name)
	}
	return strings.Join(append(all, names(contestants)...), ", ")
}

// selectRows returns the rows that only names, in the order of their tables. Empty means all tables.
func selectRows(only string) (days []dayRow, saturated []contestant, err error) {
	if only == "" {
		only = ordinaryDay.name + "," + wholeJob.name + "," + saturatedTables
	}
	wanted := strings.Split(only, ",")
	for _, name := range wanted {
		if !slices.Contains(strings.Split(selectable(), ", "), name) {
			return nil, nil, fmt.Errorf("no such row: %q; there are %s", name, selectable())
		}
	}
	for _, row := range dayRows {
		if slices.Contains(wanted, row.name) || slices.Contains(wanted, row.table().name) {
			days = append(days, row)
		}
	}
	for _, c := range contestants {
		withItsTable := !c.extra && slices.Contains(wanted, saturatedTables)
		if slices.Contains(wanted, c.name) || withItsTable {
			saturated = append(saturated, c)
		}
	}
	return days, saturated, nil
}
