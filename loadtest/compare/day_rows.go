package main

import (
	"slices"
	"strings"
	"time"

	"sluice/loadtest/compare/report"
)

// dayRow is one row of the ordinary day: three nodes of a program.
type dayRow struct {
	name, label string
	program     string // key in programs; empty: requests go directly to the upstream
	before      bool   // a row of --before

	// group names the rows that run at the same time and take turns. Rows without one take part in every group of
	// their binary.
	group string

	cluster, redis, strict bool
	bare                   bool          // without the firewall
	rtt                    time.Duration // between the nodes, and from all but the first to Redis
}

// The rows with which the others compare.
const (
	dayDirect  = "day-direct"
	dayHAProxy = "day-haproxy"
	dayAlone   = "day-alone"
)

const (
	region    = 80 * time.Millisecond
	continent = 300 * time.Millisecond
)

// dayRows in the order of the table.
var dayRows = []dayRow{
	{name: dayDirect, label: "no proxy"},
	{name: dayHAProxy, label: "HAProxy: verify, count locally, log", program: "haproxy"},
	{name: "day-control", label: "HAProxy again (control)", program: "haproxy"},
	{name: dayAlone, label: "sluice, no cluster", program: "sluice"},
	inCluster(dayRow{name: "day-cluster", label: "**sluice, cluster**", group: "owners"}),
	inCluster(dayRow{name: "day-bare", label: "cluster without the firewall", group: "owners", bare: true}),
	inCluster(dayRow{name: "day-redis", label: "**sluice, cluster with Redis**", group: "redis", redis: true}),
	inCluster(dayRow{name: "day-cluster-strict", label: "cluster, `strict`", group: "strict", strict: true}),
	inCluster(dayRow{name: "day-redis-strict", label: "with Redis, `strict`", group: "strict", redis: true,
		strict: true}),
	inCluster(dayRow{name: "day-cluster-80", label: "cluster, 80 ms apart", group: "owners", rtt: region}),
	inCluster(dayRow{name: "day-redis-80", label: "with Redis, 80 ms apart", group: "redis", redis: true,
		rtt: region}),
	inCluster(dayRow{name: "day-cluster-300", label: "cluster, 300 ms apart", group: "owners", rtt: continent}),
	inCluster(dayRow{name: "day-redis-300", label: "with Redis, 300 ms apart", group: "redis", redis: true,
		rtt: continent}),
}

func inCluster(row dayRow) dayRow {
	row.program = "sluice"
	row.cluster = true
	return row
}

// sameLatency is the ratio up to which two latencies count as the same. It allows for the noise between two slices.
const sameLatency = 1.25

// dayGoals returns the goals of every row with a cluster.
func dayGoals() []report.DayGoal {
	var goals []report.DayGoal
	for _, row := range dayRows {
		if !row.cluster {
			continue
		}
		add := func(what string, figure report.DayFigure, base string, atMost float64) {
			goals = append(goals, report.DayGoal{What: what, Name: row.name, Base: base, Figure: figure, AtMost: atMost})
		}
		add("% of the requests below quota that waited", report.WaitedPercent, "", 1)
		add("requests below quota that were rejected", report.Rejected, "", 0)
		add("messages and Redis round trips per 1,000 requests", report.MessagesPerThousand, "", 50)
		if row.rtt == 0 {
			add("CPU time / no cluster", report.CPURatio, dayAlone, 1.1)
			add("CPU time / HAProxy", report.CPURatio, dayHAProxy, row.cpuGoal())
			add("p99 / HAProxy", report.P99Ratio, dayHAProxy, 1.2)
			continue
		}
		near := slices.IndexFunc(dayRows, func(r dayRow) bool { return r.group == row.group && r.rtt == 0 })
		add("p50 / without delay", report.P50Ratio, dayRows[near].name, sameLatency)
		add("p99 / without delay", report.P99Ratio, dayRows[near].name, sameLatency)
	}
	return goals
}

// cpuGoal returns the CPU time that a cluster should not exceed, as a multiple of HAProxy's.
func (r dayRow) cpuGoal() float64 {
	switch {
	case r.bare:
		return 1
	case r.redis:
		return 1.25
	}
	return 1.2
}

// sibling returns the name of a row in the same half of the table.
func (r dayRow) sibling(name string) string {
	if r.before {
		return name + "-before"
	}
	return name
}

// withDayBefore appends a copy of each row, in which sluice is the other binary. That binary may overload the machine,
// so each of its clusters has a group of its own, and it disturbs no row of the first half.
func withDayBefore(rows []dayRow) []dayRow {
	all := slices.Clone(rows)
	for _, twin := range rows {
		twin.before = true
		twin.name = twin.sibling(twin.name)
		twin.label = "before: " + strings.ReplaceAll(twin.label, "**", "")
		if twin.program == "sluice" {
			twin.program = beforeProgram
		}
		if twin.group != "" {
			twin.group = twin.name
		}
		all = append(all, twin)
	}
	return all
}

// dayGroups returns the rows that take turns with each other: each group, with HAProxy and the nodes without a cluster.
func dayGroups(rows []dayRow) [][]dayRow {
	var leaders []dayRow // the first row of each group
	for _, row := range rows {
		known := slices.ContainsFunc(leaders, func(leader dayRow) bool { return leader.group == row.group })
		if row.group != "" && !known {
			leaders = append(leaders, row)
		}
	}
	if len(leaders) == 0 {
		return [][]dayRow{rows}
	}
	var groups [][]dayRow
	for _, leader := range leaders {
		groups = append(groups, slices.DeleteFunc(slices.Clone(rows), func(row dayRow) bool {
			isBase := row.group == "" && row.before == leader.before
			return row.group != leader.group && !isBase
		}))
	}
	return groups
}
