//go:build !linux

package httpserver

// disconnectPoll does nothing on this platform: a disconnected client is noticed when a write fails.
type disconnectPoll struct{}

func (*disconnectPoll) add(*conn, uint64) {}
func (*disconnectPoll) check()            {}

func (*conn) hasData() bool { return false }
