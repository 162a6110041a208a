// Package chart follows docs/guides/kubernetes.md with the real Helm, which renders the chart without a cluster.
package chart

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
