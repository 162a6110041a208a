package reject

import (
	"strings"
	"testing"
	"time"
)

func TestWrongPagesAreRejected(t *testing.T) {
	for text, want := range map[string]string{"{{.titel}}": "titel", "{{if}}": "if", "<a href={{.title}}": "ends in"} {
		if _, err := parsePage([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestWaitInWords(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "", time.Millisecond: "1 second", time.Minute: "60 seconds", 90 * time.Second: "2 minutes", 2 * time.Hour: "2 hours", 36 * time.Hour: "2 days",
	} {
		if got := waitText(d); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}
