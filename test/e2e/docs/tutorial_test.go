package docs

import (
	"strings"
	"testing"

	"sluice/test/internal/tutorial"
)

// TestTheTutorial follows docs/tutorial.md in one shell, except for the command that needs k6.
func TestTheTutorial(t *testing.T) {
	t.Parallel()
	tutorial.Follow(t, func(command string) bool { return !strings.HasPrefix(command, "k6 ") })
}
