//go:build integration

package test

import (
	"testing"

	"sluice/test/internal/mcptest"
)

func TestMCPSpellingsAtTheServerOfGo(t *testing.T) {
	t.Parallel()
	mcptest.PlaySpellings(t, mcptest.StartServer(t, true))
}
