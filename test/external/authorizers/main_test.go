// Package authorizers tests authorizers beside Traefik, and with oauth2-proxy and OPA.
package authorizers

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
