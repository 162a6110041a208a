// Package drills causes faults in clusters of real processes while clients send. Each takes about a minute, so only
// make long SUITE=drills plays them.
package drills

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
