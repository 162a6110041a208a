package crs

import (
	"bytes"
	"math/bits"
	"net/http"
	"slices"
	"strings"
	"sync"

	"sluice/internal/sniff"
)

// Copy keeps what is inspected of a body that may be larger than the limit: its beginning, or a multipart form without
// the content of its files, which no rule checks. It is an [io.Writer] for the body.
type Copy struct {
	// OnlyHeads lets a large form lose the content of all its parts, for [Settings.FreeText]. So content that no rule
	// reads cannot hide the name of a file.
	OnlyHeads bool

	kept   []byte
	pool   *sync.Pool // from which kept is, or nil
	limit  int
	border string // of a multipart form that services read in the same way, or ""
	bundle bool   // see [isBundle]
	part   int    // where the last part that is known begins in kept: at its border
	cut    bool
}

// completion is the room for what [Copy.Text] adds.
const completion = 128

// NewCopy returns a copy for the body of a request with this header.
func NewCopy(h http.Header, limit int) Copy {
	c := Copy{limit: limit - completion}
	if types := h["Content-Type"]; len(types) == 1 && KindOf(types[0]) == KindMultipart {
		if border, sure := boundary(types[0]); sure {
			c.border = border
			c.bundle = isBundle(types[0])
		}
	}
	return c
}

// Len returns the size of the copy.
func (c *Copy) Len() int { return len(c.kept) }

// Cut reports that the body had more to inspect than the limit allows. What follows is not kept.
func (c *Copy) Cut() bool { return c.cut }

// HasFiles reports whether the copy is a multipart form, of which also the rest is worth reading.
func (c *Copy) HasFiles() bool { return c.border != "" && !c.cut }

func (c *Copy) Write(b []byte) (int, error) {
	if c.cut {
		return len(b), nil
	}
	if size := len(c.kept) + len(b); c.border != "" && size > cap(c.kept) {
		c.grow(size)
	}
	c.kept = append(c.kept, b...)
	if len(c.kept) > c.limit {
		c.dropFiles()
	}
	if len(c.kept) > c.limit {
		c.kept = c.kept[:c.limit]
		c.part = 0
		c.cut = true
	}
	return len(b), nil
}

// formBuffers has the buffers of forms, by how often minFormBuffer is doubled. A form within the limit keeps its files,
// because any later part can make it ambiguous, and then they are inspected. New memory for them would cost more than
// the rest of the upload.
var formBuffers [bits.UintSize]sync.Pool

// minFormBuffer is a little above a power of two, so that a buffer holds the usual limit and the write that exceeds it.
const minFormBuffer = 1<<10 + 1<<7

// grow moves the copy to a buffer with room for size bytes.
func (c *Copy) grow(size int) {
	doublings := bits.Len(uint(size-1) / minFormBuffer)
	pool := &formBuffers[doublings]
	buffer, _ := pool.Get().(*[]byte)
	if buffer == nil {
		buffer = new(make([]byte, 0, minFormBuffer<<doublings))
	}
	kept := append(*buffer, c.kept...)
	c.Recycle()
	c.kept, c.pool = kept, pool
}

// Recycle lets other copies use the memory of this one, whose text nobody may read any more. It is optional.
func (c *Copy) Recycle() {
	if c.pool != nil {
		c.pool.Put(new(c.kept[:0]))
	}
	c.kept, c.pool = nil, nil
}

// Text returns what was kept. Unless the body has ended there, it is completed to a document or a form, so that its
// values have the same names as in the whole body.
func (c *Copy) Text(ended bool) []byte {
	if ended && !c.cut {
		return c.kept
	}
	c.dropFiles()
	if c.border == "" {
		if sniff.MayBeJSON(c.kept) {
			b := sniff.AsUTF8(c.kept)
			return completeJSON(b[:min(len(b), c.limit)], c.limit+completion)
		}
		return c.kept
	}
	last := c.kept[c.part:]
	lineEnd := c.lineEndOf(last)
	switch {
	case bytes.HasPrefix(last[len(c.border):], []byte("--")): // the end of the form
		return c.kept
	case bytes.Contains(last, []byte(lineEnd+lineEnd)):
		return slices.Concat(c.kept, []byte(lineEnd+c.border+"--\r\n"))
	}
	return slices.Concat(c.kept[:c.part], []byte(c.border+"--\r\n"))
}

