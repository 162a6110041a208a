package reject

import (
	"testing"
	"time"
)

// The form is that of gRPC over HTTP/2, "Requests": at most 8 digits and a unit.
func TestTheTimeoutOfACallIsRead(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"": 0, "5": 0, "S": 0, "5x": 0, "-5S": 0, "5.5S": 0, "99999999999S": 0, "9999999999H": 0,
		"1H": time.Hour, "2M": 2 * time.Minute, "3S": 3 * time.Second, "250m": 250 * time.Millisecond, "99999999u": 99999999 * time.Microsecond, "7n": 7,
	} {
		if got := parseCallTimeout(text); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
}

func TestAMessageOfGRPCIsEscaped(t *testing.T) {
	if got, want := grpcMessage("100 % für\n"), "100 %25 f%C3%BCr%0A"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
