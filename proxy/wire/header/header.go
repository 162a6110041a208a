// Package header reads the fields of an [http.Header] as a proxy must: where the gateway and a service could each
// choose another of several values, it takes none.
package header

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Single returns the value of a field that has exactly one, and else "".
func Single(values []string) string {
	if len(values) == 1 {
		return values[0]
	}
	return ""
}

// At returns the values of a request at a place, header:NAME or cookie:NAME, as they are written.
func At(h http.Header, place string) (values []string) {
	kind, name, _ := strings.Cut(place, ":")
	if kind == "header" {
		return h.Values(name)
	}
	for _, line := range h["Cookie"] {
		for pair := range strings.SplitSeq(line, ";") {
			if written, value, _ := strings.Cut(pair, "="); WithoutSpace(written) == name {
				values = append(values, value)
			}
		}
	}
	return values
}

// WithoutSpace removes the white space of Latin-1, as which Python reads a field.
func WithoutSpace(text string) string { return spaces.Replace(text) }

var spaces = strings.NewReplacer(" ", "", "\t", "", "\r", "", "\n", "", "\x85", "", "\xa0", "")

// MediaType returns the type in Content-Type, in lower case and without parameters. It is "" if there are two fields.
func MediaType(h http.Header) string {
	media, _, _ := strings.Cut(Single(h["Content-Type"]), ";")
	return strings.ToLower(strings.TrimSpace(media))
}

// IsJSON reports whether a media type is application/json, or one with the suffix +json (RFC 6839 §3.1).
func IsJSON(media string) bool {
	if media == "application/json" {
		return true
	}
	return strings.HasPrefix(media, "application/") && strings.HasSuffix(media, "+json")
}

// SplitWeight splits an element of an Accept field into its name and its weight (RFC 9110 §12.4.2). A malformed weight
// counts as 0, because the client wanted to say something other than "gladly".
func SplitWeight(element string) (name string, thousandths int) {
	name, parameters, _ := strings.Cut(element, ";")
	thousandths = 1000
	for p := range strings.SplitSeq(parameters, ";") {
		key, value, _ := strings.Cut(strings.TrimSpace(p), "=")
		if !strings.EqualFold(key, "q") {
			continue
		}
		thousandths = 0
		if q, err := strconv.ParseFloat(value, 64); err == nil && q >= 0 && q <= 1 {
			thousandths = int(q * 1000)
		}
	}
	return strings.TrimSpace(name), thousandths
}

// Size returns the total length of the names and values of all fields.
func Size(h http.Header) (n int) {
	for name, values := range h {
		for _, v := range values {
			n += len(name) + len(v)
		}
	}
	return n
}

// Clone copies a header and, unlike [http.Header.Clone], its strings, which may point into the buffer of a connection.
// All of them share one allocation.
func Clone(h http.Header) http.Header {
	size, count := 0, 0
	for name, values := range h {
		size += len(name)
		count += len(values)
		for _, v := range values {
			size += len(v)
		}
	}
	var texts strings.Builder
	texts.Grow(size)
	clone := func(s string) string {
		texts.WriteString(s)
		return texts.String()[texts.Len()-len(s):]
	}
	out := make(http.Header, len(h))
	all := make([]string, 0, count)
	for name, values := range h {
		for _, v := range values {
			all = append(all, clone(v))
		}
		out[clone(name)] = slices.Clip(all[len(all)-len(values):])
	}
	return out
}

// ChangeCookies replaces the values of those attributes in Set-Cookie for which change returns true. It changes the
// list of values in place.
func ChangeCookies(h http.Header, change func(attribute, value string) (string, bool)) {
	for i, cookie := range h["Set-Cookie"] {
		parts := strings.Split(cookie, ";")
		for k, part := range parts[1:] {
			name, value, _ := strings.Cut(part, "=")
			if to, ok := change(strings.Trim(name, " \t"), strings.Trim(value, " \t")); ok {
				parts[k+1] = name + "=" + to
			}
		}
		h["Set-Cookie"][i] = strings.Join(parts, ";")
	}
}
