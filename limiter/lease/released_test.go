package lease

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
)

// These bytes were recorded from 0.11.0. The sender is followerOfRedis(3<<16), and has heard a pong of node 2 only.
const (
	releasedPing      = "0101d28080148080c58bc6d101010000000100000078000000000000000080800c" // to node 2
	releasedFirstPing = "0101d28080148080c58bc6d1010100000001000000"                         // to node 3
	releasedTerm      = "010390808014808014000301000000020000000300000000000080800c"
	releasedHead      = "0368010000000100000018010300008080140003010000000200000003000000000000010000008080c58bc6d101" +
		"0000040100000001000000808018" +
		"01000000020000008080c58bc6d10101000000020000008080148080c58bc6d1018080c58bc6d1018080c58bc6d1010013" +
		"01000000030000008080c58bc6d101010000000300000000ffffffffffffffff7f008080c58bc6d1010010" +
		"01000000040000008080c58bc6d101010000000400000000ffffffffffffffff7f008080c58bc6d1010010" +
		"0101000000020000008080c58bc6d1010000"
)

// A node of 0.11.0 takes a peer for an older one if a capability flag is missing from its messages.
func TestMessagesHaveTheCapabilitiesOfTheRelease(t *testing.T) {
	n := followerOfRedis(3 << 16)
	n.ping(revisionNow, progress{})
	n.announceTerm()
	var got []string
	for _, e := range n.Outbox() {
		got = append(got, hex.EncodeToString(e.Append(nil)))
	}
	want := []string{releasedPing, releasedPing, releasedPing, releasedTerm, releasedTerm, releasedTerm}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAPingWithoutAStatusIsAnswered(t *testing.T) {
	n := followerOfRedis(3 << 16)
	ping, err := Parse(must.Get(hex.DecodeString(releasedFirstPing)))
	if err != nil {
		t.Fatal(err)
	}
	n.receivePing(revisionNow, n.peer(memberNamed(2)), 0, &ping, progress{})
	want := "0102" + releasedPing[4:] // a pong differs only in its kind
	if got := hex.EncodeToString(n.Outbox()[0].Append(nil)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// After an upgrade from 0.11.0, a rollback finds the same state. It still says that each peer has all capabilities.
func TestTheStateOfTheReleaseGoesBackToIt(t *testing.T) {
	n := NewNode(Options{Self: 1<<32 | 8, Nodes: 3, Redis: true, Nonce: func() uint32 { return 99 }})
	if err := n.ImportState(must.Get(hex.DecodeString(releasedHead))); err != nil {
		t.Fatal(err)
	}
	want := strings.Replace(releasedHead, "18010300", "18010380", 1) // 0.11.0 ignores termCapabilities in a state
	if got := hex.EncodeToString(exported(n)[0]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
