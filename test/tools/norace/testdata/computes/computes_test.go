package computes

import (
	"testing"

	"sluice/internal/testkit/race"
)

func TestMain(m *testing.M) {
	race.SkipPackage("TestConcurrent")
	m.Run()
}

func TestConcurrent(*testing.T) {}

func TestComputes(*testing.T) {}
