package segment

import (
	"bytes"
	"time"
)

// Tail returns the matching lines that were written after a position, oldest first, and the next position.
// The position "" is the current end of the log. Tail reads about most bytes; the next call returns the
// remaining lines. Unlike [Follow] it keeps nothing open, so clients can poll.
func Tail(
	path string, q Query, quote func(string) string, position string, most int64,
) (lines [][]byte, next string, err error) {
	m, err := compile(&q, quote)
	if err != nil {
		return nil, "", err
	}
	all, err := list(path)
	if err != nil {
		return nil, "", err
	}
	var files []*opened // four are enough, because clients poll every few seconds
	err = openEach(all[:min(len(all), 4)], func(o *opened) bool {
		files = append(files, o)
		return true
	})
	defer func() {
		for _, f := range files {
			f.Close()
		}
	}()
	if err != nil {
		return nil, "", err
	}
	at, offset := 0, int64(0)
	if len(files) == 0 || !files[0].rotated.IsZero() {
		at = -1 // nothing has been written since the last rotation
	}
	if position == "" {
		if at < 0 {
			return nil, cursor(0, time.Now().UnixNano()), nil // the end of no file, but a time
		}
		return nil, cursor(files[0].id, files[0].size), nil
	}
	key, from, err := parseCursor(position)
	if err != nil {
		return nil, "", err
	}
	for i, f := range files { // if the file no longer exists, continue with the current one
		switch {
		case f.id == key:
			at, offset = i, from
		case key == 0 && from > 0 && f.rotated.After(time.Unix(0, from)): // written and rotated since then
			at = i
		}
	}
	next = position
	for ; at >= 0 && at < len(files) && most > 0; at, offset = at-1, 0 {
		f, read := files[at], int64(0)
		err := f.scan(offset, func(line []byte) bool {
			text, complete := bytes.CutSuffix(line, []byte("\n"))
			if complete {
				read += int64(len(line))
				if m.matches(text) {
					lines = append(lines, bytes.Clone(text))
				}
			}
			return read < most
		})
		if err != nil {
			return lines, next, err
		}
		next = cursor(f.id, offset+read)
		most -= read
	}
	return lines, next, nil
}
