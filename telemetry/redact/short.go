package redact

import "strings"

// A log keeps only the beginning of a value, so the sender of a long one must not make the detectors read all of it.
const (
	maxShownBytes = 1 << 10 // of a value that is cut; no field of a request has more in any log
	maxReadBytes  = 8 << 10 // a longer value is cut; tokens and queries of GraphQL are shorter
)

const ellipsis = "…"

// ShortPath is [Redactor.Path] for a string that a log will cut. A nil Redactor returns the path as it is.
func (r *Redactor) ShortPath(path string) string {
	switch {
	case r == nil:
		return path
	case len(path) > maxReadBytes: // no segment is redacted because of a later one
		return r.ShortPath(wholeParts(path[:maxShownBytes], "/")) + ellipsis
	case r.CleanPath(bytesOf(path)):
		return path
	}
	return string(r.Path(nil, bytesOf(path)))
}

// ShortQuery is [Redactor.Query] for a string that a log will cut.
func (r *Redactor) ShortQuery(query string) string {
	if len(query) > maxReadBytes { // each pair is redacted by itself
		return r.ShortQuery(wholeParts(query[:maxShownBytes], "&;")) + ellipsis
	}
	return string(r.Query(nil, bytesOf(query)))
}

// ShortText is [Redactor.SafeText] for a text that a log will cut.
func (r *Redactor) ShortText(text string) string {
	if r == nil {
		return text
	}
	return r.shorten(text, " ", r.SafeText)
}

// TextWithin is ShortText for a small field that is written for each request. It may cut after shownBytes.
func (r *Redactor) TextWithin(text string, shownBytes int) string {
	if r == nil || len(r.patterns) > 0 || len(text) <= 2*shownBytes {
		return r.ShortText(text)
	}
	return redactBeginning(text, shownBytes, " ", r.SafeText)
}

// ShortHeader is [Redactor.Header] for a value that a log will cut. Without a name, all detectors apply.
func (r *Redactor) ShortHeader(name, value string) string {
	redact := func(s string) string { return string(r.Header(nil, name, bytesOf(s))) }
	switch {
	case holdsURL(name):
		return r.shorten(value, "?&", redact)
	case r.on.has(Field) && r.names.of(bytesOf(name)) == secret: // no detector runs, and a hash needs all of it
		return redact(value)
	}
	return r.shorten(value, " ", redact)
}

// shorten redacts a text, or the beginning of a long one.
func (r *Redactor) shorten(text, separators string, redact func(string) string) string {
	if len(text) <= maxReadBytes {
		return redact(text)
	}
	if len(r.patterns) > 0 { // a match can have any length
		return ellipsis
	}
	return redactBeginning(text, maxShownBytes, separators, redact)
}

// redactBeginning redacts up to n bytes of a text that has at least twice as many.
//
// A secret can span separators, as a card number does, and no detector recognises its first half. So the beginning is
// redacted both alone and with the text that follows it, and the result ends where the two differ.
func redactBeginning(text string, n int, separators string, redact func(string) string) string {
	alone := redact(wholeParts(text[:n], separators))
	inContext := redact(text[:2*n])
	same := 0
	for same < min(len(alone), len(inContext)) && alone[same] == inContext[same] {
		same++
	}
	return alone[:same] + ellipsis
}

// wholeParts returns a text up to its last separator.
func wholeParts(text, separators string) string {
	return text[:strings.LastIndexAny(text, separators)+1]
}
