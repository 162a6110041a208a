// Package mcp tests the guard for MCP with the official Go SDK.
package mcp

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
