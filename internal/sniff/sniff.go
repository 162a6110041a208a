// Package sniff tells how a lenient service may read a body: which media type it sees, and whether it may find JSON.
// The firewall and the framing of gRPC must agree on that, or a body could pass between them without inspection.
package sniff

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// MediaOf returns the media type of a Content-Type, in lower case. PHP ends it at a comma or a space, too.
func MediaOf(contentType string) string {
	media := strings.TrimSpace(contentType)
	if i := strings.IndexAny(media, ";, \t"); i >= 0 {
		media = media[:i]
	}
	return strings.ToLower(media)
}

// textUnits are the code units of a JSON text: bytes of UTF-8, or the wider units of UTF-16 and UTF-32, which
// Python's json.loads reads, too.
type textUnits struct {
	width int
	order binary.ByteOrder
}

// unitsOf detects the units from the first bytes. It returns the text after a byte order mark.
func unitsOf(b []byte) (textUnits, []byte) {
	has := func(mark string) bool { return bytes.HasPrefix(b, []byte(mark)) }
	switch {
	case has("\xef\xbb\xbf"):
		return textUnits{width: 1}, b[3:]
	case has("\xff\xfe\x00\x00"):
		return textUnits{4, binary.LittleEndian}, b[4:]
	case has("\x00\x00\xfe\xff"):
		return textUnits{4, binary.BigEndian}, b[4:]
	case has("\xff\xfe"):
		return textUnits{2, binary.LittleEndian}, b[2:]
	case has("\xfe\xff"):
		return textUnits{2, binary.BigEndian}, b[2:]
	case len(b) < 4, b[0] != 0 && b[1] != 0:
		return textUnits{width: 1}, b
	case b[0] == 0 && b[1] == 0:
		return textUnits{4, binary.BigEndian}, b
	case b[0] == 0:
		return textUnits{2, binary.BigEndian}, b
	case b[2] == 0 && b[3] == 0:
		return textUnits{4, binary.LittleEndian}, b
	}
	return textUnits{2, binary.LittleEndian}, b
}

func (u textUnits) first(b []byte) rune {
	switch u.width {
	case 2:
		return rune(u.order.Uint16(b))
	case 4:
		return rune(u.order.Uint32(b))
	}
	return rune(b[0])
}

// MayBeJSON reports whether a text, or its beginning, may be a JSON document with a string.
func MayBeJSON(b []byte) bool {
	if len(b) < 4 {
		return true // too early to tell
	}
	u, b := unitsOf(b)
	for ; len(b) >= u.width; b = b[u.width:] {
		switch u.first(b) {
		case ' ', '\t', '\r', '\n':
		case '{', '[', '"':
			return true
		default:
			return false
		}
	}
	return true
}

// AsUTF8 returns a JSON text in UTF-8, without a byte order mark.
func AsUTF8(b []byte) []byte {
	u, b := unitsOf(b)
	if u.width == 1 {
		return b
	}
	var wide []uint16
	for ; len(b) >= u.width; b = b[u.width:] {
		if u.width == 2 {
			wide = append(wide, uint16(u.first(b))) // also halves of surrogate pairs
		} else {
			wide = utf16.AppendRune(wide, u.first(b))
		}
	}
	return []byte(string(utf16.Decode(wide)))
}
