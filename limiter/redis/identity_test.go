package redis

import (
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
)

func clientOf(t *testing.T, address string) *Client {
	c := New(conf.Redis{Addresses: []string{address}, Timeout: conf.Duration(time.Minute)}, Options{})
	t.Cleanup(func() { c.Close() })
	return c
}

func TestOtherDataHaveAnotherIdentity(t *testing.T) {
	identity := func(c *Client) uint64 {
		results, err := c.Execute(t.Context(), []lease.Call{{Kind: lease.CallProbe}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Identity
	}
	address := redistest.Start(t).Address
	one, two := clientOf(t, address), clientOf(t, address)
	first := identity(one)
	if first < 2 || identity(two) != first {
		t.Errorf("two nodes of one server see %d and %d", first, identity(two))
	}
	// A copy of the data is reached by another address.
	moved := identity(clientOf(t, strings.Replace(address, ":", ":0", 1)))
	if moved == first || identity(one) != moved {
		t.Errorf("after %d, a new address sees %d, and the old one %d", first, moved, identity(one))
	}
	connections(one).FlushAll(t.Context())
	if identity(one) == moved {
		t.Error("a flushed server has kept its identity")
	}
}

// With and without the setting cluster, a quota has other keys on the same server.
func TestAnotherLayoutHasAnotherIdentity(t *testing.T) {
	address := redistest.StartSharded(t, 1).Addresses()[0]
	client := func(address string, cluster bool) *Client {
		c := New(conf.Redis{Addresses: []string{address}, Cluster: cluster, Timeout: conf.Duration(time.Minute)}, Options{})
		t.Cleanup(func() { c.Close() })
		return c
	}
	identity := func(c *Client) uint64 {
		results, err := c.Execute(t.Context(), []lease.Call{{Kind: lease.CallProbe}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Identity
	}
	single, sharded := client(address, false), client(address, true)
	renamed := client(strings.Replace(address, ":", ":0", 1), true)
	for name, order := range map[string][2]*Client{
		"to a cluster": {single, sharded}, "from a cluster": {sharded, single}, "with a new address": {single, renamed},
	} {
		// The registers that 0.5.0 or earlier has stored all have one identity, and no layout.
		for _, released := range []bool{false, true} {
			connections(single).FlushAll(t.Context())
			from, to := order[0], order[1]
			identity(from)
			if released {
				for tag := range from.tags {
					connections(single).HSet(t.Context(), from.register(tag), "id", 77)
					connections(single).HDel(t.Context(), from.register(tag), "cluster:0", "cluster:1")
				}
				if got := identity(from); got != 77 {
					t.Errorf("%s: an upgrade has changed the identity to %d", name, got)
				}
			}
			after, before := identity(to), identity(from)
			if after == before || identity(to) != after || identity(from) != before {
				t.Errorf("%s, released %v: the layouts see %d and %d, then %d and %d",
					name, released, before, after, identity(from), identity(to))
			}
		}
	}
}

func TestNodesShareTheHighestNumber(t *testing.T) {
	c := clientOf(t, redistest.Start(t).Address)
	for _, step := range []struct {
		name      string
		own, want uint64
	}{{"a", 1800000000005, 1800000000005}, {"a", 3, 1800000000005}, {"b", 0, 0}, {"a", 1800000000006, 1800000000006}} {
		if got, err := c.Highest(t.Context(), step.name, step.own, time.Hour); got != step.want || err != nil {
			t.Errorf("%+v: %d, %v", step, got, err)
		}
	}
}
