package textfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestAWrongEncodingIsReportedWithItsLine(t *testing.T) {
	for data, want := range map[string]string{
		"a\nM\u00fcller \ufffd\n":          "<nil>",
		"\xff\xfea\x00\n\x00":              "<nil>",
		"a\r\nb\r\nM\xfcller\r\n":          `line 3: the byte 0xFC is not UTF-8, but 'ü' in Latin-1`,
		"a\nb\xe2\x82":                     "line 2: the byte 0xE2",
		"first\n\xff\xfeb\x00":             "line 2: the byte 0xFF",
		"first\nb\x00c\x00":                "line 2: it has a NUL byte",
		"\xff\xfea\x00\n\x00b\x00c":        "line 2: the file is UTF-16 or UTF-32 whose end is cut off",
		"PK\x03\x04\x14\x00\x06\x00\x08\n": "line 1: this is a workbook",
	} {
		if got := fmt.Sprint(Check(Decode([]byte(data)))); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", data, got, want)
		}
	}
}
