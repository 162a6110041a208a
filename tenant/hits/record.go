package hits

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"sluice/internal/must"
)

// Bounds of a record.
const (
	retention       = 7 * 24 * time.Hour // of a row, after its last hit
	numShards       = 64
	maxShardRows    = 512
	maxGroupRows    = 100
	maxSubjectBytes = 128
)

// Record has the hits at one node. It is safe for concurrent use.
type Record struct {
	sinceSec  atomic.Int64
	unchecked atomic.Int64
	shards    [numShards]shard
}

// shard has the rows of some tenants.
type shard struct {
	mu     sync.Mutex       // guards the fields below, and the rows
	groups map[group][]*Row // never empty; the row with the latest hit is last
	rows   int
}

// group stands for the rows of one tenant under one limit. So a tenant that makes up subjects evicts its own rows.
type group struct{ tenant, limit string }

// NewRecord returns an empty record.
func NewRecord() *Record {
	r := new(Record)
	r.sinceSec.Store(time.Now().Unix())
	for i := range r.shards {
		r.shards[i].groups = map[group][]*Row{}
	}
	return r
}

// Add counts a hit. The record keeps the strings of s, so they must not be a part of a request's buffers.
func (r *Record) Add(s Source, at time.Time) {
	if len(s.Subject) > maxSubjectBytes {
		s.Subject = strings.ToValidUTF8(s.Subject[:maxSubjectBytes], "") + "…"
	}
	at = at.UTC().Truncate(time.Second)
	r.add(&Row{Source: s, Requests: 1, First: at, Last: at})
}

// AddUnchecked counts a charge of a shadow limit that was dropped.
func (r *Record) AddUnchecked() { r.unchecked.Add(1) }

func (r *Record) add(hits *Row) {
	s := &r.shards[xxhash.Sum64String(hits.Tenant)%numShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	g := group{hits.Tenant, hits.Limit}
	s.expire(g, hits.Last)
	rows := s.groups[g]
	for i, row := range slices.Backward(rows) {
		if row.Source == hits.Source {
			row.add(hits)
			s.groups[g] = append(slices.Delete(rows, i, i+1), row)
			return
		}
	}
	if len(rows) == maxGroupRows {
		s.removeOldest(g)
	} else if s.rows == maxShardRows {
		s.removeOldest(s.largestGroup())
	}
	s.groups[g] = append(s.groups[g], new(*hits))
	s.rows++
}

// largestGroup returns the group with the most rows, and of several the one with the oldest row.
func (s *shard) largestGroup() (largest group) {
	var most []*Row
	for g, rows := range s.groups {
		if len(rows) > len(most) || (len(rows) == len(most) && rows[0].Last.Before(most[0].Last)) {
			largest, most = g, rows
		}
	}
	return largest
}

// expire removes the rows of a group whose retention has ended.
func (s *shard) expire(g group, now time.Time) {
	for s.groups[g] != nil && now.Sub(s.groups[g][0].Last) > retention {
		s.removeOldest(g)
	}
}

func (s *shard) removeOldest(g group) {
	s.rows--
	s.groups[g] = slices.Delete(s.groups[g], 0, 1)
	if len(s.groups[g]) == 0 {
		delete(s.groups, g)
	}
}

// Report returns the rows that a query selects.
func (r *Record) Report(q Query) *Report {
	out := r.collect(q)
	out.KeepTop(MaxReportRows)
	return out
}

func (r *Record) collect(q Query) *Report {
	out := &Report{Since: time.Unix(r.sinceSec.Load(), 0).UTC(), Unchecked: r.unchecked.Load()}
	for i := range r.shards {
		r.shards[i].addTo(out, q)
	}
	return out
}

func (s *shard) addTo(out *Report, q Query) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := range s.groups {
		if !matches(q.Tenant, g.tenant) || !matches(q.Limit, g.limit) {
			continue
		}
		s.expire(g, now)
		full := len(s.groups[g]) == maxGroupRows || s.rows == maxShardRows
		for _, row := range s.groups[g] {
			if matches(q.Mode, row.Mode) {
				out.Items = append(out.Items, *row)
				out.More = out.More || full
			}
		}
	}
}

// Export returns the record for the successor of this process.
func (r *Record) Export() []byte { return must.JSON(r.collect(Query{})) }

// Restore adds the result of [Record.Export], before this process serves requests.
func (r *Record) Restore(text []byte) error {
	var former Report
	if err := json.Unmarshal(text, &former); err != nil {
		return fmt.Errorf("read the hits of limits: %w", err)
	}
	r.sinceSec.Store(former.Since.Unix())
	r.unchecked.Store(former.Unchecked)
	for i := range former.Items {
		r.add(&former.Items[i])
	}
	return nil
}
