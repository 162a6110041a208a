// Package telemetry tests logs, alerts and dashboards, with Prometheus and Alertmanager.
package telemetry

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
