// Package mcp tests the guard for MCP with the official conformance suite and the SDKs of TypeScript and Python.
package mcp

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
