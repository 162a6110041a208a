// Package tls tests certificates: of clients and services, by ACME, and for the domains of customers.
package tls

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
