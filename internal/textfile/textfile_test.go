package textfile

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestEveryWayToSaveATextGivesThatText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	wide := func(order binary.ByteOrder, units any) []byte {
		data, _ := binary.Append(nil, order, units)
		return data
	}
	for range 200 {
		text := "ab"
		for range random.IntN(20) {
			text += []string{"x", "ü", "例", "😀", "\ufffd", "\n", " ", "#"}[random.IntN(8)]
		}
		for _, end := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
			saved := strings.ReplaceAll(text, "\n", end)
			marked := []rune("\ufeff" + saved)
			for _, data := range [][]byte{
				[]byte(saved), []byte(string(marked)),
				wide(binary.LittleEndian, utf16.Encode(marked)), wide(binary.BigEndian, utf16.Encode(marked)),
				wide(binary.LittleEndian, marked), wide(binary.BigEndian, marked),
			} {
				if got, err := Decode(data); err != nil || string(got) != text {
					t.Fatalf("%q gives %q and %v, want %q", data, got, err, text)
				}
			}
		}
	}
}

func TestDecode(t *testing.T) {
	for data, want := range map[string]string{
		"":                       "",
		"\xff\xfe":               "",
		"\ufeffa\r\n\ufeffb\r\n": "a\nb\n", // two files, joined
	} {
		if got, err := Decode([]byte(data)); err != nil || string(got) != want {
			t.Errorf("%q gives %q and %v, want %q", data, got, err, want)
		}
	}
}

func TestTheLimit(t *testing.T) {
	if _, err := ReadFrom(strings.NewReader("0123456789"), 10); err != nil {
		t.Error(err)
	}
	if _, err := ReadUpTo("/dev/zero", 1<<20); err == nil || err.Error() != "read /dev/zero: the file is larger than 1MiB" {
		t.Errorf("an endless file: %v", err)
	}
}

func TestPlainJSON(t *testing.T) {
	for text, want := range map[string]string{
		"// ü\n{\t\"a\": [1, /* b\nc */ 2,], // d\n}": "    \n{ \"a\": [1,     \n     2 ]      \n}",
		`{"a": "http://x/*", "b\"//": "*/,}"}`:        `{"a": "http://x/*", "b\"//": "*/,}"}`,
		`{"a": "\`:                                    `{"a": "\`,
		`{"a": 1 /*`:                                  `{"a": 1   `,
		"{a: /*}":                                     "",
		"a: http://x":                                 "",
		"// a":                                        "",
	} {
		if got := string(PlainJSON([]byte(text))); got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}
