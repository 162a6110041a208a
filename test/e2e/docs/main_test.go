// Package docs runs the tutorial and the examples as they are written.
package docs

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
