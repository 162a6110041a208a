package textfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"
)

// EncodingError says where a file is not text in an encoding that [Decode] knows.
type EncodingError struct {
	Line int // from 1
	Why  string
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d: %s; save the file as UTF-8 text", e.Line, e.Why)
}

// Check returns an [*EncodingError] unless text, a result of [Decode], is UTF-8 without NUL. Readers of JSON and CSV
// would replace such bytes, and so store another name than the one that was written.
func Check(text []byte) error {
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		return nil
	}
	if wide, _ := wideEncoding(text); wide != nil {
		return &EncodingError{1 + bytes.Count(text, []byte("\n")), "the file is UTF-16 or UTF-32 whose end is cut off"}
	}
	if bytes.HasPrefix(text, []byte("PK\x03\x04")) || bytes.HasPrefix(text, []byte("\xd0\xcf\x11\xe0")) {
		return &EncodingError{1, "this is a workbook or an archive; export the sheet as CSV"}
	}
	line := 1
	for {
		c, n := utf8.DecodeRune(text)
		switch {
		case c == 0:
			return &EncodingError{line, "it has a NUL byte, as UTF-16 does"}
		case c == utf8.RuneError && n == 1:
			why := fmt.Sprintf("the byte 0x%02X is not UTF-8, but %q in Latin-1", text[0], rune(text[0]))
			return &EncodingError{line, why}
		case c == '\n':
			line++
		}
		text = text[n:]
	}
}
