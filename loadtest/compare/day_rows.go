package main

import (
	"slices"
	"strings"
	"time"

	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/report"
)

// dayRow is one row of the ordinary day: three nodes of a program.
type dayRow struct {
	name, label string
	program     string // key in programs; empty: requests go directly to the upstream
	before      bool   // a row of --before
	whole       bool   // a row of wholeJob

	// group names the rows that run at the same time and take turns. Rows without one take part in every group of
	// their protocol.
	group string
	over  load.Protocol // Plain or HTTP2

	cluster, redis, strict bool
	bare                   bool          // without the firewall
	rtt                    time.Duration // between the nodes, and from all but the first to Redis
	redisRTT               time.Duration // from all nodes to Redis, if they have no distance
}

// tableOfDay is a table whose rows get the same day.
type tableOfDay struct {
	name      string // in --only, and of its marks in a document
	title     string
	baseLabel string // the denominator of its ratios
	part      int    // see day.New
}

var (
	ordinaryDay = tableOfDay{name: "day", title: "An ordinary day", baseLabel: "HAProxy", part: 1}

	// The whole day would overload nginx with ModSecurity on two cores.
	wholeJob = tableOfDay{name: "whole", title: "The whole job, for a third of the tenants", baseLabel: "nginx", part: 3}
)

// The rows with which the others compare.
const (
	dayDirect  = "day-direct"
	dayHAProxy = "day-haproxy"
	dayAlone   = "day-alone"

	dayHAProxyH2 = "day-haproxy-h2"

	wholeNginx = "whole-nginx"
)

const (
	zone      = time.Millisecond
	region    = 80 * time.Millisecond
	continent = 300 * time.Millisecond
)

// dayRows in the order of the tables.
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

	inCluster(dayRow{name: "day-redis-1", label: "**sluice, cluster with Redis 1 ms away**", group: "redis",
		redis: true, redisRTT: zone}),
	{name: "day-traefik", label: "Traefik with Redis, no token check", program: traefikProgram, group: "redis",
		redis: true},
	{name: "day-traefik-1", label: "Traefik with Redis 1 ms away, no token check", program: traefikProgram,
		group: "redis", redis: true, redisRTT: zone},
	{name: "day-lua", label: "nginx with Lua and Redis, no token check", program: luaProgram, group: "redis",
		redis: true},
	{name: "day-lua-1", label: "nginx with Lua and Redis 1 ms away, no token check", program: luaProgram,
		group: "redis", redis: true, redisRTT: zone},

	{name: dayHAProxyH2, label: "HAProxy, TLS and HTTP/2", program: "haproxy", over: load.HTTP2},
	{name: "day-control-h2", label: "HAProxy again (control), TLS and HTTP/2", program: "haproxy", over: load.HTTP2},
	inCluster(dayRow{name: "day-cluster-h2", label: "**sluice, cluster, TLS and HTTP/2**", group: "h2",
		over: load.HTTP2}),

	{name: "whole-direct", label: "no proxy", whole: true, group: "whole"},
	{name: wholeNginx, label: "nginx with Lua, Redis and ModSecurity", program: wholeProgram, whole: true,
		group: "whole", redis: true},
	inCluster(dayRow{name: "whole-cluster", label: "**sluice, cluster**", whole: true, group: "whole"}),
}

func inCluster(row dayRow) dayRow {
	row.program = "sluice"
	row.cluster = true
	return row
}

// sameLatency is the ratio up to which two latencies count as the same. It allows for the noise between two slices.
const sameLatency = 1.25

// dayGoals returns the goals of every row of the ordinary day with a cluster.
func dayGoals() []report.DayGoal {
	var goals []report.DayGoal
	for _, row := range dayRows {
		if !row.cluster || row.whole {
			continue
		}
		add := func(what string, figure report.DayFigure, base string, atMost float64) {
			goals = append(goals, report.DayGoal{What: what, Name: row.name, Base: base, Figure: figure, AtMost: atMost})
		}
		add("% of the requests below quota that waited", report.WaitedPercent, "", 1)
		add("requests below quota that were rejected", report.Rejected, "", 0)
		add("messages and Redis round trips per 1,000 requests", report.MessagesPerThousand, "", 50)
		if row.rtt == 0 {
			if row.over == load.Plain {
				add("CPU time / no cluster", report.CPURatio, dayAlone, 1.1)
			}
			add("CPU time / HAProxy", report.CPURatio, row.base(), row.cpuGoal())
			add("p99 / HAProxy", report.P99Ratio, row.base(), 1.2)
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
		return 0.95
	case r.over == load.HTTP2:
		return 1.2
	}
	return 1.1
}

func (r dayRow) table() tableOfDay {
	if r.whole {
		return wholeJob
	}
	return ordinaryDay
}

// base returns the name of the row in the denominator of this one's ratios.
func (r dayRow) base() string {
	if r.whole {
		return wholeNginx
	}
	if r.over == load.HTTP2 {
		return dayHAProxyH2
	}
	return dayHAProxy
}

func (r dayRow) isSluice() bool { return r.program == "sluice" || r.program == beforeProgram }

// sibling returns the name of a row of the same binary.
func (r dayRow) sibling(name string) string {
	if r.before {
		return name + "-before"
	}
	return name
}

// withDayBefore adds a copy of each sluice row that runs the other binary in the same rounds, and the ratios of the
// two, which should be at most 1.
func withDayBefore(rows []dayRow) (all []dayRow, ratios []report.DayGoal) {
	for _, row := range rows {
		all = append(all, row)
		if row.program != "sluice" {
			continue
		}
		twin := row
		twin.before = true
		twin.name = twin.sibling(row.name)
		twin.label = "before: " + strings.ReplaceAll(row.label, "**", "")
		twin.program = beforeProgram
		all = append(all, twin)
		ratios = append(ratios, report.DayGoal{
			What: "CPU time / before", Name: row.name, Base: twin.name, Figure: report.CPURatio, AtMost: 1,
		})
	}
	return all, ratios
}

// dayGroups returns the rows that take turns with each other: each group, with the rows of its protocol that have no
// group. If a protocol has only such rows, they are a group.
func dayGroups(rows []dayRow) [][]dayRow {
	var groups [][]dayRow
	for i, leader := range rows {
		hasOtherLeader := slices.ContainsFunc(rows[:i], leader.belongsTo)
		joinsGroups := leader.group == "" && slices.ContainsFunc(rows, func(row dayRow) bool {
			return row.group != "" && row.over == leader.over
		})
		if hasOtherLeader || joinsGroups {
			continue
		}
		groups = append(groups, slices.DeleteFunc(slices.Clone(rows), func(row dayRow) bool {
			return !row.belongsTo(leader)
		}))
	}
	return groups
}

// belongsTo reports whether the row takes part in the group of other.
func (r dayRow) belongsTo(other dayRow) bool {
	return r.over == other.over && (r.group == "" || r.group == other.group)
}
