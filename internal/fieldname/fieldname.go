// Package fieldname compares names of header fields as the most careless service does. CGI, WSGI and PHP turn a name
// into a variable, in which case does not count and hyphens and underscores are the same. PHP adds dots to these, and
// some servers of CGI every character that is no letter or digit.
package fieldname

import "strings"

func fold(c byte) byte {
	switch {
	case 'A' <= c && c <= 'Z':
		return c | 0x20
	case 'a' <= c && c <= 'z', '0' <= c && c <= '9':
		return c
	}
	return '-'
}

// IsPlain reports whether a name has only letters, digits and hyphens.
func IsPlain(name string) bool {
	for i := range len(name) {
		if name[i] != '-' && fold(name[i]) == '-' {
			return false
		}
	}
	return true
}

// Fold returns the spelling of a name in lower case and with hyphens.
func Fold(name string) string {
	b := []byte(name)
	for i, c := range b {
		b[i] = fold(c)
	}
	return string(b)
}

// Same reports whether some service takes two names for one.
func Same(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if fold(a[i]) != fold(b[i]) {
			return false
		}
	}
	return true
}

// Patterns are names. One that ends with * stands for all names that begin like it.
type Patterns []string

// Has reports whether a pattern matches the name in any of its spellings.
func (p Patterns) Has(name string) bool {
	for _, pattern := range p {
		if Same(pattern, name) {
			return true
		}
		prefix, wildcard := strings.CutSuffix(pattern, "*")
		if wildcard && len(name) >= len(prefix) && Same(prefix, name[:len(prefix)]) {
			return true
		}
	}
	return false
}
