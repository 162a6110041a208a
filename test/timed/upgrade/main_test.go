// Package upgrade tests upgrades under load and under a service manager, and how long they take.
package upgrade

import (
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// upgradesInARow returns how often a test repeats its upgrade: five times for each minute of a long run.
func upgradesInARow() int { return max(4, int(5*long.Length().Minutes())) }
