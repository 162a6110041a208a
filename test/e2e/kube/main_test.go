// Package kube tests the Gateway API against a model of the API server. test/external/conformance has a real one.
package kube

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
