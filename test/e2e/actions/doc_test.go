// Package actions has one table of all actions of the admin UI and the customers' page that change something. Each is
// tried in Chromium in four ways: with a lost response and a second submit, with its undo, twice if it creates, and on a
// page that has not seen another operator's change.
//
// The judge knows nothing about an action. It compares the whole state of the admin API before and after, and the
// outcome of a real request through the gateway.
package actions

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
