package textfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// EncodingError says where a file is neither UTF-8 nor in the encoding that its byte-order mark names.
type EncodingError struct {
	Line, Column int // from 1
	Why          string
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d: %s; save the file as UTF-8 text", e.Line, e.Why)
}

const byteOrderMark = "\ufeff"

// marks has UTF-32 first, because its little-endian mark begins with that of UTF-16.
var marks = []struct {
	prefix, name string
	encoding     encoding.Encoding
}{
	{"\xff\xfe\x00\x00", "UTF-32", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", "UTF-32", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", "UTF-16", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{"\xfe\xff", "UTF-16", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

// Decode returns data as UTF-8 whose lines end with a line feed alone. A byte-order mark names the encoding, and data
// without one is UTF-8. The result may share memory with data.
//
// For any other data, the error is an [*EncodingError]. The text is returned with it, but only its ASCII is reliable.
func Decode(data []byte) ([]byte, error) {
	for _, mark := range marks {
		if !bytes.HasPrefix(data, []byte(mark.prefix)) {
			continue
		}
		// The decoder never fails: it replaces a bad sequence with U+FFFD, which then encodes to other bytes.
		decoded, _ := mark.encoding.NewDecoder().Bytes(data)
		text := plainLines(decoded)
		if at := bytes.IndexRune(text, utf8.RuneError); at >= 0 {
			if again, _ := mark.encoding.NewEncoder().Bytes(decoded); !bytes.Equal(again, data) {
				return text, errorAfter(text[:at], "the "+mark.name+" text is damaged or cut off")
			}
		}
		return text, check(text)
	}
	text := plainLines(data)
	return text, check(text)
}

// plainLines ends each line with a line feed alone. It removes byte-order marks from the beginning of every line,
// because files are joined with cat.
func plainLines(text []byte) []byte {
	for bytes.HasPrefix(text, []byte(byteOrderMark)) {
		text = text[len(byteOrderMark):]
	}
	// A file that was converted twice has \r\r\n.
	for _, end := range []string{"\r\r\n", "\r\n", "\r", "\n" + byteOrderMark} {
		if bytes.Contains(text, []byte(end)) {
			text = bytes.ReplaceAll(text, []byte(end), []byte("\n"))
		}
	}
	return text
}

// check rejects text that is not UTF-8. It also rejects NUL, because UTF-16 without a mark may be valid UTF-8.
func check(text []byte) error {
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		return nil
	}
	for at := 0; ; {
		c, n := utf8.DecodeRune(text[at:])
		switch {
		case c == 0:
			return errorAfter(text[:at], "a NUL byte is not text")
		case c == utf8.RuneError && n == 1:
			return errorAfter(text[:at], fmt.Sprintf("the byte 0x%02X is not UTF-8", text[at]))
		}
		at += n
	}
}

// errorAfter returns the error for the character that follows a text.
func errorAfter(text []byte, why string) error {
	lastLine := text[bytes.LastIndexByte(text, '\n')+1:]
	return &EncodingError{Line: 1 + bytes.Count(text, []byte("\n")), Column: 1 + utf8.RuneCount(lastLine), Why: why}
}
