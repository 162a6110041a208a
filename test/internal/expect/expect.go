// Package expect has checks of texts.
package expect

import (
	"fmt"
	"strings"
	"testing"
)

func Contains(text, part string) error {
	if !strings.Contains(text, part) {
		return fmt.Errorf("no %q in: %s", part, text)
	}
	return nil
}

func Parts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
	}
}
