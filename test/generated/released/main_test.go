// Package released tests that scripts of the last release, and data of each release, keep working.
package released

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
