package body

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

type noFields struct{}

func (noFields) Reserves(string) bool { return false }

// A try may end anywhere in a body that was read ahead.
func TestAReplayGivesTheWholeBodyAndReadsItOnce(t *testing.T) {
	const text = "0123456789"
	for cut := range len(text) + 1 {
		var b Request
		b.Open(httptest.NewRequest("PUT", "/", strings.NewReader(text)))
		if _, err := b.ReadAll(100); err != nil {
			t.Fatal(err)
		}
		r := b.Replay(b.Forward(noFields{}), int64(len(text)), 100)
		_, _ = io.CopyN(io.Discard, r, int64(cut)) // from memory
		for range 2 {
			if !r.CanRewind() {
				t.Fatalf("after %d bytes: it cannot rewind", cut)
			}
			r.Rewind()
			got, err := io.ReadAll(iotest.OneByteReader(r))
			if string(got) != text || err != nil || b.Received() != int64(len(text)) {
				t.Errorf("after %d bytes: %q, %v; %d bytes were received", cut, got, err, b.Received())
			}
		}
	}
}

func TestABodyThatIsStillArrivingCannotBeRewound(t *testing.T) {
	var b Request
	b.Open(httptest.NewRequest("PUT", "/", strings.NewReader("0123456789")))
	r := b.Replay(b.Forward(noFields{}), 10, 100)
	for read := 1; read <= 10; read++ {
		_, _ = r.Read(make([]byte, 1)) // from memory
		if got := r.CanRewind(); got != (read == 10) {
			t.Errorf("after %d bytes: CanRewind is %v", read, got)
		}
	}
}
