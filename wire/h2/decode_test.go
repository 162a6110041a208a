package h2

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2/hpack"
)

// decodeBoth decodes the blocks of a connection with our decoder and that of x/net. Both return all fields, and the
// number of blocks that they accept.
func decodeBoth(blocks [][]byte) (ours, theirs []string, oursOK, theirsOK int) {
	d := decoder{maxSize: tableBytes}
	for _, b := range blocks {
		if d.decode(b, func(name, value []byte) { ours = append(ours, string(name)+"="+string(value)) }) != nil {
			break
		}
		oursOK++
	}
	x := hpack.NewDecoder(tableBytes, func(f hpack.HeaderField) { theirs = append(theirs, f.Name+"="+f.Value) })
	for _, b := range blocks {
		if _, err := x.Write(b); err != nil || x.Close() != nil {
			break
		}
		theirsOK++
	}
	return ours, theirs, oursOK, theirsOK
}

// What the encoder of x/net writes is read in the same way, whatever sizes its table takes.
func TestDecoderReadsWhatOthersWrite(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	names := []string{":path", "cookie", "x-a", "x-" + strings.Repeat("long", 30), "authorization", "accept"}
	for range 300 {
		var blocks [][]byte
		var want []string
		var buf bytes.Buffer
		var before []byte // clients repeat their token
		e := hpack.NewEncoder(&buf)
		for range 1 + r.IntN(20) {
			buf.Reset()
			if r.IntN(5) == 0 {
				e.SetMaxDynamicTableSize(uint32(r.IntN(tableBytes + 1)))
			}
			for range r.IntN(10) {
				value := make([]byte, r.IntN(1+r.IntN(900)))
				for i := range value {
					if value[i] = byte(r.IntN(256)); r.IntN(4) > 0 {
						value[i] = 'a' + value[i]%26
					}
				}
				if r.IntN(3) == 0 {
					value = before
				}
				before = value
				f := hpack.HeaderField{Name: names[r.IntN(len(names))], Value: string(value), Sensitive: r.IntN(3) == 0}
				if err := e.WriteField(f); err != nil {
					t.Fatal(err)
				}
				want = append(want, f.Name+"="+f.Value)
			}
			blocks = append(blocks, bytes.Clone(buf.Bytes()))
		}
		ours, _, accepted, _ := decodeBoth(blocks)
		if accepted != len(blocks) || !slices.Equal(ours, want) {
			t.Fatalf("%d of %d blocks, %d of %d fields", accepted, len(blocks), len(ours), len(want))
		}
	}
}

func FuzzDecoder(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 3000 {
		b := make([]byte, 1+r.IntN(40))
		for i := range b {
			if b[i] = byte(r.IntN(256)); r.IntN(3) == 0 {
				b[i] = []byte{0x00, 0x40, 0x82, 0xbe, 0xff, 0x3f, 0xe1, 0x1f}[r.IntN(8)]
			}
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		half := len(b) / 2
		ours, theirs, oursOK, theirsOK := decodeBoth([][]byte{b[:half], b[half:]})
		if oursOK != theirsOK || !slices.Equal(ours[:min(len(ours), len(theirs))], theirs[:min(len(ours), len(theirs))]) {
			t.Errorf("%x: %d blocks %q, x/net %d blocks %q", b, oursOK, ours, theirsOK, theirs)
		}
	})
}

var token = "Bearer " + strings.Repeat("eyJhbGciOiJSUzI1NiIsImtpZCI6IjE", 25)

// BenchmarkDecode compares with the decoder of x/net, for a request with a bearer token.
func BenchmarkDecode(b *testing.B) {
	var buf bytes.Buffer
	e := hpack.NewEncoder(&buf)
	for _, f := range [][2]string{{":method", "GET"}, {":scheme", "https"}, {":authority", "a"}, {":path", "/api/items/7"}, {"authorization", token}} {
		if err := e.WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: true}); err != nil {
			b.Fatal(err)
		}
	}
	b.Run("sluice", func(b *testing.B) {
		d := decoder{maxSize: tableBytes}
		b.ReportAllocs()
		for b.Loop() {
			if err := d.decode(buf.Bytes(), func(_, _ []byte) {}); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("x-net", func(b *testing.B) {
		d := hpack.NewDecoder(tableBytes, func(hpack.HeaderField) {})
		b.ReportAllocs()
		for b.Loop() {
			if _, err := d.Write(buf.Bytes()); err != nil {
				b.Fatal(err)
			}
		}
	})
}
