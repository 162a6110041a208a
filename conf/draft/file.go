package draft

import (
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"sluice/internal/textfile"
)

// maxBytes limits the size of a file that is read.
const maxBytes = 16 << 20

// ReadText returns the content of a file as UTF-8 without a byte order mark and with plain ends of lines. Files come as
// people save them: Windows writes UTF-16, and old editors Windows-1252.
func ReadText(file string) ([]byte, error) {
	text, err := textfile.ReadUpTo(file, maxBytes)
	if err != nil || utf8.Valid(text) {
		return text, err
	}
	return charmap.Windows1252.NewDecoder().Bytes(text)
}
