package member

import (
	"strings"
	"testing"

	"sluice/cluster"
)

func TestTheMetaDataIsExactlyThatOfTheLastRelease(t *testing.T) {
	const released = "\x02" + "key-hash" + "\x00\x00\x00\x07"
	if got := nodeMeta([8]byte([]byte("key-hash")), 7); string(got) != released {
		t.Errorf("the meta data is %q, want %q", got, released)
	}
}

// TestMembersOfANewerFormatAreNamed has members with other versions.
func TestMembersOfANewerFormatAreNamed(t *testing.T) {
	meta := func(format byte, more ...byte) []byte {
		return append(append([]byte{format}, nodeMeta([8]byte{1}, 7)[1:]...), more...)
	}
	for _, c := range []struct {
		name  string
		api   uint16
		meta  []byte
		newer bool
	}{
		{"released", 1, meta(2), false},
		{"later, with more fields", 1, meta(2, 9, 9), false},
		{"without limits", 1, nil, false},
		{"other limits", 1, meta(3), true},
		{"other messages", 2, meta(2), true},
	} {
		m := cluster.Member{Name: "gw-2", Version: "1.9.0", State: cluster.Alive, API: c.api, Meta: c.meta}
		err := newerAmong([]cluster.Member{m})
		if c.newer != (err != nil && strings.Contains(err.Error(), "gw-2 (version 1.9.0)")) {
			t.Errorf("%s: %v", c.name, err)
		}
		if valid := SharesLimits(c.meta); valid != (c.meta != nil && c.meta[0] == 2) {
			t.Errorf("%s: limits are shared: %v", c.name, valid)
		}
	}
}
