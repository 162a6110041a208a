package report

import (
	"strings"
	"testing"
)

// The host is twice as slow in round 1, and ten times in round 2, in which the cluster does not take part.
func exampleDay() Day {
	sample := func(round int, cpuPerRequest, p99 float64) DaySample {
		return DaySample{Round: round, Responses: 2000, CPU: 2000 * cpuPerRequest, P50: 300, P99: p99, Ordinary: 3000}
	}
	cluster := DayRow{
		Name: "cluster", Label: "**cluster**", Base: "haproxy", Alone: "alone", Cluster: true, Redis: true,
		Logged: 6000, Waited: 90, Samples: []DaySample{sample(0, 120, 1500), sample(1, 300, 5000)},
	}
	cluster.Samples[0].Messages = 100
	cluster.Samples[0].Rejected = 2
	cluster.Samples[1].RedisRoundTrips = 60
	broken := DayRow{Name: "alone", Label: "alone", Logged: 1, Samples: []DaySample{{Responses: 1, Failed: 3}}}
	haproxy := DayRow{
		Name: "haproxy", Label: "HAProxy", Base: "haproxy", Logged: 9000,
		Samples: []DaySample{sample(0, 100, 1000), sample(1, 200, 2000), sample(2, 1000, 9000)},
	}
	direct := DayRow{Name: "direct", Label: "no proxy", Direct: true, Samples: []DaySample{
		{Round: 0, Responses: 1, P50: 80}, {Round: 1, Responses: 1, P50: 100}, {Round: 2, Responses: 1, P50: 120},
	}}
	return Day{
		Title: "A day", BaseLabel: "the peer", Versions: map[string]string{"module": "1.2"},
		Rows: []DayRow{direct, haproxy, broken, cluster},
	}
}

func TestDayFiguresAndGoals(t *testing.T) {
	var text strings.Builder
	report := Report{Machine: Machine{Versions: map[string]string{"haproxy": "3.0"}}}
	err := report.DayMarkdown(&text, exampleDay(), []DayGoal{
		{What: "CPU", Name: "cluster", Base: "haproxy", Figure: CPURatio, AtMost: 1.5},
		{What: "p99", Name: "cluster", Base: "haproxy", Figure: P99Ratio, AtMost: 1.9},
		{What: "waited", Name: "cluster", Figure: WaitedPercent, AtMost: 1},
		{What: "rejected", Name: "cluster", Figure: Rejected},
		{What: "messages", Name: "cluster", Figure: MessagesPerThousand, AtMost: 50},
		{What: "to an invalid row", Name: "cluster", Base: "alone", Figure: CPURatio, AtMost: 1},
		{What: "of an absent row", Name: "far", Figure: Rejected},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		", haproxy 3.0, module 1.2. ", "\n**A day**\n", "| CPU µs per request | × the peer |",
		"| HAProxy | 433 | 1 | 300 | 200 (180–220) | 2000 (1000–9000) | 1 | – | 0 of 9000 | – |\n",
		"| alone | invalid: 3 requests failed |",
		"| **cluster** | 210 | 1.40 (1.20–1.50) | 300 | 210 (200–220) | 3250 (1500–5000) | 2.00 (1.50–2.50) " +
			"| 1.50 % | 2 of 6000 | 40 (15 to Redis) |\n",
		"| cluster | CPU | 1.40 | 1.5 | reached |\n",
		"| cluster | p99 | 2.00 | 1.9 | **missed** |\n",
		"| cluster | waited | 1.50 | 1 | **missed** |\n",
		"| cluster | rejected | 2.00 | 0 | **missed** |\n",
		"| cluster | messages | 40.00 | 50 | reached |\n",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no line %q in\n%s", want, &text)
		}
	}
	if strings.Count(text.String(), "\n| cluster |") != 5 {
		t.Errorf("want only the goals whose rows have figures:\n%s", &text)
	}
}
