package segment

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
)

// Result has the statistics of a search and the cursor for the next page.
type Result struct {
	Next    string `json:"next,omitempty"` // cursor of the remaining lines; empty: there are none
	Lines   int    `json:"lines"`
	Files   int    `json:"files"`   // opened
	Blocks  int    `json:"blocks"`  // read
	Skipped int    `json:"skipped"` // excluded by the index
	Bytes   int64  `json:"bytes"`   // searched text
}

// ErrGone is the error of a cursor whose file has been removed by age.
var ErrGone = errors.New("the page is gone: its file has been removed")

// Search calls emit with the matching lines of the log at path, newest first, until emit returns false, the
// limit is reached or ctx is done. A line is valid only during the call. quote returns a value as it is
// written within quotes in the log.
func Search(
	ctx context.Context, path string, q Query, quote func(string) string, emit func(line []byte) bool,
) (Result, error) {
	return SearchFor(ctx, time.Duration(1<<62), path, q, quote, func(line []byte, _ Cursor) bool { return emit(line) })
}

// SearchFor is Search with a time limit, after which it stops with a cursor for the remaining lines. Each
// line comes with the cursor of the lines after it.
func SearchFor(
	ctx context.Context, most time.Duration, path string, q Query, quote func(string) string,
	emit func(line []byte, next Cursor) bool,
) (Result, error) {
	m, err := compile(&q, quote)
	if err != nil {
		return Result{}, err
	}
	s := search{matcher: m, ctx: ctx, began: time.Now(), most: most, emit: emit, limit: q.limit(), before: 1 << 62}
	if q.After != "" {
		if s.key, s.before, err = parseCursor(q.After); err != nil {
			return Result{}, err
		}
		s.seeking = true
	}
	err = s.run(path)
	return s.Result, err
}

type search struct {
	*matcher
	Result
	ctx   context.Context
	began time.Time
	most  time.Duration // time limit
	emit  func([]byte, Cursor) bool
	limit int
	done  bool

	seeking bool   // skip files until that with the cursor's key
	key     uint64 // of the current text
	before  int64  // only lines that begin before this offset
	hits    []hit
	z       *zstd.Decoder
	frame   []byte
	text    []byte
}

// hit has the bounds of a matching line in a piece of text.
type hit struct{ from, to int }

func (s *search) run(path string) error {
	files, err := list(path)
	if err != nil {
		return err
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a file that can be searched", path)
	}
	s.z = must.Get(zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(1<<30)))
	defer s.z.Close()
	// Files that were rotated before the query's time have only earlier times. The cursor may point into one.
	recent := slices.DeleteFunc(files, func(f file) bool {
		return !f.rotated.IsZero() && f.rotated.UnixMilli()+1000 < s.since
	})
	openErr := openEach(recent, func(o *opened) bool {
		defer o.Close()
		err = s.file(o)
		return err == nil && !s.done
	})
	err = cmp.Or(err, openErr)
	if err == nil && s.seeking && len(recent) == len(files) {
		return ErrGone
	}
	return err
}

// file searches one file.
func (s *search) file(o *opened) (err error) {
	if s.seeking && o.id != s.key {
		return nil
	}
	s.key, s.seeking = o.id, false
	s.Files++
	switch {
	case !o.compressed:
		err = s.plain(o)
	case o.index != nil:
		err = s.blocks(o)
	default:
		err = s.whole(o)
	}
	s.before = 1 << 62
	return err
}

// pieceSize is how much of an uncompressed file is read at once, in bytes.
const pieceSize = 1 << 20

// plain searches an uncompressed text, starting at its end.
func (s *search) plain(o *opened) error {
	end := min(o.size, s.before)
	want := int64(pieceSize)
	for end > 0 && !s.done {
		if err := s.ctx.Err(); err != nil {
			return err
		}
		start := max(0, end-want)
		s.text = slices.Grow(s.text[:0], int(end-start))[:end-start]
		if _, err := o.ReadAt(s.text, start); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		text := s.text
		if start > 0 { // the first line may have begun earlier
			n := bytes.IndexByte(text, '\n') + 1
			if n == 0 || n == len(text) {
				want *= 2 // a line longer than a piece
				continue
			}
			text = text[n:]
			start += int64(n)
		}
		s.Blocks++
		s.lines(text, start)
		if s.isBeforeSince(text) {
			return nil
		}
		end, want = start, pieceSize
		s.stopWhenLate(end)
	}
	return nil
}

// Lines are written when their requests end, so they are nearly in the order of these times. Whether a piece
// is old is decided by its first lines, as some may have no duration.
const (
	maxDisorderMS = 5000 // deviation from that order, in milliseconds
	sampledLines  = 64
)

