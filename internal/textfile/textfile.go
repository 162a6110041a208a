// Package textfile reads text as people and their tools save it: with a byte-order mark, as UTF-16 or UTF-32, and
// with the line ends of any system. Every file that a person may have written is read through it.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// MaxBytes limits a file, so that the name of a device or of a database does not use up the memory.
const MaxBytes = 16 << 20

// Read returns the text of the file at path: see [Decode].
func Read(path string) ([]byte, error) { return ReadUpTo(path, MaxBytes) }

// ReadUpTo is [Read] for a file of at most limit bytes. Its error is a [*fs.PathError].
func ReadUpTo(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := ReadFrom(f, limit)
	if _, named := err.(*fs.PathError); err != nil && !named {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}

// ReadFrom returns the text that r has, in at most limit bytes.
func ReadFrom(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("the file is larger than %s", size(limit))
	}
	return Decode(data), nil
}

func size(n int64) string {
	if n%(1<<20) == 0 {
		return fmt.Sprintf("%dMiB", n>>20)
	}
	return fmt.Sprintf("%d bytes", n)
}

const byteOrderMark = "\ufeff"

// Decode returns data as UTF-8 whose lines end with a line feed alone. It removes byte-order marks from the beginning
// of every line, because files are joined with cat. Bytes of another encoding, such as Latin-1, stay as they are:
// nothing says which one it is. The result may share memory with data.
func Decode(data []byte) []byte {
	if e, unit := wideEncoding(data); e != nil && len(data)%unit == 0 {
		if text, err := e.NewDecoder().Bytes(data); err == nil {
			data = text
		}
	}
	for bytes.HasPrefix(data, []byte(byteOrderMark)) {
		data = data[len(byteOrderMark):]
	}
	// A file that was converted twice has \r\r\n.
	for _, end := range []string{"\r\r\n", "\r\n", "\r", "\n" + byteOrderMark} {
		if bytes.Contains(data, []byte(end)) {
			data = bytes.ReplaceAll(data, []byte(end), []byte("\n"))
		}
	}
	return data
}

// wideEncoding returns the encoding of data and the bytes of its code unit, or nil for an encoding of single bytes.
// Without a byte-order mark, the zeros of the first characters tell (YAML 1.2.2 §5.2).
func wideEncoding(data []byte) (encoding.Encoding, int) {
	switch {
	case beginsLike(data, "\xff\xfe\x00\x00"), beginsLike(data, "a\x00\x00\x00a\x00\x00\x00"):
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM), 4
	case beginsLike(data, "\x00\x00\xfe\xff"), beginsLike(data, "\x00\x00\x00a\x00\x00\x00a"):
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM), 4
	case beginsLike(data, "\xff\xfe"), beginsLike(data, "a\x00a\x00"):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), 2
	case beginsLike(data, "\xfe\xff"), beginsLike(data, "\x00a\x00a"):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), 2
	}
	return nil, 1
}

// beginsLike reports whether data begins with the bytes of pattern, in which a stands for any character of ASCII from
// the tab on.
func beginsLike(data []byte, pattern string) bool {
	if len(data) < len(pattern) {
		return false
	}
	for i, c := range data[:len(pattern)] {
		matches := c == pattern[i]
		if pattern[i] == 'a' {
			matches = '\t' <= c && c < utf8.RuneSelf
		}
		if !matches {
			return false
		}
	}
	return true
}

// maxValueBytes limits a file with one value. It is the limit of a Secret in Kubernetes.
const maxValueBytes = 1 << 20

// Value returns the one value that the file at path has, such as a token, without the white space around it.
func Value(path string) (string, error) {
	text, err := ReadUpTo(path, maxValueBytes)
	if err != nil {
		return "", err
	}
	if err := Check(text); err != nil {
		return "", &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return strings.TrimSpace(string(text)), nil
}
