package counts

import (
	"testing"

	"sluice/internal/testkit/race"
)

func TestPlain(*testing.T) {}

func TestSkips(t *testing.T) { race.Skip(t) }

func TestChecksLess(t *testing.T) {
	t.Run("part", func(t *testing.T) { race.On(t) })
}
