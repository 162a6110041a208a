// Package limits tests quotas over real windows while a node or Redis fails. test/drills has many more faults.
package limits

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
