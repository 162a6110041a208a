package limiter

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/journal/journaltest"
)

// spendOn sends requests to the nodes in turn, and returns how many are admitted.
func spendOn(nodes []*node, r *Rule, requests int) (admitted int) {
	for i := range requests {
		n := nodes[i%len(nodes)]
		var d Decision
		n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: 1}}, &d)
		if d.Admitted {
			admitted++
		}
		time.Sleep(time.Millisecond)
	}
	return admitted
}

func TestAClusterKeepsItsCountsOnDisk(t *testing.T) {
	long.Test(t)
	for name, c := range map[string]struct {
		powerCut, available, oneDamaged bool
		least, most                     int
	}{
		"restart":                       {available: true, least: 400, most: 400},
		"restart, strict":               {least: 400, most: 400},
		"restart with a damaged folder": {available: true, oneDamaged: true, least: 400, most: 410},
		"power cut":                     {powerCut: true, available: true, least: 400, most: 410},
		"power cut, strict":             {powerCut: true, least: 390, most: 400},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := compile(t, "tenant", perHour(1000))
				dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
				ctx, stop := context.WithCancel(t.Context())
				_, nodes := startMemoryClusterOn(t, ctx, dirs, c.available)
				time.Sleep(6 * time.Second)
				if got := spendOn(nodes, r, 600); got != 600 {
					t.Errorf("%d of 600 were admitted", got)
				}
				synctest.Sleep(50 * time.Millisecond)
				for i := 0; i < len(dirs) && c.powerCut; i++ {
					dirs[i] = journaltest.Crash(t, dirs[i])
				}
				stop()
				time.Sleep(10 * time.Second)
				if c.oneDamaged {
					damage(t, dirs[0])
				}

				ctx, stop = context.WithCancel(t.Context())
				defer stop()
				_, nodes = startMemoryClusterOn(t, ctx, dirs, c.available)
				time.Sleep(6 * time.Second)
				if got := spendOn(nodes, r, 600); got < c.least || got > c.most {
					t.Errorf("with 400 left, %d were admitted, want %d to %d", got, c.least, c.most)
				}
			})
		})
	}
}

func damage(t *testing.T, dir string) {
	segments, _ := filepath.Glob(filepath.Join(dir, "*.lease"))
	if len(segments) == 0 {
		t.Fatal("the node has saved nothing")
	}
	for _, path := range segments {
		if err := os.WriteFile(path, []byte("something else, and long enough"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
