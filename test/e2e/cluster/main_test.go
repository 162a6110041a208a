// Package cluster tests how nodes find each other, and share policies while the database fails.
package cluster

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

type object = map[string]any
