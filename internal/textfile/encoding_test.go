package textfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestAWrongEncodingIsReportedWithItsPosition(t *testing.T) {
	for _, c := range []struct{ name, data, want string }{
		{"Latin-1", "a\r\nb\r\n\u00e4M\xfcller\r\n", "3:3: the byte 0xFC is not UTF-8"},
		{"UTF-8 cut off", "a\nb\xe2\x82", "2:2: the byte 0xE2 is not UTF-8"},
		{"UTF-16 appended to UTF-8", "first\n\xff\xfeb\x00", "2:1: the byte 0xFF is not UTF-8"},
		{"UTF-16LE without a mark", "a\x00b\x00", "1:2: a NUL byte is not text"},
		{"UTF-16BE without a mark", "\x00a\x00b", "1:1: a NUL byte is not text"},
		{"UTF-32 without a mark", "a\x00\x00\x00b\x00\x00\x00", "1:2: a NUL byte is not text"},
		{"NUL in UTF-16", "\xff\xfea\x00\x00\x00", "1:2: a NUL byte is not text"},
		{"UTF-16 cut off", "\xff\xfea\x00\r\x00\n\x00b\x00c", "2:2: the UTF-16 text is damaged or cut off"},
		{"a lone high surrogate", "\xff\xfea\x00\x3d\xd8b\x00", "1:2: the UTF-16 text is damaged or cut off"},
		{"a lone low surrogate", "\xfe\xff\x00\n\xde\x00", "2:1: the UTF-16 text is damaged or cut off"},
		{"UTF-32 cut off", "\x00\x00\xfe\xff\x00\x00\x00a\x00", "1:2: the UTF-32 text is damaged or cut off"},
		{"beyond Unicode", "\xff\xfe\x00\x00\x00\x00\x11\x00", "1:1: the UTF-32 text is damaged or cut off"},
		{"a workbook", "PK\x03\x04\x14\x00\x06\x00\x08\n", "1:6: a NUL byte is not text"},
	} {
		_, err := Decode([]byte(c.data))
		e, ok := errors.AsType[*EncodingError](err)
		if !ok || fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.Why) != c.want {
			t.Errorf("%s: got %#v, want %s", c.name, err, c.want)
		}
	}
}

func TestAFileInAWrongEncodingGivesNoText(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list.txt")
	if err := os.WriteFile(path, []byte("192.0.2.1\n# B\xfcro\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := "read " + path + ": line 2: the byte 0xFC is not UTF-8; save the file as UTF-8 text"
	if text, err := Read(path); text != nil || fmt.Sprint(err) != want {
		t.Errorf("got %q and %v, want %s", text, err, want)
	}
}
