package session

import (
	"strings"
	"testing"

	"sluice/internal/must"
)

// Nodes of released versions read these messages.
func TestMessagesHaveTheirReleasedForm(t *testing.T) {
	request := Request{
		IDs: []string{"a"}, Secrets: true, Lock: &lock{ID: "a", Version: 2, Holder: "h"},
		Root: new(uint64(7)), Buckets: []byte{1, 255},
	}
	want := `{"ids":["a"],"secrets":true,"claim":{"id":"a","version":2,"holder":"h"},"root":7,"buckets":"Af8="}`
	if got := string(must.JSON(request)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	response := Response{Granted: true, Digest: &[digestBuckets]uint64{7}, Hashes: map[string]uint64{"a": 7}}
	want = `{"granted":true,"digest":[7` + strings.Repeat(",0", 255) + `],"hashes":{"a":7}}`
	if got := string(must.JSON(response)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
