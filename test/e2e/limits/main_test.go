// Package limits tests that quotas and tiers hold on all nodes and through crashes.
package limits

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
