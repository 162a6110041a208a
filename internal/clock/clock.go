package clock

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Tolerance is by how much two clocks may differ and still agree. Nodes refuse each other's replicated entries from
// twice as much.
const Tolerance = 30 * time.Second

// Reading is the time that another clock shows now.
type Reading struct {
	Name string // of the clock's owner, such as "the database"
	Time time.Time
}

// Clock is safe for concurrent use. The zero Clock knows no other clocks.
type Clock struct {
	others  func() []Reading
	started time.Time
}

// New returns a clock that compares itself with those that others returns. others must not block.
func New(others func() []Reading) Clock { return Clock{others: others, started: time.Now()} }

// Time is the present, as far as the clocks tell it.
type Time struct {
	// Now is the most likely time: that of this node, or that of the clocks which outvote it.
	Now time.Time
	// Half of the clocks or more show at least Earliest, and as many at most Latest. A step that cannot be undone waits
	// for Earliest.
	Earliest, Latest time.Time

	Confirmed bool // another clock agrees with Now
	Outvoted  bool // Now is not this node's time
}

// At returns the time at the moment at which this node's clock shows own.
func (c Clock) At(own time.Time) Time {
	steady := c.started.Round(0).Add(own.Sub(c.started)) // as if nobody had set the clock since the start
	return judge(own.Round(0), steady, c.readings())
}

// Now returns the most likely time.
func (c Clock) Now() time.Time { return c.At(time.Now()).Now }

func (c Clock) readings() []Reading {
	if c.others == nil {
		return nil
	}
	return c.others()
}

func agree(a, b time.Time) bool { return a.Sub(b).Abs() <= Tolerance }

// judge lets the clocks vote. In a tie this node's clock wins, unless it was set away from the others.
func judge(own, steady time.Time, others []Reading) Time {
	all := []time.Time{own}
	for _, r := range others {
		all = append(all, r.Time)
	}
	slices.SortFunc(all, time.Time.Compare)
	votes := func(t time.Time) (n int) {
		for _, other := range all {
			if agree(t, other) {
				n++
			}
		}
		return n
	}
	t := Time{Now: own, Earliest: all[(len(all)-1)/2], Latest: all[len(all)/2]}
	for _, median := range []time.Time{t.Earliest, t.Latest} {
		setAway := median.Sub(steady).Abs()+Tolerance < median.Sub(own).Abs()
		wins := votes(median) > votes(own) || (votes(median) == votes(own) && setAway)
		if wins && !agree(median, own) {
			t.Now, t.Outvoted = median, true
		}
	}
	t.Confirmed = t.Outvoted || votes(own) > 1
	return t
}

// Trouble returns which clocks differ from this node's, or nil.
func (c Clock) Trouble() error {
	own := time.Now()
	var differences []string
	for _, r := range c.readings() {
		if agree(r.Time, own) {
			continue
		}
		direction := "ahead"
		if r.Time.Before(own) {
			direction = "behind"
		}
		by := r.Time.Sub(own).Abs().Round(Tolerance) // the text stays the same from one check to the next
		differences = append(differences, fmt.Sprintf("that of %s is about %s %s", r.Name, by, direction))
	}
	if len(differences) == 0 {
		return nil
	}
	slices.Sort(differences)
	const mostNamed = 3
	named := strings.Join(differences[:min(len(differences), mostNamed)], ", ")
	return fmt.Errorf("other clocks differ from this node's: %s; synchronise them by NTP", named)
}

// Earliest and Latest are min and max for times. Of equal times, they return the first.
func Earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }
func Latest(times ...time.Time) time.Time   { return slices.MaxFunc(times, time.Time.Compare) }
