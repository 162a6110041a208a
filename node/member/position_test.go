package member

import (
	"testing"
	"time"

	"sluice/cluster"
)

func TestPositionCountsLiveNodes(t *testing.T) {
	now := time.Now()
	settled := cluster.Member{Self: true, Since: now.Add(-time.Minute)}
	fresh := cluster.Member{Self: true, Since: now}
	alive, suspect := cluster.Member{State: cluster.Alive}, cluster.Member{State: cluster.Suspect}
	dead, left := cluster.Member{State: cluster.Dead}, cluster.Member{State: cluster.Left}
	for name, c := range map[string]struct {
		members                 []cluster.Member
		expected, before, after int
	}{
		"alone":                   {[]cluster.Member{settled}, 0, 0, 0},
		"in the middle":           {[]cluster.Member{alive, suspect, settled, alive}, 0, 2, 1},
		"others are gone":         {[]cluster.Member{dead, settled, left, alive}, 4, 0, 1},
		"others are not found":    {[]cluster.Member{fresh}, 3, 2, 0},
		"one other is found":      {[]cluster.Member{fresh, alive}, 3, 1, 1},
		"more than were expected": {[]cluster.Member{alive, fresh, alive}, 2, 1, 1},
	} {
		if before, after := position(c.members, c.expected, now); before != c.before || after != c.after {
			t.Errorf("%s: %d before and %d after, want %d and %d", name, before, after, c.before, c.after)
		}
	}
}
