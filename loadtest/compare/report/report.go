// Package report turns the measurements of the comparison into figures and Markdown.
//
// A row has one [Sample] per round. Rounds are interleaved: every proxy has a slice of each round, so that a
// temporarily slow machine affects all of them. So there are two kinds of figures:
//
//   - a measured value is the median of the rounds, with the lowest and highest
//   - a ratio of two proxies is the median of their ratios within each round, never the ratio of two medians
//
// CPU time on the ordinary day is the exception: see [CPURatio].
//
// A row with a failed request, or with a slice without a response, is invalid. It shows the reason in place of
// figures.
package report

import (
	"fmt"
	"slices"
	"time"
)

// Report is one run of the comparison, in the format of --json.
type Report struct {
	Command  string    `json:"command"`
	Started  time.Time `json:"started"`
	Machine  Machine   `json:"machine"`
	Day      *Day      `json:"day,omitempty"`
	Whole    *Day      `json:"whole,omitempty"` // beside a proxy that does the whole job
	Settings Settings  `json:"settings"`
	Small    []Row     `json:"small"`   // 1 KB bodies
	Large    []Row     `json:"large"`   // 100 KB bodies
	TLS      []Row     `json:"tls"`     // 1 KB bodies, over TLS
	Missing  []string  `json:"missing"` // proxies left out, with the reason
}

// Settings are the settings of the run.
type Settings struct {
	Rounds      int           `json:"rounds"`
	Slice       time.Duration `json:"slice_ns"` // saturated, 1 KB
	Connections int           `json:"connections"`
	Rate        float64       `json:"rate"` // requests per second of the latency slices
	TokenBytes  int           `json:"token_bytes"`
	ProxyCPUs   []int         `json:"proxy_cpus"` // empty: not pinned
	LoadCPUs    []int         `json:"load_cpus"`
}

// Row is one proxy under one kind of load.
type Row struct {
	Name    string   `json:"name"`           // the name for --only
	Label   string   `json:"label"`          // the name in the table
	Proxy   bool     `json:"proxy"`          // false for the upstream without a proxy
	Peer    string   `json:"peer,omitempty"` // the row with which a row over TLS compares
	Samples []Sample `json:"samples"`
	Notes   []string `json:"notes,omitempty"`
}

// Sample is one round of one row. Times are in microseconds.
type Sample struct {
	Round     int     `json:"round"`
	CPU       float64 `json:"cpu_us"`           // per request, user and system, of the whole process tree
	Kernel    float64 `json:"kernel_us"`        // the system time in it
	PerSecond float64 `json:"per_second"`       // saturated
	Busy      float64 `json:"busy"`             // share of the slice that the tree was on a CPU; may exceed 1 unpinned
	Foreign   float64 `json:"foreign"`          // share of the slice that something else was on the proxy's CPU
	RSS       int64   `json:"rss_bytes"`        // after the saturated slice
	Own       int64   `json:"own_bytes"`        // the part of RSS that is not pages of files
	RateCPU   float64 `json:"rate_cpu_us"`      // per request at the constant rate
	P50       float64 `json:"p50_us"`           // at the constant rate
	P99       float64 `json:"p99_us"`           // at the constant rate
	Requests  int64   `json:"requests"`         // answered, both slices
	Errors    int64   `json:"errors,omitempty"` // not answered with 2xx, both slices
}

// Errors returns how many requests of all rounds failed.
func (r Row) Errors() (n int64) {
	for _, s := range r.Samples {
		n += s.Errors
	}
	return n
}

// Valid reports whether there are figures to show.
func (r Row) Valid() bool { return r.invalid() == "" }

// invalid returns why there are no figures to show, or "".
func (r Row) invalid() string {
	if len(r.Samples) == 0 {
		return "not measured"
	}
	if n := r.Errors(); n > 0 {
		return fmt.Sprintf("invalid: %d requests failed", n)
	}
	if slices.ContainsFunc(r.Samples, func(s Sample) bool { return s.PerSecond == 0 }) {
		return "invalid: a slice without a single answer"
	}
	return ""
}

// Of collects one value of every round.
func (r Row) Of(value func(Sample) float64) []float64 {
	values := make([]float64, len(r.Samples))
	for i, s := range r.Samples {
		values[i] = value(s)
	}
	return values
}

// CPU selects CPU time per request.
func CPU(s Sample) float64 { return s.CPU }

// OwnMiB selects the memory of the process itself, without the pages of files.
func OwnMiB(s Sample) float64 { return float64(s.Own) / (1 << 20) }

// P99 selects the 99th percentile of latency.
func P99(s Sample) float64 { return s.P99 }

// Find returns the valid row of that name.
func Find(rows []Row, name string) (Row, bool) {
	i := slices.IndexFunc(rows, func(r Row) bool { return r.Name == name })
	if i < 0 || !rows[i].Valid() {
		return Row{}, false
	}
	return rows[i], true
}

// Spread is a median with the range around it.
type Spread struct{ Median, Min, Max float64 }

// SpreadOf returns the spread of the values; zero for no values.
func SpreadOf(values []float64) Spread {
	if len(values) == 0 {
		return Spread{}
	}
	s := slices.Clone(values)
	slices.Sort(s)
	mid := len(s) / 2
	median := s[mid]
	if len(s)%2 == 0 {
		median = (s[mid-1] + s[mid]) / 2
	}
	return Spread{Median: median, Min: s[0], Max: s[len(s)-1]}
}

// Ratio returns the spread of the ratio of a's figure to b's over their common rounds, or false if there are
// none.
func Ratio(a, b Row, figure func(Sample) float64) (Spread, bool) {
	base := make(map[int]float64, len(b.Samples))
	for _, s := range b.Samples {
		base[s.Round] = figure(s)
	}
	var ratios []float64
	for _, s := range a.Samples {
		if base[s.Round] > 0 {
			ratios = append(ratios, figure(s)/base[s.Round])
		}
	}
	return SpreadOf(ratios), len(ratios) > 0
}
