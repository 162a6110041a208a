package sim

import (
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// In each of these runs, the strict mode must keep the limit exactly. The comment says how it could fail to.
func TestStrictKeepsTheLimitWhenCountsMove(t *testing.T) {
	long.Test(t)
	for name, o := range map[string]Options{
		// A snapshot of a dead node's uses reached the new owner before the term that made it the owner. The
		// owner dropped it, and nobody sent it again.
		"an allocation table is lost on the way to a new owner": {
			Seed: 1722, Nodes: 3, Keys: 3, Limit: 84, Window: 59 * time.Second,
			Rate: 7.670253017153855, For: 100 * time.Second, Loss: 0.2, Drift: 0.0004,
			Faults: []Fault{
				{Kind: Die, At: 30300746883, Until: 39237869987, Node: 2},
				{Kind: Cut, At: 35517557778, Until: 35849790797, Node: 2, Other: 1},
			},
		},
		// Owners kept the allocation tables while Redis was off. When it came back, nodes that had the row of
		// a dead node left it to the key's owner to present the row. The owner was that node in its next
		// incarnation, and knew nothing.
		"a restarted owner has no allocation tables": {
			Seed: 9, Nodes: 3, Keys: 3, Limit: 192, Window: 40 * time.Second, Redis: true,
			Rate: 31.108, For: 100 * time.Second, Loss: 0.2, Drift: 0.0004,
			Faults: []Fault{
				{Kind: RedisOff, At: 35500 * time.Millisecond, Until: 46050 * time.Millisecond},
				{Kind: OneWay, At: 59900 * time.Millisecond, Until: 85240 * time.Millisecond, Node: 2, Other: 1},
				{Kind: Die, At: 60110 * time.Millisecond, Until: 65820 * time.Millisecond, Node: 2},
			},
		},
		// A new keeper guessed that the uses which its copy lacked had left the window. The row then hid another node's
		// exact copy.
		"a guess from Redis hides an exact copy": {
			Seed: 1799557804547384, Nodes: 3, Keys: 1, Limit: 661, Window: 36 * time.Second, Redis: true,
			Rate: 30.240861338107546, For: 100 * time.Second,
			Faults: []Fault{
				{Kind: RedisOff, At: 64885984895, Until: 101574937574, Node: 2},
				{Kind: Upgrade, At: 49193370094, Node: 2},
				{Kind: Join, At: 58955009665},
				{Kind: Drain, At: 58955009665, Node: 1},
				{Kind: Drain, At: 54716154543, Until: 62088083678, Node: 2},
				{Kind: Roll, At: 52884621918},
			},
		},
		// A node reached Redis but no other node, so there were no copies of its uses. When Redis failed, the
		// owners counted what it had used as free.
		"uses of a partitioned node": {
			Seed: 5664, Nodes: 4, Keys: 2, Limit: 200, Window: 45 * time.Second, Redis: true,
			Rate: 15.08254587789627, For: 100 * time.Second, Loss: 0.02, Drift: 0.0004,
			Faults: []Fault{
				{Kind: RedisOff, At: 37973969572, Until: 49377516220, Node: 1, Other: 2},
				{Kind: Pause, At: 61904243916, Until: 71906538222, Node: 3, Other: 2},
				{Kind: Cut, At: 20310738733, Until: 53854560284, Node: 3, Other: 1},
				{Kind: Upgrade, At: 22675716384, Node: 2},
				{Kind: Upgrade, At: 30801322484, Node: 2},
			},
		},
		// The same, but the node was upgraded, and its successor did not get what Redis knew.
		"uses of a partitioned node that is upgraded": {
			Seed: 6841, Nodes: 3, Keys: 1, Limit: 195, Window: 59 * time.Second, Redis: true,
			Rate: 3.793028010720337, For: 100 * time.Second, Loss: 0.2, Drift: 0.0004,
			Faults: []Fault{
				{Kind: Cut, At: 28869157734, Until: 47529015190, Node: 2, Other: 2},
				{Kind: RedisOff, At: 53722001928, Until: 88028019262, Node: 1, Other: 1},
				{Kind: Upgrade, At: 41991135246, Node: 2},
				{Kind: Upgrade, At: 72403652128, Node: 1},
				{Kind: Upgrade, At: 25721677195, Node: 2},
			},
		},
		// All nodes were replaced while Redis kept the allocation tables. When Redis failed, nobody had
		// copies of what the former nodes had used.
		"a rolling update leaves no copies": {
			Seed: 99, Nodes: 3, Keys: 2, Limit: 307, Window: 24 * time.Second, Redis: true, Rate: 33,
			For: 60 * time.Second, Drift: 0.0004, Faults: []Fault{
				{Kind: Roll, At: 16253825443, Other: SameNames}, {Kind: RedisOff, At: 28919150786, Until: 50765615860},
			},
		},
		// Two owners left together, and with them the allocation table of a key that had no requests in that
		// term. The owner of the next term counted the whole limit as free.
		"an allocation table is lost while its key has no requests": {
			Seed: 1250, Nodes: 5, Keys: 1, Limit: 192, Window: 57 * time.Second,
			Rate: 7.2524254927467995, For: 100 * time.Second, Loss: 0.2,
			Faults: []Fault{
				{Kind: Pause, At: 62625210190, Until: 91402262626, Node: 3},
				{Kind: Cut, At: 16151411027, Until: 19848240978, Node: 1, Other: 3},
				{Kind: Forget, At: 26183304314, Until: 44651912801, Other: 1},
				{Kind: Upgrade, At: 33136955778, Node: 3},
				{Kind: Join, At: 53465537124},
				{Kind: Leave, At: 53465537124, Node: 2},
				{Kind: Leave, At: 54222994397, Until: 56249982821, Node: 3},
			},
		},
		// The nodes that knew of the loss no longer owned the key when the next request for it came.
		"new owners do not know of a loss": {
			Seed: 2119, Nodes: 4, Keys: 2, Limit: 157, Window: 51 * time.Second,
			Rate: 11.287819801946574, For: 100 * time.Second, Loss: 0.02,
			Faults: []Fault{
				{Kind: Die, At: 31718915789, Until: 51627081909, Other: 2},
				{Kind: CutAll, At: 69580750249, Until: 97785810336, Node: 1, Other: 1},
				{Kind: Upgrade, At: 77367964759, Node: 2},
				{Kind: Leave, At: 34713796798, Until: 51194666756, Node: 3},
			},
		},
		// The same for the uses of a node that had reached only Redis.
		"new owners do not know of a partitioned node": {
			Seed: 2564, Nodes: 3, Keys: 3, Limit: 282, Window: 59 * time.Second, Redis: true,
			Rate: 24.02648653309706, For: 100 * time.Second, Loss: 0.02, Drift: 0.0004,
			Faults: []Fault{
				{Kind: Forget, At: 22117103094, Until: 61253319551},
				{Kind: RedisOff, At: 57120043462, Until: 75560644283, Node: 2, Other: 2},
				{Kind: Cut, At: 18132955442, Until: 34292449578, Node: 1, Other: 1},
				{Kind: Upgrade, At: 72952411329, Node: 2},
				{Kind: Upgrade, At: 37293758096},
				{Kind: Upgrade, At: 50544890671},
				{Kind: Join, At: 24556027516},
				{Kind: Leave, At: 24556027516, Node: 1},
			},
		},
		// A node reached only Redis and then stopped, so only Redis knew its last uses. Redis lost them later.
		"uses of a partitioned node that has ended": {
			Nodes: 5, Keys: 3, Limit: 2112, Window: 55 * time.Second, Redis: true, Rate: 181.27, For: 70 * time.Second,
			Faults: []Fault{
				{Kind: Roll, At: 23070 * time.Millisecond, Other: SameNames},
				{Kind: Cut, At: 24270 * time.Millisecond, Until: 62280 * time.Millisecond, Node: 1},
				{Kind: Forget, At: 48720 * time.Millisecond},
			},
		},
		// New nodes guessed from Redis's log what ended ones had used, and the guess hid the copies that were handed on.
		"a guess hides an exact copy": {
			Nodes: 4, Keys: 30, Limit: 30, Window: 2 * time.Minute, Redis: true, Rate: 9.75, For: 450 * time.Second, Calm: true,
			Faults: []Fault{{Kind: Roll, At: 400 * time.Second, Other: SameNames}, {Kind: Forget, At: 425 * time.Second}},
		},
		// The owner's clock runs fast, so its window ends some milliseconds early, and requests are waiting for that.
		"an owner's clock shortens the window": {
			Seed: 6, Nodes: 5, Keys: 1, Limit: 11, Window: time.Minute, Rate: 70, For: 200 * time.Second, Calm: true,
			Drift: 0.0004,
		},
	} {
		t.Run(name, func(t *testing.T) { wantAtMost(t, o, o.Limit) })
	}
}
