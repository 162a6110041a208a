// Package deploy tests the packages, the Compose file and the manifest for Kubernetes.
package deploy

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
