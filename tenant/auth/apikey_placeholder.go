package auth

import (
	"regexp"
	"strings"
	"sync"
)

// placeholder is a kind of text that exports have in place of a key. Everybody who knows the program that wrote it can
// guess it, or has seen it on a screen.
type placeholder struct {
	kind    string
	pattern *regexp.Regexp
}

var placeholders = sync.OnceValue(func() []placeholder {
	const (
		words = `null|nil|none|nan|n/?a|n\.a\.?|\\N|undefined|unknown|unset|not[ _-]?(set|available)|empty|` +
			`blank|missing|true|false|tbd|todo|redacted|hidden|masked|filtered|removed|deleted|revoked|expired|` +
			`disabled|encrypted`
		maskedPart = `\*{3}|(?i:x{8})|\.\.\.`
		saltedHash = `^\$(2[abxy]?|[156y]|argon2\w*|scrypt|pbkdf2[\w-]*)\$|^(pbkdf2|scrypt|argon2|bcrypt)\w*[$:]|` +
			`^\{(?i:s?sha\d*|bcrypt|crypt|pbkdf2)\}`
	)
	return []placeholder{
		{"a word for a missing value", regexp.MustCompile(`(?i)^[\W_]*(` + words + `)[\W_]*$`)},
		{"a label in brackets", regexp.MustCompile(`^[\[<(][A-Za-z _:-]+[\]>)]$`)},
		{"an error of a spreadsheet", regexp.MustCompile(`^#(N/A|[A-Z/0_]+[!?])$|^Err:\d{3}$`)},
		{"a number that a spreadsheet has rounded", regexp.MustCompile(`^\d([.,]\d+[Ee]\+?|[Ee]\+)\d+$`)},
		{"a masked key", regexp.MustCompile(maskedPart)},
		{"a salted hash, which cannot be looked up", regexp.MustCompile(saltedHash)},
		{"only punctuation", regexp.MustCompile(`^[\W_]+$`)},
	}
})

// Placeholder returns the kind of placeholder that text is, such as "a masked key", or "" if it may be a key.
func Placeholder(text string) (kind string) {
	for _, p := range placeholders() {
		if p.pattern.MatchString(text) {
			return p.kind
		}
	}
	if text != "" && strings.Trim(text, text[:1]) == "" {
		return "one repeated character"
	}
	return ""
}
