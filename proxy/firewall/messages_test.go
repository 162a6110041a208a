package firewall

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const message = `{"note":"a garden chair"}`

func enveloped(text string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(text)))) + text
}

// However a body is divided, the same messages are copied.
func TestMessagesDoNotDependOnReads(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	texts := []string{"", "\x08\x01\x10\x02", message, "\x0a\x05chair", `["a"]`, strings.Repeat("\x12\x01a", 400)}
	for range 300 {
		var sent, want string
		for range 1 + random.IntN(8) {
			text := texts[random.IntN(len(texts))]
			sent += enveloped(text)
			if text == message || text == `["a"]` {
				want += enveloped(text)
			}
		}
		var m messages
		for part := range slices.Chunk([]byte(sent), 1+random.IntN(40)) {
			m.add(part)
		}
		if !bytes.Equal(m.copied, []byte(want)) || m.complete != len(want) || m.skip != 0 {
			t.Fatalf("of %q, %q is copied, of which %d bytes are complete", sent, m.copied, m.complete)
		}
	}
}
