package logapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"sluice/node/admin/api"
	"sluice/telemetry/segment"
	"sluice/telemetry/trace"
	"sluice/waf/bans"
)

// Node reads the logs of a node, this one or another one. An error means that the node does not respond.
type Node struct {
	Name   string
	Search func(context.Context, Query) (*Slice, error) // searches briefly; the caller continues with the cursor
	Tail   func(context.Context, TailQuery) (*TailSlice, error)
}

// Query is a log search that one node sends to another. Conditions are the parameters of GET /api/v1/logs/{log}, where
// "after" is the cursor from the previous response. Fields may be added, but never removed or changed.
type Query struct {
	Log        string     `json:"log"`
	Conditions url.Values `json:"conditions"`
	By         []string   `json:"by,omitempty"` // count the lines by these of PartNames; none: return them

	Count *CountQuery `json:"count,omitempty"` // count them over time and by dimension; nil: return them

	// Matches, unless nil, filters the results of a search on the node that asked, by what Conditions cannot express.
	Matches func(line []byte) bool `json:"-"`
}

// newQuery returns the query for the lines of all nodes. q is the parsed form of the conditions.
func newQuery(log string, conditions url.Values, q segment.Query) Query {
	conditions = maps.Clone(conditions)
	for name, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() { // a relative time must mean the same for all parts of the response
			conditions.Set(name, at.UTC().Format(time.RFC3339Nano))
		}
	}
	return Query{Log: log, Conditions: conditions}
}

// Source is the source of a log's lines on a node.
type Source struct {
	File string // "": the log is not written to a file
	// Recent returns the lines of the requests in memory, in no order, when the log is not in a file. It may be
	// nil.
	Recent func(each func(at time.Time, line []byte))
	GeoIP  GeoIP

	Exemption bans.Exemption // for [CountQuery.ForBan]; it may be nil
}

// Slice is a node's response to one [Query]: the next part of the search results, with the newest lines first.
type Slice struct {
	Lines     []Line         `json:"lines"`
	Scanned   segment.Result `json:"scanned"` // Scanned.Next is the cursor; it is empty when the search is complete
	Parts     []UsagePart    `json:"parts,omitempty"`
	NotInFile bool           `json:"off,omitempty"`
	Gone      bool           `json:"gone,omitempty"` // the cursor's file was removed because of its age

	Counts *Counts `json:"counts,omitempty"`
	Sample bool    `json:"sample,omitempty"` // the lines are those in memory, which are not all
}

// askNodes calls ask for all nodes at once, and returns the responses in their order.
func askNodes[T any](nodes []Node, ask func(Node) T) []T {
	var asking sync.WaitGroup
	responses := make([]T, len(nodes))
	for i, n := range nodes {
		asking.Go(func() { responses[i] = ask(n) })
	}
	asking.Wait()
	return responses
}

// from returns a copy of the query that continues at a cursor. It clones Conditions, which all nodes' queries share.
func (q Query) from(after string) Query {
	q.Conditions = maps.Clone(q.Conditions)
	q.Conditions.Set("after", after)
	return q
}

// Line is a line and the cursor after it.
type Line struct {
	Text json.RawMessage `json:"text"`
	Next string          `json:"next"`
}

const (
	sliceTime  = 250 * time.Millisecond
	sliceBytes = 400 << 10 // bytes of log lines in a Slice; with their cursors they must fit into one cluster message
	sliceParts = 1000      // groups in Slice.Parts; each has at most six field values of a log line
)

// SearchSlice runs a query against a log of this node, and returns the next part of the results.
func SearchSlice(ctx context.Context, log Source, query Query) (*Slice, error) {
	s := &Slice{Lines: []Line{}}
	remembered := log.Recent != nil && api.IsTrue(query.Conditions.Get("memory"))
	if log.File == "" && !remembered {
		s.NotInFile = true
		return s, nil
	}
	q, faults := ParseQuery(query.Conditions, time.Now(), log.GeoIP)
	if len(faults) > 0 {
		return nil, errors.New("a condition of another version: " + faults[0].Parameter)
	}
	size, counts := 0, tally{}
	if len(query.By) > 0 || query.Count != nil {
		q.Limit = 1 << 40
	}
	var lines *counter
	if query.Count != nil {
		lines = newCounter(query.Count, log.GeoIP)
		if query.Count.ForBan {
			lines.exemption = log.Exemption
		}
	}
	each := func(line []byte, next segment.Cursor) bool {
		switch {
		case lines != nil:
			lines.count(line)
			return true
		case !json.Valid(line): // it is still being written
			return true
		case len(query.By) > 0:
			counts.count(line, query.By)
			return len(counts) < sliceParts
		default:
			s.Lines = append(s.Lines, Line{slices.Clone(line), next.String()})
		}
		size += len(line)
		return size < sliceBytes
	}
	var err error
	if log.File == "" {
		var recent []segment.Line
		log.Recent(func(at time.Time, line []byte) {
			recent = append(recent, segment.Line{At: at.UnixNano(), Text: line})
		})
		s.Sample = true
		s.Scanned, err = segment.SearchLines(recent, q, InLog, each)
	} else {
		s.Scanned, err = segment.SearchFor(ctx, sliceTime, log.File, q, InLog, each)
	}
	s.Parts = counts.largest(sliceParts)
	if lines != nil {
		s.Counts = lines.counts()
	}
	if errors.Is(err, segment.ErrGone) {
		s.Gone = true
		return s, nil
	}
	return s, err
}

