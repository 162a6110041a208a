// Package hits records who has hit a limit, and how often. A hit is a request that a shadow limit would have rejected,
// or that a limit for each user has rejected. Each node has a [Record] in memory, and [Sum] adds up their reports.
package hits

import (
	"cmp"
	"slices"
	"time"
)

// The modes of a limit.
const (
	Shadow  = "shadow"
	Enforce = "enforce"
)

// Source is a limit, and the caller that it counts. A limit with another size or mode is another source, so that a new
// trial begins at zero.
type Source struct {
	Limit string `json:"limit"`
	Size  string `json:"size"` // in words, such as "300 requests per hour"
	Mode  string `json:"mode"`

	Tier    string `json:"tier,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Subject string `json:"subject,omitempty"`
	Key     string `json:"key,omitempty"` // the id of an API key
	Address string `json:"address,omitempty"`
}

func (s *Source) texts() []string {
	return []string{s.Tenant, s.Limit, s.Subject, s.Key, s.Address, s.Size, s.Mode, s.Tier}
}

// Row has the hits of one source.
type Row struct {
	Source
	Requests int64     `json:"requests"`
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
}

func (r *Row) add(other *Row) {
	if r.Requests == 0 || other.First.Before(r.First) {
		r.First = other.First
	}
	if other.Last.After(r.Last) {
		r.Last = other.Last
	}
	r.Requests += other.Requests
}

// Query selects rows. An empty field matches all.
type Query struct{ Tenant, Limit, Mode string }

func matches(wanted, value string) bool { return wanted == "" || wanted == value }

// MaxReportRows is the greatest number of rows in a report, which must fit a message between nodes.
const MaxReportRows = 1000

// Report has the rows with the most requests, in that order.
type Report struct {
	Items []Row     `json:"items"`
	More  bool      `json:"more"`  // rows were left out, or may have been evicted for lack of room
	Since time.Time `json:"since"` // earlier hits may be missing
	// Unchecked is the number of charges of any shadow limit that were dropped.
	Unchecked int64    `json:"unchecked"`
	Missing   []string `json:"missing,omitempty"` // nodes that have left, or have not responded
}

// KeepTop sorts the rows, and keeps the first n.
func (r *Report) KeepTop(n int) {
	slices.SortFunc(r.Items, func(a, b Row) int {
		if a.Requests != b.Requests {
			return cmp.Compare(b.Requests, a.Requests)
		}
		return slices.Compare(a.texts(), b.texts())
	})
	if len(r.Items) > n {
		r.Items, r.More = r.Items[:n], true
	}
}

// Sum adds up the reports of several nodes.
func Sum(byNode map[string]*Report) *Report {
	sum, positions := &Report{Items: []Row{}}, map[Source]int{}
	for _, r := range byNode {
		sum.More = sum.More || r.More
		sum.Unchecked += r.Unchecked
		if r.Since.After(sum.Since) {
			sum.Since = r.Since
		}
		for _, row := range r.Items {
			if at, found := positions[row.Source]; found {
				sum.Items[at].add(&row)
			} else {
				positions[row.Source] = len(sum.Items)
				sum.Items = append(sum.Items, row)
			}
		}
	}
	sum.KeepTop(MaxReportRows)
	return sum
}
