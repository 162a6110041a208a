// Package k6 tests the scripts in loadtest/k6 against good and bad gateways.
package k6

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
