package crs

import (
	"testing"

	"sluice/internal/testkit/race"
)

func TestMain(m *testing.M) {
	race.SkipPackage("TestExceptionsOfRequestsAtOnce")
	m.Run()
}
