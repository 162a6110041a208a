package weburl

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// hidden replaces what was removed.
const hidden = "[redacted]"

// Public returns a URL without its secrets. A text that is not a URL is shown up to its first question mark.
func Public(text string) string {
	text = Escaped(text)
	scheme, rest, ok := strings.Cut(text, "://")
	if !ok {
		scheme, rest = "", text
	} else {
		scheme += "://"
	}
	rest, query, _ := strings.Cut(rest, "?")
	// Passwords in URLs are often not escaped, so everything up to the last @ is hidden.
	host, path, _ := strings.Cut(rest, "/")
	if _, after, found := strings.CutLast(rest, "@"); scheme != "" && found {
		host, path, _ = strings.Cut(after, "/")
		host = hidden + "@" + host
	}
	text = scheme + host
	if strings.Contains(rest, "/") {
		text += "/" + path
	}
	if query != "" {
		text += "?" + hidden
	}
	return text
}

// Escaped returns the URL with its user and password escaped where necessary: a password is often inserted
// as it is, for example from a variable. Parts that are already escaped do not change.
func Escaped(text string) string {
	scheme, rest, ok := strings.Cut(text, "://")
	at := endOfUser(text, rest)
	if !ok || at < 0 {
		return text
	}
	name, password, given := strings.Cut(rest[:at], ":")
	user := escapedPart(name)
	if given {
		user += ":" + escapedPart(password)
	}
	return scheme + "://" + user + rest[at:]
}

// endOfUser returns the position of the @ before the host in rest, which is text without its scheme, or -1.
// A password may contain any character that ends a host, and a query may contain an @.
func endOfUser(text, rest string) int {
	u, err := url.Parse(text)
	if err == nil && u.User == nil && (u.Port() == "" || strings.HasPrefix(u.Scheme, "http")) {
		return -1 // the @ belongs to the path or the query; what looks like a port may be the start of a password
	}
	if err == nil && u.User != nil && u.Path != "" && !strings.Contains(u.Path+u.Fragment, "@") {
		return strings.LastIndexByte(rest[:strings.IndexByte(rest, '/')], '@')
	}
	if q := strings.LastIndexByte(rest, '?'); q >= 0 {
		key, _, _ := strings.Cut(rest[q:], "@")
		if before := strings.LastIndexByte(rest[:q], '@'); before >= 0 && strings.Contains(key, "=") {
			return before
		}
	}
	return strings.LastIndexByte(rest, '@')
}

func escapedPart(part string) string {
	if _, err := url.Parse("x://" + part + "@host"); err == nil && !strings.ContainsAny(part, "@/?#") {
		return part
	}
	return url.User(part).String()
}

// Error returns a request's error without the secrets of its URL.
func Error(err error) error {
	failed, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	return fmt.Errorf("%s: %w", Public(failed.URL), failed.Err)
}

// Query splits a query at & only, as services do (WHATWG URL §5.1). Unlike [url.ParseQuery] it drops no pair, because
// the service may read it: a malformed escape stays as it is, as in Python and PHP.
func Query(query string) url.Values {
	all := url.Values{}
	for pair := range strings.SplitSeq(query, "&") {
		if name, value, _ := strings.Cut(pair, "="); pair != "" {
			all.Add(unescaped(name), unescaped(value))
		}
	}
	return all
}

func unescaped(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	return strings.ReplaceAll(text, "+", " ")
}

// DecodePath decodes %XX. It returns malformed text unchanged.
func DecodePath(text string) string {
	if strings.IndexByte(text, '%') < 0 {
		return text
	}
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}
