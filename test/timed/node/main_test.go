// Package node tests how soon one node reloads, drains, stops and reports.
package node

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
