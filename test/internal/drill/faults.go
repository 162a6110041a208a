package drill

import (
	"encoding/json"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// Fault is a fault in a cluster of three nodes while clients send, and what may happen during it.
type Fault struct {
	Name      string
	Redis     bool
	partition string // default: each of partitions
	// RedisSettings starts another kind of Redis and returns the members of the section redis for it. nil: none.
	RedisSettings func(t *testing.T) string
	// Cause causes the fault and returns when the cluster has recovered from it. fix ends the fault and returns when
	// the cluster is as before.
	Cause, Fix func(t *testing.T, f *Cluster)
	// CalmRefused is the part of requests that may be refused to a tenant at 30 % of its quota. 0: not checked.
	CalmRefused float64
	// Lost is how much may be admitted above a limit, because Redis may lose as much of what it has answered; see
	// docs/internals/limits.md. In the mode available it is one more limit.
	Lost int
	// Then checks all answers in the end, in addition to verdict. nil: no further check.
	Then func(t *testing.T, answers []Answer)
}

// FixRedis waits until Redis is the authority again.
func FixRedis(_ *testing.T, f *Cluster) {
	if f.Redis != nil {
		f.Redis.Set(testkit.Pass)
		f.Redis.Delay(0)
	}
	f.AwaitAuthority("redis", Recovery, f.Nodes...)
}

// UntilOwnersTakeOver causes a fault of Redis and waits until owner nodes are the authority.
func UntilOwnersTakeOver(what func(f *Cluster)) func(*testing.T, *Cluster) {
	return func(_ *testing.T, f *Cluster) {
		what(f)
		f.AwaitAuthority("home", Takeover, f.Nodes...)
	}
}

// OwnerOf returns the owner of the allocation table of the busy tenant.
func OwnerOf(t *testing.T, f *Cluster) *Member {
	t.Helper()
	out, stderr, code := cli.Run(t, "cluster", "key", "hot-0", "-o", "json", "-c", f.Nodes[0].Config)
	var q struct {
		Home string
		quotaView
	}
	if code != 0 || json.Unmarshal([]byte(out), &q) != nil {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	if q.Limit != HotLimit || q.Used+q.Held+q.Free != q.Limit {
		t.Errorf("the allocation tables do not add up: %+v", q)
	}
	for _, m := range f.Nodes {
		if m.Name == q.Home {
			return m
		}
	}
	t.Fatalf("no owner in %s", out)
	return nil
}

type quotaView struct{ Limit, Used, Held, Free int }

// FixKilled restarts the nodes that were killed.
func FixKilled(_ *testing.T, f *Cluster) {
	for _, m := range f.Nodes {
		if m.Down.Load() {
			f.Restart(m)
		}
	}
	f.AwaitAuthority("home", Recovery, f.Nodes...)
}

// RestartAll stops and restarts every process, one after the other.
func RestartAll(_ *testing.T, f *Cluster) {
	for _, m := range f.Nodes {
		m.Down.Store(true)
		m.Stop()
		f.Restart(m)
	}
}

// UpgradeAll upgrades every process, one after the other.
func UpgradeAll(t *testing.T, f *Cluster) {
	for _, m := range f.Nodes {
		if out, code := cli.Combined(t, "reload", "--upgrade", "-c", m.Config); code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
	}
}
