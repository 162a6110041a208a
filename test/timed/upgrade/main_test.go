// Package upgrade tests upgrades under load and under a service manager, and how long they take.
package upgrade

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
