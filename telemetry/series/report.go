package series

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Report is the traffic of a window, by series. Reports of several nodes can be merged.
type Report struct {
	Covered time.Duration // the window, or less when the node is younger
	Series  map[Key]*Point
}

// Past returns the traffic in the period d before now, without its last part, whose length is skip. If kinds are
// given, it has only the series of these.
func (s *Store) Past(now time.Time, d, skip time.Duration, kinds ...Kind) *Report {
	r := &Report{Series: map[Key]*Point{}}
	s.mu.Lock()
	keys := slices.Collect(maps.Keys(s.series))
	r.Covered = max(0, s.coveredLocked(now, d)-skip)
	s.mu.Unlock()
	p := new(Point)
	for _, k := range keys {
		if len(kinds) > 0 && !slices.Contains(kinds, k.Kind) {
			continue
		}
		s.window(p, k, now, d, skip)
		if p.Requests() > 0 {
			r.Series[k] = p
			p = new(Point)
		}
	}
	return r
}

// Merge adds another node's report about the same window. Covered becomes that of the node that has run
// longest.
func (r *Report) Merge(o *Report) {
	r.Covered = max(r.Covered, o.Covered)
	if r.Series == nil {
		r.Series = map[Key]*Point{}
	}
	for k, p := range o.Series {
		if have := r.Series[k]; have != nil {
			have.Merge(p)
		} else {
			r.Series[k] = p
		}
	}
}

// row is one series of a report in the format between nodes.
type row struct {
	Kind  string `json:"k"`
	Name  string `json:"n,omitempty"`
	Point []byte `json:"p"`
}

type wireReport struct {
	Covered time.Duration `json:"covered"`
	Rows    []row         `json:"rows"`
}

// MarshalJSON writes the points in their short form.
func (r *Report) MarshalJSON() ([]byte, error) {
	w := wireReport{Covered: r.Covered, Rows: make([]row, 0, len(r.Series))}
	for k, p := range r.Series {
		w.Rows = append(w.Rows, row{string(rune(k.Kind)), k.Name, p.Append(nil)})
	}
	return json.Marshal(w)
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (r *Report) UnmarshalJSON(text []byte) error {
	var w wireReport
	if err := json.Unmarshal(text, &w); err != nil {
		return err
	}
	*r = Report{Covered: w.Covered, Series: make(map[Key]*Point, len(w.Rows))}
	for _, row := range w.Rows {
		if len(row.Kind) != 1 {
			return fmt.Errorf("series: %q is not a kind of series", row.Kind)
		}
		p := new(Point)
		if err := p.Add(row.Point); err != nil {
			return err
		}
		r.Series[Key{Kind(row.Kind[0]), row.Name}] = p
	}
	return nil
}

// MergeHistories adds the steps of several nodes that have the same start, and returns them oldest first.
func MergeHistories(histories ...[]Step) (starts []int64, points []*Point, err error) {
	at := map[int64]*Point{}
	for _, steps := range histories {
		for _, s := range steps {
			if at[s.Start] == nil {
				at[s.Start] = new(Point)
			}
			if err := at[s.Start].Add(s.Point); err != nil {
				return nil, nil, err
			}
		}
	}
	starts = slices.Sorted(maps.Keys(at))
	for _, s := range starts {
		points = append(points, at[s])
	}
	return starts, points, nil
}
