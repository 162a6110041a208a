package body

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/proxy/wire/coding"
)

// pieces returns a text in reads of random sizes.
type pieces struct {
	rest   []byte
	random *rand.Rand
}

func (p *pieces) Read(b []byte) (int, error) {
	n := copy(b[:min(len(b), 1+p.random.IntN(3000))], p.rest)
	p.rest = p.rest[n:]
	if len(p.rest) == 0 && (n == 0 || p.random.IntN(2) == 0) {
		return n, io.EOF
	}
	return n, nil
}

// recorder is a filter that records what passes.
type recorder struct {
	io.Reader
	seen bytes.Buffer
}

func (r *recorder) SetSource(source io.Reader) { r.Reader = io.TeeReader(source, &r.seen) }

// reserved is the one field that a client may not send.
type reserved string

func (r reserved) Reserves(name string) bool { return name == string(r) }

func open(source io.Reader, length int) *Request {
	r := httptest.NewRequest(http.MethodPost, "/", source)
	r.ContentLength = int64(length)
	b := new(Request)
	b.Open(r)
	return b
}

// Stages read ahead in any order and with any limits. What one finds depends on no earlier one's limit.
func TestReadingAheadChangesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		content := make([]byte, 1+random.IntN(20_000))
		for i := range content {
			content[i] = byte(i * 7)
		}
		length := []int{len(content), -1}[random.IntN(2)]
		b := open(&pieces{content, random}, length)
		var filter recorder
		b.Filter(&filter)

		complete := false
		for range random.IntN(5) {
			limit := random.IntN(30_000)
			want := TooLarge
			if complete || len(content) <= limit {
				want = Complete
			}
			var got Result
			var err error
			switch random.IntN(3) {
			case 0:
				got, err = b.ReadAll(limit)
			case 1:
				got, err = b.ReadPrefix(limit, func([]byte) bool { return true })
			default:
				got, err = b.ReadPrefix(limit, func([]byte) bool { return false })
				if !complete {
					want = Stopped
				}
			}
			if got != want || err != nil || !bytes.HasPrefix(content, b.Bytes()) {
				t.Fatalf("%d bytes, limit %d: got %v and %v, want %v", len(content), limit, got, err, want)
			}
			complete = got == Complete
		}

		want := content
		if complete && random.IntN(2) == 0 {
			want = []byte("changed")
			b.Replace(bytes.Clone(want))
		}
		forwarded, err := io.ReadAll(b.Forward(reserved("")))
		if err != nil || !bytes.Equal(forwarded, want) {
			t.Fatalf("the service gets %d bytes and %v, want %d", len(forwarded), err, len(want))
		}
		if !bytes.Equal(filter.seen.Bytes(), content) || b.Received() != int64(len(content)) {
			t.Fatalf("of %d bytes, the filter saw %d, and %d are counted", len(content), filter.seen.Len(), b.Received())
		}
		b.Free()
	}
}

func TestNothingBeyondTheMaximumIsForwarded(t *testing.T) {
	b := open(strings.NewReader("0123456789"), -1)
	b.SetMax(4)
	forwarded, err := io.ReadAll(b.Forward(reserved("")))
	if string(forwarded) != "0123" || !errors.Is(err, ErrMaxBody) || !b.ExceededMax() {
		t.Errorf("got %q and %v, want 0123 and ErrMaxBody", forwarded, err)
	}

	b = open(strings.NewReader("0123456789"), -1)
	b.SetMax(4)
	if _, err := b.ReadAll(100); !errors.Is(err, ErrMaxBody) {
		t.Errorf("reading ahead: got %v, want ErrMaxBody", err)
	}
}

func TestFiltersSeeNothingBeyondTheMaximum(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		content := make([]byte, 1+random.IntN(8000))
		maximum := []int{0, len(content) - 1, len(content), random.IntN(8000)}[random.IntN(4)]
		b := open(&pieces{content, random}, -1)
		b.SetMax(int64(maximum))
		var filter recorder
		if random.IntN(2) == 0 {
			b.Filter(&filter)
		} else {
			b.FilterSource(&filter)
		}
		forwarded, err := io.ReadAll(b.Forward(reserved("")))
		want, tooLarge := min(len(content), maximum), len(content) > maximum
		if filter.seen.Len() != want || len(forwarded) != want || (err != nil) != tooLarge || b.ExceededMax() != tooLarge {
			t.Fatalf("of %d bytes with a maximum of %d, the filter saw %d, and the service got %d and %v",
				len(content), maximum, filter.seen.Len(), len(forwarded), err)
		}
	}
}

func TestReservedFieldsLeaveTheTrailer(t *testing.T) {
	b := open(strings.NewReader("text"), -1)
	b.r.Trailer = http.Header{"X-Tenant-Id": {"acme"}, "X-Checksum": {"1"}}
	if _, err := io.ReadAll(b.Forward(reserved("X-Tenant-Id"))); err != nil {
		t.Fatal(err)
	}
	if len(b.r.Trailer) != 1 || b.r.Trailer["X-Checksum"] == nil {
		t.Errorf("the trailer is %v, want only X-Checksum", b.r.Trailer)
	}
}

func TestALaterStageMayDecodeWhatWasTooLargeForAnEarlierOne(t *testing.T) {
	content := strings.Repeat("a", 1000)
	compressed := coding.CompressGzip([]byte(content))
	b := open(bytes.NewReader(compressed), len(compressed))
	b.r.Header.Set("Content-Encoding", "gzip")
	if result, err := b.ReadAll(100); result != Complete || err != nil {
		t.Fatalf("got %v and %v", result, err)
	}
	if _, err := b.Decode(100); !errors.Is(err, coding.ErrTooLarge) {
		t.Errorf("with a limit of 100: got %v, want ErrTooLarge", err)
	}
	if got, err := b.Content(1000); string(got) != content || err != nil {
		t.Errorf("with a limit of 1000: got %d bytes and %v", len(got), err)
	}
}
