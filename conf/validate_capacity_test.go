package conf

import (
	"strings"
	"testing"
)

func TestACapacityIsFixedOrPerReplica(t *testing.T) {
	for capacity, want := range map[string]string{
		"40":                              "",
		"{per_replica: 40, wait: 2s}":     "",
		"{requests: 40, per_replica: 40}": "keep one of them",
		"{wait: 2s}":                      "is missing",
		"{per_replica: 0}":                "per_replica",
	} {
		text := "services: {s: {upstreams: [\"http://a\"], capacity: " + capacity + "}}\n" +
			"routes: [{path: /*, service: s, auth: none}]\n"
		_, problems := Parse("f", []byte(text), nil)
		got := ""
		if err := problems.Err(); err != nil {
			got = err.Error()
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("capacity: %s: got %q, want %q", capacity, got, want)
		}
	}
}
