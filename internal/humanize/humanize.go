// Package humanize writes numbers and texts for people.
package humanize

import (
	"strconv"
	"strings"
)

// Bytes returns a number of bytes with a unit, in powers of 1024, such as 1.5MiB.
func Bytes(n float64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	i := 0
	for n >= 1000 && i < len(units)-1 {
		n /= 1024
		i++
	}
	if i == 0 || n >= 100 {
		return strconv.FormatFloat(n, 'f', 0, 64) + units[i]
	}
	return strconv.FormatFloat(n, 'f', 1, 64) + units[i]
}

// Shorten returns text with at most n bytes, and so with at most n characters however they are counted.
func Shorten(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:max(0, n-len("…"))], "") + "…"
}
