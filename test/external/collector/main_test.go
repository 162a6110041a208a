// Package collector sends logs and traces to the OTLP receiver of the OpenTelemetry Collector.
package collector

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
