// Package sqlmap lets sqlmap attack a vulnerable service behind the firewall.
package sqlmap

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
