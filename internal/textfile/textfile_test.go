package textfile

import (
	"bytes"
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
			text += []string{"x", "ü", "例", "😀", "\n", " ", "#"}[random.IntN(7)]
		}
		for _, mark := range []string{"", "\ufeff"} {
			for _, end := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
				saved := mark + strings.ReplaceAll(text, "\n", end)
				for _, data := range [][]byte{
					[]byte(saved),
					wide(binary.LittleEndian, utf16.Encode([]rune(saved))), wide(binary.BigEndian, utf16.Encode([]rune(saved))),
					wide(binary.LittleEndian, []rune(saved)), wide(binary.BigEndian, []rune(saved)),
				} {
					if got := string(Decode(data)); got != text {
						t.Fatalf("%q gives %q, want %q", data, got, text)
					}
				}
			}
		}
	}
}

func TestDecode(t *testing.T) {
	for data, want := range map[string]string{
		"":                             "",
		"\ufeffa\r\n\ufeffb\r\n":       "a\nb\n", // two files, joined
		"M\xfcnchen":                   "M\xfcnchen",
		"\xff\xfea\x00b":               "\xff\xfea\x00b", // cut off
		"\x00\x01\x00\x02\x03\x04\xff": "\x00\x01\x00\x02\x03\x04\xff",
	} {
		if got := string(Decode([]byte(data))); got != want {
			t.Errorf("%q gives %q, want %q", data, got, want)
		}
	}
}

func TestTheLimit(t *testing.T) {
	if _, err := ReadFrom(bytes.NewReader(make([]byte, 10)), 10); err != nil {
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
