package main

import (
	"strings"
	"testing"
)

// The gateway responds to a read when the changes before it are in force.
func TestAChangeEndsWithOneRead(t *testing.T) {
	api := newRecordingAPI(t)
	for line, want := range map[string]int{
		"key create --tenant acme --name ci":      1,
		"tenant suspend acme --reason debt":       1,
		"tier delete gold":                        1,
		"tenant list":                             0,
		"alert test":                              0,
		"tenant session delete --operators --all": 0, // the command's own session may have ended
		"tenant session renew-secret":             0,
	} {
		r := api.run(t, line+" -o json")
		calls := strings.Join(r.calls, "\n")
		const read = "GET /api/v1/status "
		if r.code != 0 || strings.Count(calls, read) != want || strings.HasSuffix(calls, read) != (want == 1) {
			t.Errorf("%s exits with %d, and calls\n%s\nwant %d times %sat the end", line, r.code, calls, want, read)
		}
	}
}
