package h1

import "net/http"

// maxSearchedListBytes is the longest list that is searched again for each name, which needs no allocation.
const maxSearchedListBytes = 64

// NameList tells which fields of a header are named in a list such as Connection. Asking about all fields takes linear
// time, however long the sender makes the list. The zero value names none.
type NameList struct {
	short  []string
	listed map[string]bool // in place of short: by the header's names in lower case
}

// NewNameList reads the lines of a list of field names. The result knows only the fields that h has now.
func NewNameList(lines []string, h http.Header) NameList {
	size := len(lines)
	for _, line := range lines {
		size += len(line)
	}
	if size <= maxSearchedListBytes {
		return NameList{short: lines}
	}
	listed := make(map[string]bool, len(h))
	var lower []byte
	for name := range h {
		lower = appendLower(lower[:0], name)
		listed[string(lower)] = false
	}
	for _, line := range lines {
		for name := range Tokens(line) {
			lower = appendLower(lower[:0], name)
			if already, isField := listed[string(lower)]; isField && !already {
				listed[string(lower)] = true
			}
		}
	}
	return NameList{listed: listed}
}

// Has reports whether the list names this field of the header, ignoring case.
func (l NameList) Has(name string) bool {
	if l.listed == nil {
		return HasToken(l.short, name)
	}
	var lower [64]byte
	return l.listed[string(appendLower(lower[:0], name))]
}

func appendLower(b []byte, s string) []byte {
	for i := range len(s) {
		b = append(b, lowerASCII(s[i]))
	}
	return b
}
