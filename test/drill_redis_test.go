//go:build integration

package test

import "testing"

func TestMoreRedisDrills(t *testing.T) {
	runDrills(t, []drill{
		readOnlyRedis("redis is a replica", []any{"replicaof", "127.0.0.1", "1"}, []any{"replicaof", "no", "one"}),
		readOnlyRedis("redis lacks replicas", []any{"config", "set", "min-replicas-to-write", "1"},
			[]any{"config", "set", "min-replicas-to-write", "0"}),
		readOnlyRedis("the user may not write", []any{"acl", "setuser", "default", "-hset"},
			[]any{"acl", "setuser", "default", "+hset"}),
	}, choose)
}
