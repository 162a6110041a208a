package view

import (
	"testing"

	"sluice/cluster"
	"sluice/limiter"
)

// TestRequestsAboutKeysStayReadable holds the bytes that nodes of released versions send and expect.
func TestRequestsAboutKeysStayReadable(t *testing.T) {
	key := limiter.Key{0x0102030405060708, 0x1112131415161718}
	text := "\x01\x02\x03\x04\x05\x06\x07\x08\x11\x12\x13\x14\x15\x16\x17\x18"
	for _, kind := range []byte{1, 3} {
		if k, got := encodeAllocationRequest(&allocationRequest{kind, key}); k != kind || string(got) != text {
			t.Errorf("kind %d: %d %q", kind, k, got)
		}
		if q := decodeAllocationRequest(kind, []byte(text)); q == nil || q.kind != kind || q.key != key {
			t.Errorf("kind %d: %+v", kind, q)
		}
	}
	if q := decodeAllocationRequest(1, []byte("short")); q != nil {
		t.Errorf("half a key is a request: %+v", q)
	}
}

// TestALimiterBelongsToTheMemberOfItsNode: after an upgrade, the limiter may have another id than the member.
func TestALimiterBelongsToTheMemberOfItsNode(t *testing.T) {
	members := []cluster.Member{{Name: "gw-1", ID: 1<<32 | 7}, {Name: "gw-2", ID: 2<<32 | 8}}
	for limiter, want := range map[uint64]string{2<<32 | 8: "gw-2", 2<<32 | 9: "gw-2", 3<<32 | 8: ""} {
		if m, ok := memberOf(members, limiter); m.Name != want || ok != (want != "") {
			t.Errorf("limiter %x: %q, want %q", limiter, m.Name, want)
		}
	}
}
