// Package waf tests the firewall and bans with attacks and with harmless requests.
package waf

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
