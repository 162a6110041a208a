package main

import (
	"slices"
	"time"

	"sluice/loadtest/compare/report"
)

// dayRow is one row of the ordinary day: three nodes of a program.
type dayRow struct {
	name, label string
	program     string // key in programs
	alone       string // the row of the same binary without a cluster

	// group names the rows that run at the same time and take turns. Rows without one take part in every group.
	group string

	cluster, redis, strict bool
	rtt                    time.Duration // between the nodes, and from all but the first to Redis
}

// The rows with which the others compare.
const (
	dayHAProxy = "day-haproxy"
	dayAlone   = "day-alone"
)

const (
	region    = 80 * time.Millisecond
	continent = 300 * time.Millisecond
)

// dayRows in the order of the table.
var dayRows = []dayRow{
	{name: dayHAProxy, label: "HAProxy: verify, count locally, log", program: "haproxy"},
	{name: dayAlone, label: "sluice, no cluster", program: "sluice", alone: dayAlone},
	inCluster(dayRow{name: "day-cluster", label: "**sluice, cluster**", group: "owners"}),
	inCluster(dayRow{name: "day-redis", label: "**sluice, cluster with Redis**", group: "redis", redis: true}),
	inCluster(dayRow{name: "day-cluster-strict", label: "cluster, `strict`", group: "strict", strict: true}),
	inCluster(dayRow{name: "day-redis-strict", label: "with Redis, `strict`", group: "strict", redis: true, strict: true}),
	inCluster(dayRow{name: "day-cluster-80", label: "cluster, 80 ms apart", group: "owners", rtt: region}),
	inCluster(dayRow{name: "day-redis-80", label: "with Redis, 80 ms apart", group: "redis", redis: true, rtt: region}),
	inCluster(dayRow{name: "day-cluster-300", label: "cluster, 300 ms apart", group: "owners", rtt: continent}),
	inCluster(dayRow{name: "day-redis-300", label: "with Redis, 300 ms apart", group: "redis", redis: true, rtt: continent}),
}

func inCluster(row dayRow) dayRow {
	row.program = "sluice"
	row.alone = dayAlone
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
			add("CPU time / HAProxy", report.CPURatio, dayHAProxy, 1.4)
			add("p99 / HAProxy", report.P99Ratio, dayHAProxy, 2)
			continue
		}
		near := slices.IndexFunc(dayRows, func(r dayRow) bool { return r.group == row.group && r.rtt == 0 })
		add("p50 / without delay", report.P50Ratio, dayRows[near].name, sameLatency)
		add("p99 / without delay", report.P99Ratio, dayRows[near].name, sameLatency)
	}
	return goals
}

// withDayBefore appends a copy of each sluice row that runs the other binary. The copies have groups of their own, so
// the first rows are measured as they are without them.
func withDayBefore(rows []dayRow) []dayRow {
	all := slices.Clone(rows)
	for _, twin := range rows {
		if twin.program != "sluice" {
			continue
		}
		twin.name += "-before"
		twin.label = "before: " + twin.label
		twin.program = beforeProgram
		twin.alone += "-before"
		if twin.group != "" {
			twin.group += "-before"
		}
		all = append(all, twin)
	}
	return all
}

// dayGroups returns the rows that take turns with each other: each group with HAProxy, and with the nodes of its
// binary that have no cluster.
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
			return row.group != leader.group && row.name != dayHAProxy && row.name != leader.alone
		}))
	}
	return groups
}