// dropFiles removes the content of files from the parts that are not checked yet.
func (c *Copy) dropFiles() {
	if c.border == "" {
		return
	}
	out, rest := c.kept[:c.part], c.kept[c.part:]
	switch {
	case c.part == 0 && c.bundle:
		rest = rest[len(rest)-len(withoutPreamble(text(rest), c.border)):]
	case c.part == 0:
		rest = bytes.TrimLeft(rest, "\r\n")
	}
	if !bytes.HasPrefix(rest, []byte(c.border)) { // readForm refuses it
		c.border = ""
		return
	}
	for more := true; more; {
		var end int
		end, more = nextDelimiter(text(rest[len(c.border):]), c.border)
		if more {
			end += len(c.border)
		} else {
			end = len(rest)
		}
		c.part = len(out)
		out = c.appendPart(out, rest[:end], more) // in place, because it gets no longer
		rest = rest[end:]
	}
	c.kept = out
}

// smallFile is the size up to which a file is kept if it may be JSON, because some clients send the fields of a form
// in such a file.
const smallFile = 16 << 10

// lineEndOf returns how the lines of a part end, which begins with its border.
func (c *Copy) lineEndOf(part []byte) string {
	if c.bundle && bytes.HasPrefix(part[len(c.border):], []byte("\n")) {
		return "\n"
	}
	return "\r\n"
}

// These marks replace the content of a bundle's file, so that the copy is judged like the whole body.
const (
	binaryMark = "\xff\xff\xff\xff" // for [isBinary]
	headMark   = "\r\n\r\n"         // where the head ends for Rack, if lines end in a bare line feed
)

// appendPart appends a part, from its border to the next one. Of a file whose end is not known, the last bytes stay,
// because they may be the beginning of a border, or of a header for Rack.
func (c *Copy) appendPart(out, part []byte, whole bool) []byte {
	lineEnd := c.lineEndOf(part)
	isBare := lineEnd == "\n"
	_, content, _ := strings.Cut(text(part[len(c.border):]), lineEnd+lineEnd)
	stays := len(lineEnd)
	if !whole {
		stays = len(c.border) + 1
	}
	if !whole && isBare {
		stays = max(stays, len("\nContent-Disposition"))
	}
	marks := ""
	if c.bundle {
		marks = binaryMark
	}
	if isBare && strings.Contains(content, headMark) {
		marks = binaryMark + headMark
	}
	if len(content) <= stays+len(marks) || (isBare && mentionsPartHeader(content)) {
		return append(out, part...)
	}
	begin := len(part) - len(content)
	head := text(part[len(c.border):begin])
	smallJSON := len(content) <= smallFile && sniff.MayBeJSON(bytesOf(content))
	if !c.OnlyHeads && (smallJSON || !c.isFile(head, content[:len(content)-stays], lineEnd)) {
		return append(out, part...)
	}
	out = append(out, part[:begin]...)
	out = append(out, marks...)
	at := len(out)
	out = append(out, part[len(part)-stays:]...)
	if !whole {
		out[at] = '.' // a border must not seem to begin a line here
	}
	return out
}

// isFile reports whether a part with this head and this beginning is a file.
func (c *Copy) isFile(head, content, lineEnd string) bool {
	if c.bundle {
		return isBundledFile(head, content, lineEnd)
	}
	return isFilePart(head)
}

// isFilePart reports whether all services take a part with this head for a file.
func isFilePart(head string) bool {
	head, found := strings.CutPrefix(head, "\r\n")
	p, state := readPart(head + "\r\n")
	return found && state == formClear && p.filename != ""
}
