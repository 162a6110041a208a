// Package billing tests costs, credits, overage, usage reports and their export.
package billing

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

type object = map[string]any
