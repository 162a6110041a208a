// Package proxy tests the timeouts for slow clients and replicas. The healthy ones must stay within these timeouts.
package proxy

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
