package h2

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"weak"

	"golang.org/x/net/http2/hpack"

	"sluice/internal/testkit/race"
	"sluice/proxy/wire/serving"
)

// decodeLikeTheLibrary decodes the blocks of one connection, and compares each result with that of hpack alone. Of each
// block, at most so many fields are wanted. It returns how many values came from the remembered literal.
func decodeLikeTheLibrary(t *testing.T, blocks [][]byte, most int) (repeated int) {
	t.Helper()
	var got, want []string
	var ours *decoder
	ours = newDecoder(func(name, value string) bool {
		got = append(got, name, value)
		if ours.repeats {
			repeated++
		}
		return len(got) < 2*most
	})
	var judge *hpack.Decoder
	judge = hpack.NewDecoder(tableBytes, func(f hpack.HeaderField) {
		want = append(want, f.Name, f.Value)
		judge.SetEmitEnabled(len(want) < 2*most)
	})
	for i, block := range blocks {
		got, want = nil, nil
		judge.SetEmitEnabled(true)
		_, wrong := judge.Write(block)
		if wrong == nil {
			wrong = judge.Close()
		}
		err := ours.decode(bytes.Clone(block))
		if (err == nil) != (wrong == nil) || !slices.Equal(got, want) {
			t.Fatalf("block %d, %x:\n%q, %v; the library has\n%q, %v", i, block, got, err, want, wrong)
		}
		if err != nil {
			break // the connection ends
		}
		if i%7 == 6 {
			ours.forget()
		}
	}
	return repeated
}

// generatedBlocks returns the blocks of a client that repeats a few long values under changing names, resizes its
// table, and now and then damages a block.
func generatedBlocks(t testing.TB, r *rand.Rand) (blocks [][]byte) {
	token := strings.Repeat("eyJhbGciOi", 5+r.IntN(100))
	values := []string{"", "short", token, token, token, token[1:] + "A", token + token, strings.Repeat("\xfe", 200)}
	names := []string{"authorization", "cookie", "x-own", "x-other", ":path"}
	var out bytes.Buffer
	encoder := hpack.NewEncoder(&out)
	for range 30 {
		out.Reset()
		if r.IntN(10) == 0 {
			encoder.SetMaxDynamicTableSize(r.Uint32N(tableBytes))
		}
		for range r.IntN(8) {
			f := hpack.HeaderField{
				Name: names[r.IntN(len(names))], Value: values[r.IntN(len(values))], Sensitive: r.IntN(3) > 0,
			}
			if err := encoder.WriteField(f); err != nil {
				t.Fatal(err)
			}
		}
		block := bytes.Clone(out.Bytes())
		switch damage := r.IntN(60); {
		case len(block) == 0:
		case damage == 0:
			block = block[:r.IntN(len(block))]
		case damage == 1:
			block[r.IntN(len(block))] ^= 1 << r.IntN(8)
		case damage == 2:
			block[r.IntN(min(len(block), 6))] = byte(r.Uint32())
		case damage == 3:
			block = append(block, 0x20) // a table's size, too late
		}
		blocks = append(blocks, block)
	}
	return blocks
}

func TestRememberedLiteralsChangeNoResult(t *testing.T) {
	race.Skip(t)
	repeated := 0
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		repeated += decodeLikeTheLibrary(t, generatedBlocks(t, r), 1+r.IntN(12))
	}
	if repeated < 200 {
		t.Errorf("only %d values were repeated, so the test shows little", repeated)
	}
}

func FuzzDecodeLikeTheLibrary(f *testing.F) {
	for seed := range uint64(10) {
		blocks := generatedBlocks(f, rand.New(rand.NewPCG(seed, 0)))
		f.Add(blocks[0], blocks[1], uint8(seed))
	}
	f.Fuzz(func(t *testing.T, a, b []byte, most uint8) {
		decodeLikeTheLibrary(t, [][]byte{a, a, b, a, b, b}, 1+int(most))
	})
}

func TestARepeatedTokenIsNotAllocatedAgain(t *testing.T) {
	race.Skip(t)
	token := hpack.HeaderField{Name: "authorization", Value: strings.Repeat("eyJhbGciOi", 80), Sensitive: true}
	sent := new(blockEncoder).get(t, token)
	block := make([]byte, len(sent))
	var last string
	d := newDecoder(func(_, value string) bool {
		last = value
		return true
	})
	allocations := testing.AllocsPerRun(10, func() {
		copy(block, sent)
		if err := d.decode(block); err != nil || last != token.Value {
			t.Fatal(err, last)
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want none", allocations)
	}
}

func TestAnIdleConnectionKeepsNothingOfItsLastHead(t *testing.T) {
	c := newConn(&serving.Conn{Settings: &serving.Settings{IdleTimeout: time.Hour, HeaderTimeout: time.Hour}}, nil)
	token := hpack.HeaderField{Name: "authorization", Value: strings.Repeat("eyJhbGciOi", 80), Sensitive: true}
	block := new(blockEncoder).get(t, token, hpack.HeaderField{Name: "x-large", Value: strings.Repeat("a", 50_000)})
	if err := c.decode(block, 1<<20, nil); err != nil {
		t.Fatal(err)
	}
	parts := map[string]weak.Pointer[byte]{
		"block": weak.Make(&block[0]), "head": weak.Make(&c.head.head[0]), "token": weak.Make(&c.decoder.last.code[0]),
	}
	c.Check(serving.Sweep{})
	c.Check(serving.Sweep{})
	runtime.GC()
	for name, part := range parts {
		if part.Value() != nil {
			t.Errorf("the %s is kept", name)
		}
	}
	if n := len(c.decoder.value); n > 0 {
		t.Errorf("a value of %d bytes is kept", n)
	}
}
