package logapi

import (
	"bytes"

	"sluice/telemetry/segment"
	"sluice/waf/event"
)

// banEvents recognises the copies among the lines of several nodes: each node logs that a ban has begun or ended. A
// node that logs the same again, as after an undo, has seen another event.
type banEvents struct {
	shown  map[string]int    // by event
	logged map[[2]string]int // by event and node
}

func newBanEvents() *banEvents { return &banEvents{map[string]int{}, map[[2]string]int{}} }

// isCopy reports whether an earlier line of another node was about the same event.
func (b *banEvents) isCopy(node string, line []byte) bool {
	var key []byte
	for name, value := range segment.Members(line) {
		switch string(name) {
		case "kind", "action", "target", "by", "until":
			key = append(append(key, value...), '\n')
		}
	}
	if !bytes.HasPrefix(key, []byte(event.BanMade+"\n")) && !bytes.HasPrefix(key, []byte(event.BanOver+"\n")) {
		return false
	}
	what := string(key)
	b.logged[[2]string{what, node}]++
	if b.logged[[2]string{what, node}] <= b.shown[what] {
		return true
	}
	b.shown[what]++
	return false
}
