// Package upgrade tests what upgrades and reloads keep. test/timed/upgrade tests them under load.
package upgrade

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
