// Package auth tests tokens, API keys, logins, authorizers and self-service.
package auth

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
