// Package commands tests the command line, the configuration files that it reads, and the importers.
package commands

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
