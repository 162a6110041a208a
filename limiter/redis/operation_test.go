package redis

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
)

var probeCall = []lease.Call{{Kind: lease.CallProbe}}

func connectTo(t *testing.T, c conf.Redis) *Client {
	c.Timeout = conf.Duration(testkit.Timeout)
	client := New(c, Options{TLS: plainTLS})
	t.Cleanup(func() { client.Close() })
	return client
}

func direct(t *testing.T, s *redistest.Server) *goredis.Client {
	rdb := goredis.NewClient(&goredis.Options{Addr: s.Address, ReadTimeout: testkit.Timeout})
	t.Cleanup(func() { rdb.Close() })
	return rdb
}

func TestAConnectionThatTheServerHasClosedIsNotUsedAgain(t *testing.T) {
	t.Parallel()
	secured := redistest.StartTLS(t)
	files := &conf.RedisTLS{CA: secured.CA, ServerName: redistest.TLSName, Cert: secured.Cert, Key: secured.Key}
	for name, settings := range map[string]conf.Redis{
		"plain": {Addresses: []string{redistest.Start(t).Address}},
		"TLS":   {Addresses: []string{secured.Address}, TLS: files},
	} {
		c, operator := connectTo(t, settings), connectTo(t, settings)
		for range 3 {
			if _, err := c.Execute(t.Context(), probeCall); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if killed, err := connections(operator).ClientKillByFilter(t.Context(), "TYPE", "normal").Result(); killed == 0 {
				t.Fatalf("%s: no connection was closed: %v", name, err)
			}
		}
	}
}

func TestKeysGoToTheConfiguredDatabase(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	must.Get(connectTo(t, conf.Redis{Addresses: []string{s.Address}, Database: 3}).Execute(t.Context(),
		[]lease.Call{{Kind: lease.CallClaim, New: testTermID}}))
	if keys := direct(t, s).Info(t.Context(), "keyspace").Val(); !strings.Contains(keys, "db3:") || strings.Contains(keys, "db0:") {
		t.Errorf("the server has %q", keys)
	}
	_, err := connectTo(t, conf.Redis{Addresses: []string{s.Address}, Database: 99}).Execute(t.Context(), probeCall)
	if err == nil || !strings.Contains(err.Error(), "check redis.database") {
		t.Errorf("a database that the server lacks: %v", err)
	}
}

// shard is a server of a cluster.
type shard struct {
	*goredis.Client
	id string
}

// twoShards returns the server that has the slot of a key, and the other one.
func twoShards(t *testing.T, cluster *redistest.Sharded, key string) (slot int64, owner, other shard) {
	for i, to := range []*shard{&owner, &other} {
		rdb := direct(t, cluster.Servers[i])
		*to = shard{rdb, must.Get(rdb.Do(t.Context(), "cluster", "myid").Text())}
	}
	slot = must.Get(owner.ClusterKeySlot(t.Context(), key).Result())
	if slot >= 8192 {
		return slot, other, owner
	}
	return slot, owner, other
}

func TestReshardingIsNotTakenForAWrongConfiguration(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), redistest.StartSharded(t, 2)
	b := newTableTest(t, conf.Redis{Addresses: cluster.Addresses(), Cluster: true})
	b.open()
	slot, from, to := twoShards(t, cluster, b.c.register(0))
	must.Do(to.Do(ctx, "cluster", "setslot", slot, "importing", from.id).Err())
	must.Do(from.Do(ctx, "cluster", "setslot", slot, "migrating", to.id).Err())
	// The register is here, and the buckets are nowhere yet.
	take := lease.Call{
		Kind: lease.CallTake, Key: key(0), Limit: lease.Limit{Tokens: testTokens, Window: time.Hour},
		Take: core.Take{From: b.nodes[0].self, TermID: testTermID, Seq: 1, Want: 1},
	}
	if _, err := b.c.Execute(ctx, []lease.Call{take}); err == nil || b.c.Trouble().Problem != Resharding {
		t.Errorf("while the keys are apart: %v, %+v", err, b.c.Trouble())
	}
	host, port, _ := strings.Cut(to.Options().Addr, ":")
	for _, key := range must.Get(from.ClusterGetKeysInSlot(ctx, int(slot), 100).Result()) {
		must.Do(from.Migrate(ctx, host, port, key, 0, testkit.Timeout).Err())
	}
	if _, err := b.c.Execute(ctx, []lease.Call{b.beat()}); err != nil {
		t.Errorf("after ASK: %v", err)
	}
	for _, s := range []shard{to, from} {
		must.Do(s.Do(ctx, "cluster", "setslot", slot, "node", to.id).Err())
	}
	b.open()
	b.spend()
}

// A host that is silent sends no redirect.
func TestTheSlotsAreReadAgainAfterAFailure(t *testing.T) {
	t.Parallel()
	cluster := redistest.StartSharded(t, 2)
	c := connectTo(t, conf.Redis{Addresses: cluster.Addresses(), Cluster: true})
	must.Get(c.Execute(t.Context(), probeCall))
	reads := func() int {
		return cluster.Servers[0].Calls("cluster|shards") + cluster.Servers[1].Calls("cluster|shards")
	}
	before := reads()
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := c.Execute(late, probeCall); err == nil {
		t.Fatal("a call without time succeeds")
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if reads() == before {
			return fmt.Errorf("the slots were read only %d times", before)
		}
		return nil
	})
}

func TestOnlyADeadPrimaryWithSlotsFailsAScan(t *testing.T) {
	t.Parallel()
	owner := redistest.StartSharded(t, 1).Servers[0]
	_, bus, _ := net.SplitHostPort(testkit.FreeAddr(t))
	spare := redistest.StartWith(t, "--cluster-enabled", "yes", "--cluster-port", bus)
	host, port, _ := net.SplitHostPort(spare.Address)
	owner.Do("cluster", "meet", host, port, bus)
	operator := direct(t, owner)
	testkit.Await(t, "the cluster has two primaries", func() bool {
		return strings.Count(operator.ClusterNodes(t.Context()).Val(), "master") == 2
	})
	spare.Kill()

	c := connectTo(t, conf.Redis{Addresses: []string{owner.Address}, Cluster: true})
	ignore := func([]lease.Key) error { return nil }
	if err := c.Keys(t.Context(), ignore); err != nil || owner.Calls("scan") == 0 {
		t.Errorf("beside a dead primary without slots: %v after %d scans", err, owner.Calls("scan"))
	}
	owner.Kill()
	if err := c.Keys(t.Context(), ignore); err == nil {
		t.Error("the scan succeeds without the primary that has the keys")
	}
}
