package limits

import (
	"testing"

	"sluice/test/internal/bound"
	"sluice/test/internal/drill"
)

// TestRedisDrills tests one state in which Redis refuses writes. test/drills has the others.
func TestRedisDrills(t *testing.T) {
	bound.WaitsOutWindows(t)
	drill.Play(t, []drill.Fault{
		drill.ReadOnlyRedis("redis is full", []any{"config", "set", "maxmemory", "1"}, []any{"config", "set", "maxmemory", "0"}),
	}, nil)
}