// Page is a page of the lines of several nodes.
type Page struct {
	Items   []json.RawMessage `json:"items"`
	Next    string            `json:"next,omitempty"`
	Scanned segment.Result    `json:"scanned"`
	Nodes   []string          `json:"nodes"`   // that responded
	Missing []string          `json:"missing"` // that did not
	Sample  bool              `json:"sample"`  // some node does not write the log to a file, and searched its memory
}

// nodeLog is the log of one node while lines are merged.
type nodeLog struct {
	Node
	query     Query
	lines     []Line
	next      string // position after the lines that were taken; "": start with the newest
	exhausted bool   // the node has no lines beyond those in lines
	notInFile bool   // the node does not write this log to a file
	err       error
	sampled   bool
}

// fill queries the node until it returns a line or has no more.
func (s *nodeLog) fill(ctx context.Context, scanned *segment.Result, mu *sync.Mutex) {
	after := s.next
	for len(s.lines) == 0 && !s.exhausted && s.err == nil {
		slice, err := s.Search(ctx, s.query.from(after))
		if err != nil {
			s.err = err
			return
		}
		s.lines = slice.Lines
		after = slice.Scanned.Next
		if s.query.Matches != nil {
			s.lines = slices.DeleteFunc(s.lines, func(l Line) bool { return !s.query.Matches(l.Text) })
		}
		s.exhausted = after == ""
		s.notInFile = slice.NotInFile
		s.sampled = slice.Sample
		mu.Lock()
		scanned.Lines += slice.Scanned.Lines
		scanned.Files += slice.Scanned.Files
		scanned.Blocks += slice.Scanned.Blocks
		scanned.Skipped += slice.Scanned.Skipped
		scanned.Bytes += slice.Scanned.Bytes
		mu.Unlock()
	}
}

// missedNode is the position in a cursor of a node that did not respond. Later pages lack its lines too, and say so.
const missedNode = "missed"

var errMissed = errors.New("the node did not respond for an earlier page")

// SearchNodes searches the logs of all nodes, and merges the results, newest first. It keeps the order of the lines
// within each node's log, even where their timestamps are out of order.
func SearchNodes(ctx context.Context, nodes []Node, q Query, limit int, after string) (*Page, error) {
	var positions map[string]string // of each node
	if after != "" && !api.DecodeCursor(after, &positions) {
		return nil, api.BadParameter("after", "is not the next of a page with this scope")
	}
	page := &Page{Items: []json.RawMessage{}, Nodes: []string{}, Missing: []string{}}
	var sources []*nodeLog
	for _, n := range nodes {
		next, there := positions[n.Name]
		switch {
		case next == missedNode:
			sources = append(sources, &nodeLog{Node: n, err: errMissed})
		case after == "" || there:
			sources = append(sources, &nodeLog{Node: n, query: q, next: next})
		}
	}
	var events *banEvents
	if q.Log == "security" && !api.IsTrue(cmp.Or(q.Conditions.Get("copies"), "true")) {
		events = newBanEvents()
	}
	var mu sync.Mutex                              // guards page.Scanned
	for len(page.Items) < limit || events != nil { // the copies of the last line must not begin the next page
		var asking sync.WaitGroup
		for _, s := range sources {
			if len(s.lines) == 0 && !s.exhausted && s.err == nil {
				asking.Go(func() { s.fill(ctx, &page.Scanned, &mu) })
			}
		}
		asking.Wait()
		newest, at := (*nodeLog)(nil), int64(0)
		for _, s := range sources {
			if len(s.lines) == 0 {
				continue
			}
			if t, _ := segment.Time(s.lines[0].Text); newest == nil || t > at {
				newest, at = s, t
			}
		}
		if newest == nil {
			break
		}
		line := newest.lines[0]
		if events == nil || !events.isCopy(newest.Name, line.Text) {
			if len(page.Items) == limit {
				break
			}
			page.Items = append(page.Items, line.Text)
		}
		newest.lines, newest.next = newest.lines[1:], line.Next
	}
	left, notInFileAnywhere := map[string]string{}, true
	for _, s := range sources {
		if s.err != nil {
			page.Missing = append(page.Missing, s.Name)
			continue
		}
		page.Nodes = append(page.Nodes, s.Name)
		notInFileAnywhere, page.Sample = notInFileAnywhere && s.notInFile, page.Sample || s.sampled
		if len(s.lines) > 0 || !s.exhausted {
			left[s.Name] = s.next
		}
	}
	if notInFileAnywhere && len(page.Nodes) > 0 {
		return nil, notInFile(q.Log)
	}
	slices.Sort(page.Nodes)
	slices.Sort(page.Missing)
	if len(left) > 0 {
		for _, name := range page.Missing {
			left[name] = missedNode
		}
		page.Next = api.EncodeCursor(left)
	}
	return page, ctx.Err()
}

// Explain returns the trace of a request, which shows how the gateway arrived at its response, and the nodes that did
// not respond. x is nil if no node knows the request. Clients can repeat an id, so at, unless it is zero, selects the
// request with that time in the access log.
type Explain func(ctx context.Context, id string, at time.Time) (x *trace.Explanation, missing []string, err error)
