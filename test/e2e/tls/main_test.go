// Package tls tests certificates: of clients and services, and by ACME for the domains of customers.
package tls

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
