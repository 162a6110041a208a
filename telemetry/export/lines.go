package export

import (
	"bytes"
	"iter"
	"time"

	"github.com/tidwall/gjson"

	"sluice/telemetry/segment"
)

// each yields the number of each line and the line without its line feed.
func each(lines []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for i := 0; len(lines) > 0; i++ {
			line, rest, _ := bytes.Cut(lines, []byte{'\n'})
			if !yield(i, line) {
				return
			}
			lines = rest
		}
	}
}

// firstLines returns as many whole lines as fit into n bytes, but at least one.
func firstLines(lines []byte, n int) []byte {
	if len(lines) <= n {
		return lines
	}
	return lines[:max(bytes.LastIndexByte(lines[:n], '\n'), bytes.IndexByte(lines, '\n'))+1]
}

// lineTime returns the time in a line's first field, or the current time when there is none.
func lineTime(line []byte) time.Time {
	if ms, ok := segment.Time(line); ok {
		return time.UnixMilli(ms)
	}
	return time.Now()
}

// fields yields the names and values of a line.
func fields(line []byte) iter.Seq2[gjson.Result, gjson.Result] { return gjson.ParseBytes(line).ForEach }
