package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// In the available mode, no tenant below its quota is refused, whatever happens to one node after another, or
// to Redis.
func TestNobodyBelowTheQuotaIsRefused(t *testing.T) {
	long.Test(t)
	at := func(s int) time.Duration { return time.Duration(s) * time.Second }
	faults := map[string]func(nodes int) []Fault{
		"killed":  func(int) []Fault { return []Fault{{Kind: Die, Node: 1, At: at(50)}} },
		"stopped": func(int) []Fault { return []Fault{{Kind: Leave, Node: 1, At: at(50)}} },
		"replaced by new names": func(nodes int) (list []Fault) {
			for i := range nodes {
				list = append(list, Fault{Kind: Join, At: at(20 + 20*i)}, Fault{Kind: Leave, Node: i, At: at(35 + 20*i)})
			}
			return list
		},
		"redis off":     func(int) []Fault { return []Fault{{Kind: RedisOff, At: at(50), Until: at(80)}} },
		"redis forgets": func(int) []Fault { return []Fault{{Kind: Forget, At: at(50)}} },
		"cut off":       func(int) []Fault { return []Fault{{Kind: CutAll, Node: 1, At: at(50), Until: at(90)}} },
	}
	loads := variants([]float64{.8, .3}, .8)
	for name, of := range faults {
		for _, nodes := range variants([]int{2, 3, 5}, 3) {
			for _, redis := range []bool{false, true} {
				for _, load := range loads {
					t.Run(fmt.Sprintf("%s, %d nodes, redis %v, %.0f %%", name, nodes, redis, 100*load), func(t *testing.T) {
						sampleUnless(t, nodes == 3 && load == .8)
						o := Options{
							Seed: 1, Nodes: nodes, Keys: 2, Limit: long.Size[int64](1000, 4000), Window: 30 * time.Second,
							Redis: redis, For: 150 * time.Second, Available: true, ReadyOnly: true, Faults: of(nodes),
						}
						o.Rate = load * float64(o.Keys) * float64(o.Limit) / o.Window.Seconds()
						r := Run(o)
						if r.Err != nil || r.Refused > 0 {
							t.Errorf("%d of %d refused, at most %d in a window, %v", r.Refused, r.Requests, r.Peak, r.Err)
						}
					})
				}
			}
		}
	}
}
