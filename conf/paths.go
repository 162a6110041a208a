package conf

import (
	"net/url"
	"strings"
)

// PathPattern is the path of a route in its parts. Equal ones match the same requests.
type PathPattern struct {
	Segments []Segment
	Rest     bool // it ends with *
}

// Segment is what stands between two slashes of a [PathPattern].
type Segment struct {
	Param bool   // it stands for any segment that is not empty
	Text  string // of a literal, decoded
}

// SplitPath returns the parts of a route's path. It does not check the path.
func SplitPath(path string) (p PathPattern) {
	path, p.Rest = strings.CutSuffix(path, "/*")
	for _, text := range strings.Split(path, "/")[1:] {
		s := Segment{Param: strings.HasPrefix(text, "{")}
		if !s.Param {
			s.Text, _ = url.PathUnescape(text)
		}
		p.Segments = append(p.Segments, s)
	}
	return p
}

// Compare is negative if the router prefers p. From the left, a literal or the end of an exact pattern comes first,
// then a parameter, then *.
func (p PathPattern) Compare(o PathPattern) int {
	rank := func(p PathPattern, i int) int {
		switch {
		case i < len(p.Segments) && p.Segments[i].Param:
			return 2
		case i < len(p.Segments):
			return 1
		case p.Rest:
			return 3
		}
		return 0
	}
	for i := 0; ; i++ {
		a, b := rank(p, i), rank(o, i)
		if a != b || a == 0 || a == 3 {
			return a - b
		}
		if c := strings.Compare(p.Segments[i].Text, o.Segments[i].Text); c != 0 {
			return c
		}
	}
}

// PathShape returns path without the names of its parameters, so that equal results match the same paths.
func PathShape(path string) string {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if strings.HasPrefix(s, "{") {
			segments[i] = "{}"
		}
	}
	return strings.Join(segments, "/")
}
