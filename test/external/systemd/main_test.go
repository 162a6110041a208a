// Package systemd tests the shipped unit under the real systemd. It needs root and cgroup v2.
package systemd

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
