package node

import (
	"testing"

	"sluice/conf"
)

// The logger is built once. Its level follows a reload, its format does not.
func TestAChangedLogFormatNeedsARestart(t *testing.T) {
	a := &app{startConfig: &conf.Document{Logs: conf.Logs{Level: "info", Format: "json"}}}
	got := a.restartWarnings(&conf.Document{Logs: conf.Logs{Level: "debug", Format: "text"}})
	if len(got) != 1 || got[0].Path != "logs.format" {
		t.Errorf("warnings: %v", got)
	}
}