// isBeforeSince reports whether everything before this piece of text is older than the query's time range.
func (s *search) isBeforeSince(text []byte) bool {
	if s.since <= 0 {
		return false
	}
	judged := false
	for range sampledLines {
		line, rest, more := bytes.Cut(text, []byte{'\n'})
		if !more {
			break
		}
		at, ok := Time(line)
		if duration, has := Number(line, "duration_ms"); has {
			at += int64(duration)
		}
		if !ok || at+maxDisorderMS >= s.since {
			return false
		}
		judged, text = true, rest
	}
	return judged
}

// blocks searches a compressed text with its index, starting at the end.
func (s *search) blocks(o *opened) error {
	for _, b := range slices.Backward(o.index.blocks) {
		if s.done {
			return nil
		}
		if err := s.ctx.Err(); err != nil {
			return err
		}
		if b.rawOffset >= s.before {
			continue
		}
		if !s.mayMatch(&b) {
			s.Skipped++
			continue
		}
		s.frame = slices.Grow(s.frame[:0], int(b.size))[:b.size]
		if _, err := o.ReadAt(s.frame, b.offset); err != nil {
			return fmt.Errorf("read a block of %s: %w", o.Name(), err)
		}
		var err error
		if s.text, err = s.z.DecodeAll(s.frame, s.text[:0]); err != nil {
			return fmt.Errorf("decompress a block of %s: %w", o.Name(), err)
		}
		s.Blocks++
		s.lines(s.text, b.rawOffset)
		s.stopWhenLate(b.rawOffset)
	}
	return nil
}

// stopWhenLate ends the search when its time is over. The lines before the offset remain for the next page.
func (s *search) stopWhenLate(before int64) {
	if !s.done && before > 0 && time.Since(s.began) > s.most {
		s.done = true
		s.Next = cursor(s.key, before)
	}
}

// whole searches a compressed text without an index. It reads from the beginning and keeps the last matching
// lines.
func (s *search) whole(o *opened) error {
	var last []Line
	offset := int64(0)
	err := o.scan(0, func(line []byte) bool {
		if text := bytes.TrimSuffix(line, []byte("\n")); len(text) > 0 && offset < s.before && s.matches(text) {
			last = append(last[max(0, len(last)-s.limit):], Line{offset, bytes.Clone(text)})
		}
		offset += int64(len(line))
		return s.ctx.Err() == nil
	})
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) { // a file that is cut short still has its first lines
		return fmt.Errorf("decompress %s: %w", o.Name(), err)
	}
	s.Blocks++
	s.Bytes += offset
	for i := len(last) - 1; i >= 0 && !s.done && s.ctx.Err() == nil; i-- {
		s.emitLine(last[i].Text, last[i].At)
	}
	return s.ctx.Err()
}

// lines emits the matching lines of a piece of text, last line first.
func (s *search) lines(text []byte, offset int64) {
	s.Bytes += int64(len(text))
	for _, h := range slices.Backward(s.find(text)) {
		if at := offset + int64(h.from); at < s.before {
			s.emitLine(text[h.from:h.to], at)
			if s.done {
				return
			}
		}
	}
}

// find returns the matching lines of text. When the query has a text that lines must contain, it looks only
// at lines with this text.
func (s *search) find(text []byte) []hit {
	s.hits = s.hits[:0]
	for at := 0; at < len(text); {
		from := at
		if len(s.needles) > 0 {
			n := bytes.Index(text[at:], s.needles[0])
			if n < 0 {
				break
			}
			from = at + bytes.LastIndexByte(text[at:at+n], '\n') + 1
		}
		to := len(text)
		if n := bytes.IndexByte(text[from:], '\n'); n >= 0 {
			to = from + n
		}
		if to > from && s.matches(text[from:to]) {
			s.hits = append(s.hits, hit{from, to})
		}
		at = to + 1
	}
	return s.hits
}

func (s *search) emitLine(line []byte, at int64) {
	s.Lines++
	if !s.emit(line, Cursor{s.key, at}) || s.Lines >= s.limit {
		s.done = true
		s.Next = cursor(s.key, at)
	}
}

// Cursor is where a search continues: in the text with this key, before this offset.
type Cursor struct {
	key    uint64
	before int64
}

func (c Cursor) String() string { return cursor(c.key, c.before) }

func cursor(key uint64, before int64) string { return fmt.Sprintf("%x:%x", key, before) }

func parseCursor(c string) (key uint64, before int64, err error) {
	k, at, _ := strings.Cut(c, ":")
	key, keyErr := strconv.ParseUint(k, 16, 64)
	before, atErr := strconv.ParseInt(at, 16, 64)
	if keyErr != nil || atErr != nil {
		return 0, 0, fmt.Errorf("%q is not a cursor of a search", c)
	}
	return key, before, nil
}
