package transform

import (
	"path"
	"strings"
	"unicode/utf8"
)

// cmdLine undoes what hides a shell command: it drops quotes, \ and ^, makes one space of each run of separators, drops
// that space before / and (, and puts ASCII in lower case.
func cmdLine(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	spaceDue := false
	for _, c := range []byte(s) {
		switch c {
		case '"', '\'', '\\', '^':
			continue
		case ' ', ',', ';', '\t', '\r', '\n':
			spaceDue = true
			continue
		}
		if spaceDue && c != '/' && c != '(' {
			b.WriteByte(' ')
		}
		spaceDue = false
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b.WriteByte(c)
	}
	if spaceDue {
		b.WriteByte(' ')
	}
	return b.String()
}

// compressWhitespace makes one space of each run of white space: that of ASCII, U+0085, U+00A0, and a stray byte 0xA0.
func compressWhitespace(s string) string {
	var b strings.Builder
	copied := 0 // b has the result for s[:copied]
	for i := 0; i < len(s); {
		run := leadingSpace(s[i:])
		if run == 0 {
			_, size := utf8.DecodeRuneInString(s[i:])
			i += size
			continue
		}
		if s[i:i+run] != " " {
			b.Grow(len(s) - copied)
			b.WriteString(s[copied:i])
			b.WriteByte(' ')
			copied = i + run
		}
		i += run
	}
	if copied == 0 {
		return s
	}
	b.WriteString(s[copied:])
	return b.String()
}

// leadingSpace returns the length of the white space that s begins with, as compressWhitespace defines it.
func leadingSpace(s string) (n int) {
	for n < len(s) {
		switch c := s[n]; {
		case c == ' ', '\t' <= c && c <= '\r', c == 0xA0:
			n++
		case strings.HasPrefix(s[n:], "\u0085"), strings.HasPrefix(s[n:], "\u00a0"):
			n += 2
		default:
			return n
		}
	}
	return n
}

// removeCommentsChar removes what begins and ends comments, and leaves their text.
func removeCommentsChar(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for s != "" {
		switch {
		case s[0] == '#':
			s = s[1:]
		case strings.HasPrefix(s, "<!--"):
			s = s[4:]
		case strings.HasPrefix(s, "-->"):
			s = s[3:]
		case strings.HasPrefix(s, "--"), strings.HasPrefix(s, "/*"), strings.HasPrefix(s, "*/"):
			s = s[2:]
		default:
			b.WriteByte(s[0])
			s = s[1:]
		}
	}
	return b.String()
}

// replaceComments makes a space of each /* comment */, also of one that does not end.
func replaceComments(s string) string {
	if !strings.Contains(s, "/*") {
		return s
	}
	var b strings.Builder
	b.Grow(len(s))
	for {
		before, comment, found := strings.Cut(s, "/*")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		b.WriteByte(' ')
		_, s, _ = strings.Cut(comment, "*/")
	}
}

// normalizePath resolves dot segments and repeated slashes. A trailing slash stays, even after the root: / becomes //.
func normalizePath(s string) string {
	clean := path.Clean(s)
	switch {
	case clean == ".":
		return ""
	case strings.HasSuffix(s, "/"):
		return clean + "/"
	}
	return clean
}

// normalizePathWin also takes \ for /, and drops what Windows ignores when it opens a file.
func normalizePathWin(s string) string {
	clean := normalizePath(strings.ReplaceAll(s, `\`, "/"))
	return trimSegments(dropDataStream(clean))
}

// dropDataStream removes the name of an NTFS alternate data stream from the last segment: a.txt::$DATA is a.txt.
func dropDataStream(p string) string {
	file := strings.TrimSuffix(p, "/")
	start := strings.LastIndexByte(file, '/') + 1
	hasDrive := len(file) >= 2 && isASCIILetter(rune(file[0])) && file[1] == ':'
	if hasDrive {
		start = max(start, len("C:"))
	}
	colon := strings.IndexByte(file[start:], ':')
	if colon < 0 {
		return p
	}
	return file[:start+colon] + p[len(file):]
}

// trimSegments removes the dots and spaces at the end of each segment, and a segment of which nothing is left then.
// Segments that are empty or only dots stay.
func trimSegments(p string) string {
	endsInDotOrSpace := strings.HasSuffix(p, ".") || strings.HasSuffix(p, " ")
	if !endsInDotOrSpace && !strings.Contains(p, "./") && !strings.Contains(p, " /") {
		return p
	}
	var b strings.Builder
	b.Grow(len(p))
	separator := ""
	for segment := range strings.SplitSeq(p, "/") {
		if strings.TrimRight(segment, ".") != "" {
			segment = strings.TrimRight(segment, ". ")
			if segment == "" {
				continue
			}
		}
		b.WriteString(separator)
		b.WriteString(segment)
		separator = "/"
	}
	return b.String()
}
