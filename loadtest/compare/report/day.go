package report

import (
	"fmt"
	"slices"
	"time"
)

// Day is a table of the ordinary day.
type Day struct {
	Title     string            `json:"title"`
	BaseLabel string            `json:"base_label"`         // names the denominator in the columns with ratios
	Versions  map[string]string `json:"versions,omitempty"` // of parts that only this table has, by name

	Slice   time.Duration `json:"slice_ns"`
	Rows    []DayRow      `json:"rows"`
	Missing []string      `json:"missing"` // rows left out, with the reason
}

// DayRow is three nodes of one program on the ordinary day. "Ordinary" requests are those of the tenants below their
// quotas.
type DayRow struct {
	Name    string      `json:"name"`
	Label   string      `json:"label"`
	Base    string      `json:"base"`            // the row in the denominator of its ratios
	Alone   string      `json:"alone,omitempty"` // the row of the same binary without a cluster
	Direct  bool        `json:"direct"`          // there is no proxy
	Cluster bool        `json:"cluster"`
	Redis   bool        `json:"redis"`
	Logged  int64       `json:"logged"` // ordinary requests in the access logs
	Waited  int64       `json:"waited"` // those of them that waited for the network
	Samples []DaySample `json:"samples"`
	Notes   []string    `json:"notes,omitempty"`
}

// DaySample is one turn of one row. Times are in microseconds.
type DaySample struct {
	Round int `json:"round"` // rows that took turns have the same

	// Of the slice.
	Responses       int64   `json:"responses"`
	CPU             float64 `json:"cpu_us"` // of the nodes and Redis, for all responses together
	P50             float64 `json:"p50_us"`
	P99             float64 `json:"p99_us"`
	Messages        int64   `json:"messages"` // between nodes
	RedisRoundTrips int64   `json:"redis_round_trips"`
	RedisScripts    int64   `json:"redis_scripts"`
	RedisCommands   int64   `json:"redis_commands"` // with those that scripts call

	// Of the lead-in and the slice.
	Ordinary int64 `json:"ordinary"`
	Rejected int64 `json:"rejected"` // ordinary requests with 429
	Failed   int64 `json:"failed"`   // any requests with neither 200 nor 429
}

// find returns the valid row of that name.
func (d Day) find(name string) (DayRow, bool) {
	i := slices.IndexFunc(d.Rows, func(r DayRow) bool { return r.Name == name })
	if i < 0 || d.Rows[i].invalid() != "" {
		return DayRow{}, false
	}
	return d.Rows[i], true
}

// invalid returns why there are no figures to show, or "".
func (r DayRow) invalid() string {
	if len(r.Samples) == 0 {
		return "not measured"
	}
	if failed := r.Total().Failed; failed > 0 {
		return fmt.Sprintf("invalid: %d requests failed", failed)
	}
	if slices.ContainsFunc(r.Samples, func(s DaySample) bool { return s.Responses == 0 }) {
		return "invalid: a slice without a single response"
	}
	if r.Logged == 0 && !r.Direct {
		return "invalid: no access log"
	}
	return ""
}

// Total adds up the counts and the CPU time of all samples.
func (r DayRow) Total() DaySample {
	var t DaySample
	for _, s := range r.Samples {
		t.Responses += s.Responses
		t.CPU += s.CPU
		t.Messages += s.Messages
		t.RedisRoundTrips += s.RedisRoundTrips
		t.Ordinary += s.Ordinary
		t.Rejected += s.Rejected
		t.Failed += s.Failed
	}
	return t
}

func (s DaySample) cpuPerRequest() float64 { return s.CPU / float64(s.Responses) }

func (s DaySample) perThousand(count int64) float64 {
	return 1000 * float64(count) / float64(s.Responses)
}

// inRoundsOf returns the row with only those samples in whose rounds other took part.
func (r DayRow) inRoundsOf(other DayRow) DayRow {
	r.Samples = slices.DeleteFunc(slices.Clone(r.Samples), func(s DaySample) bool {
		return !slices.ContainsFunc(other.Samples, func(o DaySample) bool { return o.Round == s.Round })
	})
	return r
}

func (r DayRow) of(value func(DaySample) float64) []float64 {
	values := make([]float64, len(r.Samples))
	for i, s := range r.Samples {
		values[i] = value(s)
	}
	return values
}

// ratios returns the spread of a value's ratio within the rounds. Both rows have the same rounds.
func ratios(row, base DayRow, value func(DaySample) float64) Spread {
	values := row.of(value)
	for i, s := range base.Samples {
		values[i] /= value(s)
	}
	return SpreadOf(values)
}

func p50(s DaySample) float64 { return s.P50 }
func p99(s DaySample) float64 { return s.P99 }

// DayFigure computes a figure of a row. For a ratio, row and base have the same rounds; other figures ignore base.
type DayFigure func(row, base DayRow) float64

// CPURatio is the ratio of the CPU time per request over all rounds. A median would leave out work that is done only
// every few seconds.
func CPURatio(row, base DayRow) float64 {
	return row.Total().cpuPerRequest() / base.Total().cpuPerRequest()
}

// P50Ratio is the median of the ratios within the rounds.
func P50Ratio(row, base DayRow) float64 { return ratios(row, base, p50).Median }

// P99Ratio is the median of the ratios within the rounds.
func P99Ratio(row, base DayRow) float64 { return ratios(row, base, p99).Median }

// WaitedPercent is the share of the ordinary requests that waited for the network.
func WaitedPercent(row, _ DayRow) float64 { return 100 * float64(row.Waited) / float64(row.Logged) }

// Rejected is the number of ordinary requests with 429.
func Rejected(row, _ DayRow) float64 { return float64(row.Total().Rejected) }

// MessagesPerThousand is the messages between nodes plus the round trips to Redis, for 1,000 requests.
func MessagesPerThousand(row, _ DayRow) float64 {
	total := row.Total()
	return total.perThousand(total.Messages + total.RedisRoundTrips)
}

// DayGoal is a figure of the day that sluice must not exceed.
type DayGoal struct {
	What   string
	Name   string // the row
	Base   string // the row of a ratio's denominator; empty: no ratio
	Figure DayFigure
	AtMost float64
}

// pair returns two valid rows with their common rounds, or false if there are none.
func (d Day) pair(name, baseName string) (row, base DayRow, ok bool) {
	row, _ = d.find(name)
	base, _ = d.find(baseName)
	row = row.inRoundsOf(base)
	base = base.inRoundsOf(row)
	return row, base, len(row.Samples) > 0
}
