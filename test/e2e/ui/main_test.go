// Package ui tests the admin UI in Chromium.
package ui

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

type object = map[string]any
