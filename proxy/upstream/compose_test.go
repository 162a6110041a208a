package upstream

import (
	"net/http"
	"strings"
	"testing"
)

func TestALongConnectionIsNotSearchedForEachField(t *testing.T) {
	lines := []string{strings.Repeat("x,", 30000) + "x-hop"}
	filter := newHeaderFilter(&Request{Header: http.Header{"Connection": lines, "X-Hop": {"1"}, "X-End": {"1"}}})
	lines[0] = "x-end" // a second search would find this
	if hop, end := filter.passes("X-Hop"), filter.passes("X-End"); hop || !end {
		t.Errorf("X-Hop passes: %t, X-End passes: %t; want only X-End", hop, end)
	}
}
