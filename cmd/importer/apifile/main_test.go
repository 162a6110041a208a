package apifile

import (
	"testing"

	"sluice/internal/testkit/race"
)

func TestMain(m *testing.M) {
	race.SkipPackage()
	m.Run()
}
