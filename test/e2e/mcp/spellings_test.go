package mcp

import (
	"testing"

	"sluice/test/internal/mcptest"
)

func TestMCPSpellingsAtTheServerOfGo(t *testing.T) {
	t.Parallel()
	mcptest.PlaySpellings(t, mcptest.StartServer(t, true))
}
