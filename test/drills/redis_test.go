package drills

import (
	"testing"

	"sluice/test/internal/drill"
)

func TestMoreRedisDrills(t *testing.T) {
	drill.Play(t, []drill.Fault{
		drill.ReadOnlyRedis("redis is a replica", []any{"replicaof", "127.0.0.1", "1"}, []any{"replicaof", "no", "one"}),
		drill.ReadOnlyRedis("redis lacks replicas", []any{"config", "set", "min-replicas-to-write", "1"},
			[]any{"config", "set", "min-replicas-to-write", "0"}),
		drill.ReadOnlyRedis("the user may not write", []any{"acl", "setuser", "default", "-hset"},
			[]any{"acl", "setuser", "default", "+hset"}),
	}, choose)
}
