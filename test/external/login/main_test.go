// Package login tests the login of browsers at a certified provider of OpenID Connect, which it installs with npm.
package login

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
