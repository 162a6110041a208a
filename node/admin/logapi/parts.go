package logapi

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// UsageParts breaks down a tenant's requests in the current quota window, as counted from the access logs.
type UsageParts struct {
	Since   time.Time   `json:"since"`
	By      []string    `json:"by"`
	Parts   []UsagePart `json:"parts"` // the largest first
	Missing []string    `json:"missing"`

	MoreParts int `json:"more_parts,omitempty"` // the number of smaller parts that are left out
}

// UsagePart has the requests with the same values of the requested properties.
type UsagePart struct {
	Of       []string `json:"of"`       // the values, in the order of By; "" if a request has none
	Requests int64    `json:"requests"` // all, including those that used nothing
	Used     int64    `json:"used"`     // of the quota
	Refused  int64    `json:"refused"`  // with 429
}

// PartNames are the properties by which requests can be grouped.
var PartNames = []string{"key", "route", "subject", "address", "agent", "node"}

// maxParts is how many parts are returned.
const maxParts = 200

// CountParts counts the tenant's lines in the access logs of all nodes.
func CountParts(ctx context.Context, nodes []Node, tenant string, by []string, since time.Time) (*UsageParts, error) {
	u := &UsageParts{Since: since.UTC().Truncate(time.Second), By: by, Parts: []UsagePart{}, Missing: []string{}}
	q := Query{Log: "access", By: by,
		Conditions: url.Values{"tenant": {tenant}, "since": {u.Since.Format(time.RFC3339)}}}
	all := tally{}
	for i, a := range askNodes(nodes, func(n Node) counted { return countLines(ctx, n, q) }) {
		if a.responded {
			all.add(a.parts.largest(len(a.parts)))
		} else {
			u.Missing = append(u.Missing, nodes[i].Name)
		}
	}
	slices.Sort(u.Missing)
	u.Parts = all.largest(maxParts)
	u.MoreParts = len(all) - len(u.Parts)
	return u, ctx.Err()
}

// tally counts requests with equal properties.
type tally map[string]*UsagePart

func (t tally) part(of []string) *UsagePart {
	key := strings.Join(of, "\x00")
	p := t[key]
	if p == nil {
		p = &UsagePart{Of: of}
		t[key] = p
	}
	return p
}

func (t tally) add(parts []UsagePart) {
	for _, more := range parts {
		p := t.part(more.Of)
		p.Requests += more.Requests
		p.Used += more.Used
		p.Refused += more.Refused
	}
}

func (t tally) largest(most int) []UsagePart {
	list := make([]UsagePart, 0, len(t))
	for _, p := range t {
		list = append(list, *p)
	}
	slices.SortFunc(list, func(a, b UsagePart) int {
		return cmp.Or(cmp.Compare(b.Used, a.Used), cmp.Compare(b.Requests, a.Requests), slices.Compare(a.Of, b.Of))
	})
	return list[:min(len(list), most)]
}

// count adds a line of the access log.
func (t tally) count(text []byte, by []string) {
	line := readFields(text)
	of := make([]string, len(by))
	for i, name := range by {
		of[i] = unquoted(line.value(name))
	}
	p := t.part(of)
	p.Requests++
	switch string(line.result) {
	case "admit", "shadow":
		cost, _ := strconv.ParseInt(string(line.cost), 10, 64)
		p.Used += max(cost, 1) // earlier versions did not log the cost
	case "refuse":
		p.Refused++
	}
}
