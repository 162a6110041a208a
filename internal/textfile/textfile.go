// Package textfile reads text as people and their tools save it: as UTF-8, as UTF-16 or UTF-32 with a byte-order mark,
// and with the line ends of any system. Every file that a person may have written is read through it.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// MaxBytes limits a file, so that the name of a device or of a database does not use up the memory.
const MaxBytes = 16 << 20

// Read returns the text of the file at path: see [Decode]. With an error, it returns no text.
func Read(path string) ([]byte, error) { return ReadUpTo(path, MaxBytes) }

// ReadUpTo is [Read] for a file of at most limit bytes. Its error is a [*fs.PathError].
func ReadUpTo(path string, limit int64) ([]byte, error) { return readFile(path, limit, ReadFrom) }

// ReadASCII is [ReadUpTo] for a file of which only the ASCII matters. Other bytes are no error. It drops NULs, which
// would hide every line of UTF-16 without a mark. A file of only NULs keeps them, so that it does not seem empty.
func ReadASCII(path string, limit int64) ([]byte, error) {
	data, err := ReadBytes(path, limit)
	text, _ := Decode(data)
	if rest := bytes.ReplaceAll(text, []byte{0}, nil); len(rest) > 0 {
		text = rest
	}
	return text, err
}

// ReadBytes is [ReadUpTo] without decoding.
func ReadBytes(path string, limit int64) ([]byte, error) { return readFile(path, limit, bytesFrom) }

func readFile(path string, limit int64, read func(io.Reader, int64) ([]byte, error)) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := read(f, limit)
	if _, named := err.(*fs.PathError); err != nil && !named {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return data, err
}

// ReadFrom returns the text that r has, in at most limit bytes.
func ReadFrom(r io.Reader, limit int64) ([]byte, error) {
	data, err := bytesFrom(r, limit)
	if err != nil {
		return nil, err
	}
	text, err := Decode(data)
	if err != nil {
		return nil, err
	}
	return text, nil
}

func bytesFrom(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("the file is larger than %s", size(limit))
	}
	return data, nil
}

func size(n int64) string {
	if n%(1<<20) == 0 {
		return fmt.Sprintf("%dMiB", n>>20)
	}
	return fmt.Sprintf("%d bytes", n)
}

// maxValueBytes limits a file with one value. It is the limit of a Secret in Kubernetes.
const maxValueBytes = 1 << 20

// Value returns the one value that the file at path has, such as a token, without the white space around it.
func Value(path string) (string, error) {
	text, err := ReadUpTo(path, maxValueBytes)
	return strings.TrimSpace(string(text)), err
}
