// Package cluster tests how soon a cluster is ready, spreads a change and recovers.
package cluster

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
