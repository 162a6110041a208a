package redact

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unsafe"
)

// Classes of bytes.
const (
	cDigit  = 1 << iota
	cUpper  // A–Z
	cLower  // a–z
	cJoin   // _ and -
	cToken  // characters of credentials beside letters, digits and joins
	cLocal  // further characters of a mailbox's local part
	cStart  // characters at which a match may begin
	cLetter = cUpper | cLower
	cAlnum  = cDigit | cLetter
	cWord   = cAlnum | cJoin
)

var class = func() (t [256]uint8) {
	for c := '0'; c <= '9'; c++ {
		t[c] = cDigit | cStart
	}
	for c := 'A'; c <= 'Z'; c++ {
		t[c] = cUpper | cStart
		t[c+0x20] = cLower | cStart
	}
	t['_'], t['-'] = cJoin, cJoin
	for _, c := range "._-+/=~" {
		t[c] |= cToken
	}
	for _, c := range "._-+%'!#$&*/=?^`{|}~" {
		t[c] |= cLocal
	}
	for _, c := range "+(:_" {
		t[c] |= cStart
	}
	return t
}()

// is reports whether src has a byte of these classes at i.
func is(src []byte, i int, of uint8) bool { return i < len(src) && class[src[i]]&of != 0 }

// skip returns the end of the bytes of these classes from src[i] on.
func skip(src []byte, i int, of uint8) int {
	for i < len(src) && class[src[i]]&of != 0 {
		i++
	}
	return i
}

// SafeText is [Redactor.Secrets] for a string. A nil Redactor returns the text as it is.
func (r *Redactor) SafeText(text string) string { return r.safeWithout(text, 0) }

// SafeIdentifier is [Redactor.SafeText] for a verified subject or tenant. Providers make these at random, so their
// entropy is no sign of a secret.
func (r *Redactor) SafeIdentifier(id string) string { return r.safeWithout(id, 1<<Entropy) }

func (r *Redactor) safeWithout(text string, off kinds) string {
	if r == nil {
		return text
	}
	d := decoders.Get().(*decoder)
	defer decoders.Put(d)
	d.out = r.text(d.out[:0], bytesOf(text), r.secretKinds()&^off)
	if string(d.out) == text {
		return text
	}
	return string(d.out)
}

// bytesOf returns s as bytes without a copy. They must not be written to.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// Secrets appends src without credentials, cards, accounts, mailboxes and international phone numbers.
// Versions, addresses and ids stay, because operators need them to find a fault; so do national phone
// numbers, which look similar. It is meant for error messages and for user agents.
func (r *Redactor) Secrets(dst, src []byte) []byte { return r.text(dst, src, r.secretKinds()) }

func (r *Redactor) secretKinds() kinds {
	on := r.on&^(1<<IP|1<<Phone|1<<ID) | 1<<callerIDs
	if r.on.has(Phone) {
		on |= 1 << intl
	}
	return on
}

// text appends src redacted by the detectors in on and the operator's patterns.
func (r *Redactor) text(dst, src []byte, on kinds) []byte {
	return r.passage(dst, wholeText(src, on), r.patterns)
}

// scanCache holds results about the text after the current position, which many positions share. Without it,
// the time would grow with the square of the length for texts such as a=a=a=….
type scanCache struct {
	token       int // end of the run of a token's characters
	local       int // end of the run of a mailbox's characters
	harmlessEnd int // end of a value without digits, which is not a credential
	callerEnd   int // end of subject=ID or tenant=ID
	randomFrom  int
	randomEnd   int
	randomSeen  int  // end of the text that was searched for random texts
	hasErrors   bool // the text lists validation errors
	inputEnd    int  // end of the input of such an error
	unquoted    [8]int
}

// unquotedEnd returns the end of the last value without quotes among those that end at the same characters.
func (c *scanCache) unquotedEnd(sep byte, blanks bool) *int {
	n := 2 * strings.IndexByte("=:>i", sep)
	if blanks {
		n++
	}
	return &c.unquoted[n]
}

// run returns the end of the run of characters of these classes around src[i]; known caches the end of the
// last run.
func run(src []byte, i int, of uint8, known *int) int {
	if i >= *known {
		*known = skip(src, i, of)
	}
	return *known
}

// match is what a detector has found: src[from:end]. An end of 0 means nothing.
type match struct {
	kind      Kind
	from, end int
	enclosed  bool // by quotes or by the lines of a private key, so it may have several lines
}

func (m match) found() bool { return m.end > 0 }

// at runs the detectors for a match that begins at src[i], which does not follow a letter or digit. Without one, it
// returns an empty match where the search goes on.
func (r *Redactor) at(src []byte, i int, on kinds, known *scanCache) match {
	switch c := src[i]; {
	case c == '+' || c == '(':
		return r.number(src, i, on)
	case c == ':':
		return atColon(src, i, on)
	case class[c]&cDigit != 0:
		if m := r.number(src, i, on); m.found() {
			return m
		}
	}
	return r.atWord(src, i, on, known)
}

// atColon is [Redactor.at] for a colon.
func atColon(src []byte, i int, on kinds) match {
	if on.has(Password) {
		if m := userinfo(src, i); m.found() {
			return m
		}
	}
	if on.has(IP) {
		if end := ipv6(src, i); end > 0 {
			return match{kind: IP, from: i, end: end}
		}
	}
	return match{}
}

// atWord is [Redactor.at] for the beginning of a word. The first detector that finds something decides.
func (r *Redactor) atWord(src []byte, i int, on kinds, known *scanCache) match {
	word := skip(src, i+1, cWord)
	if on.has(callerIDs) {
		if end := keyID(src, i, word); end > 0 {
			return match{from: end, end: end}
		}
		known.callerEnd = max(known.callerEnd, callerID(src, i))
	}
	token := run(src, i, cWord|cToken, &known.token)
	goesOn := word < len(src) && src[word] != ' ' // most words do not, and so begin no mailbox
	if m := r.named(src, i, word, on, known); m.found() {
		return m
	}
	if on.has(Email) && goesOn {
		local := run(src, i, cWord|cLocal, &known.local)
		if end := mailbox(src, i, local); end > 0 {
			return match{kind: Email, from: i, end: end}
		}
	}
	if on.has(JWT) {
		if end := jwt(src, i, token); end > 0 {
			return match{kind: JWT, from: i, end: end}
		}
	}
	if on.has(Key) {
		if m := key(src, i, word, token); m.found() {
			return m
		}
	}
	if on.has(IBAN) {
		if end := iban(src, i); end > 0 {
			return match{kind: IBAN, from: i, end: end}
		}
	}
	if on.has(Card) && word-i >= 13 {
		if m := cardWithin(src, i, word); m.found() {
			return m
		}
	}
	if on.has(ID) {
		if end := idWord(src, i, word); end > 0 {
			return match{kind: ID, from: i, end: end}
		}
	}
	if on.has(IP) && goesOn && src[word] == ':' {
		if end := ipv6(src, i); end > 0 {
			return match{kind: IP, from: i, end: end}
		}
	}
	if i >= known.callerEnd && (on.has(Entropy) || on.has(ident)) {
		if i >= known.randomSeen {
			known.randomFrom, known.randomEnd = random(src, i, token, on.has(ident))
			known.randomSeen = cmp.Or(known.randomEnd, token)
		}
		if i >= known.randomFrom && i < known.randomEnd {
			return match{kind: Entropy, from: i, end: known.randomEnd}
		}
	}
	return match{from: word, end: word}
}

// keyID returns the end of key:ID or key=ID, by which subjects and bans name an API key, or 0. src[i:word] is a word.
// In a query or a longer name, key may be anybody's secret.
func keyID(src []byte, i, word int) int {
	const idLen = 12
	if string(src[i:word]) != "key" || word == len(src) || (src[word] != ':' && src[word] != '=') {
		return 0
	}
	end := skip(src, word+1, cAlnum)
	begins := i == 0 || src[i-1] == ' ' || bytes.HasSuffix(src[:i], []byte("subject="))
	ends := end == len(src) || src[end] == ' ' || bytes.HasPrefix(src[end:], []byte(": "))
	if !begins || !ends || end-word-1 != idLen {
		return 0
	}
	return end
}

// callerID returns the end of subject=ID or tenant=ID at src[i], as bans name a caller, or 0.
func callerID(src []byte, i int) int {
	begins := i == 0 || src[i-1] == ' '
	names := bytes.HasPrefix(src[i:], []byte("subject=")) || bytes.HasPrefix(src[i:], []byte("tenant="))
	if !begins || !names {
		return 0
	}
	if n := bytes.IndexAny(src[i:], " &,;"); n >= 0 {
		return i + n
	}
	return len(src)
}

// named finds the value that belongs to the name src[i:word], if that is a secret's: password=…, "token": …,
// Authorization: …, <secret>…, password is ….
func (r *Redactor) named(src []byte, i, word int, on kinds, known *scanCache) (none match) {
	at, sep := separator(src, word)
	enabled := on.has(Field) || on.has(Password)
	if sep == 0 || at >= len(src) || !enabled {
		return none
	}
	if m := printedInput(src, i, word, known); m.found() && on.has(Field) {
		known.inputEnd = m.end
		return m
	}
	name := src[i:word]
	v := r.names.of(name)
	mayBeSecret := v == ambiguous && at >= known.harmlessEnd
	isPersonal := v == personal && sep != 'i' && on.has(Field)
	if v != secret && !mayBeSecret && !isPersonal {
		return none
	}
	blanks := isPersonal || allowsBlanks(name)
	from := valueStart(src, at)
	quoted := isQuote(src[from-1])
	hiddenEnd := known.unquotedEnd(sep, blanks)
	if !quoted && from < *hiddenEnd {
		return none // it is the tail of a value that was found before
	}
	if v.isSecret() && bytes.HasPrefix(src[from:], []byte("[redacted")) {
		return none
	}
	_, end := value(src, at, sep, blanks)
	switch text := src[from:end]; {
	case v == ambiguous && !couldBeCredential(text):
		if !bytes.ContainsAny(text, "0123456789") {
			known.harmlessEnd = end
		}
	case len(text) == 0 && end < len(src):
	case sep == 'i' && !(blanks && mixed(text)): // "password is too short" contains no secret
	case sep == ':' && !blanks && v == secret && src[at-1] == ' ' && !mixed(text): // nor does "token: unexpected"
	default:
		if !quoted {
			*hiddenEnd = end
		}
		return match{kind: Field, from: from, end: end, enclosed: quoted}
	}
	return none
}

// mixed reports whether w is not an ordinary word: it has a digit, a capital after a small letter, or a symbol.
func mixed(w []byte) bool {
	for i, c := range w {
		camelCase := class[c]&cUpper != 0 && i > 0 && class[w[i-1]]&cLower != 0
		if class[c]&cDigit != 0 || camelCase {
			return true
		}
		if c < 0x80 && class[c]&cAlnum == 0 && strings.IndexByte("-., '!?", c) < 0 {
			return true
		}
	}
	return false
}

// allowsBlanks reports whether the value of this name may have several words, such as a passphrase or a header with
// a scheme.
func allowsBlanks(name []byte) bool {
	return slices.ContainsFunc([]string{"pass", "pwd", "uthorization", "ookie", "mnemonic", "phrase", "PASS"},
		func(part string) bool { return bytes.Contains(name, []byte(part)) })
}

// separator returns where the value begins whose name ends at i, and what is between them: =, :, the > of a
// tag, i for "is", or 0.
func separator(src []byte, i int) (at int, sep byte) {
	blank := false
	for n := 0; i < len(src) && n < 4; n++ {
		switch src[i] {
		case '"', '\'', '\\', ']':
			i++
		case ' ', '\t':
			blank = true
			i++
		case '=', ':':
			return len(src) - len(bytes.TrimLeft(src[i+1:], " \t=>")), src[i]
		case '>':
			if blank {
				return 0, 0
			}
			return i + 1, '>'
		case 'i':
			if blank && i+2 < len(src) && src[i+1] == 's' && src[i+2] == ' ' {
				return i + 3, 'i'
			}
			return 0, 0
		default:
			return 0, 0
		}
	}
	return 0, 0
}

// valueStart returns where the value at src[i] begins, after its opening quote if it has one.
func valueStart(src []byte, i int) int {
	if i < len(src) && src[i] == '\\' {
		i++
	}
	switch {
	case i == len(src) || !isQuote(src[i]):
		return i
	case i+3 < len(src) && src[i+1] == src[i] && src[i+2] == src[i]: // """ in GraphQL and TOML
		return i + 3
	}
	return i + 1
}

// value returns the bounds of the value that begins at i. A quoted value ends at its closing quote. Another
// one ends at a separator or, when blanks is false, at a blank.
func value(src []byte, i int, sep byte, blanks bool) (from, end int) {
	from = valueStart(src, i)
	if from > i && isQuote(src[from-1]) {
		quote := src[from-1]
		for end = from; end < len(src) && src[end] != quote; end++ {
			if src[end] == '\\' && quote == '"' {
				if end+1 < len(src) && src[end+1] == quote && src[from-2] == '\\' {
					break // the value's quotes are escaped, too
				}
				end++
			}
		}
		return from, min(end, len(src))
	}
	for end = from; end < len(src); end++ {
		switch c := src[end]; {
		case c == '\n' || c == '\r' || c == '<':
			return from, end
		case sep == '>':
		case c == '"', c == '&', c == '}' && sep == ':',
			(c == ',' || c == ';') && !blanks,
			(c == ' ' || c == '\t') && (!blanks || sep != ':'):
			return from, end
		}
	}
	return from, end
}

func isQuote(c byte) bool { return c == '"' || c == '\'' || c == '`' }

// userinfo finds the password in scheme://user:password@host; src[i] is the colon.
func userinfo(src []byte, i int) (none match) {
	if !bytes.HasPrefix(src[i:], []byte("://")) {
		return none
	}
	colon, last := 0, 0 // after the first colon; the last @, because the password may contain one
	for j := i + 3; j < len(src) && src[j] > ' ' && src[j] != '/' && src[j] != '"' && src[j] != '?'; j++ {
		switch c := src[j]; {
		case c == '@' && colon > 0:
			last = j
		case c == '@', last == 0 && (c == '<' || c == '>' || c == '#'):
			return none
		case c == ':' && colon == 0:
			colon = j + 1
		}
	}
	if last <= colon {
		return none
	}
	return match{kind: Password, from: colon, end: last}
}

// mailbox returns the end of the email address whose local part begins at i, or 0. at is the end of the run
// of local characters.
func mailbox(src []byte, i, at int) int {
	// RFC 5321 §4.5.3.1: 64 octets, each of which may be percent-encoded as three, and 255.
	const maxLocal, maxDomain = 3 * 64, 255
	if at-i <= maxLocal && at < len(src) && src[at] == '@' {
		at++
	} else {
		// A percent sign belongs to a local part, so %40 is found within it.
		p := bytes.Index(src[i:min(at, i+maxLocal)], []byte("%40"))
		if p <= 0 {
			return 0
		}
		at = i + p + 3
	}
	dot, end := 0, at
	for ; end < len(src) && end-at <= maxDomain; end++ {
		if src[end] == '.' && end > at && inLabel(src, end+1) {
			dot = end
		} else if !inLabel(src, end) && src[end] != '-' {
			break
		}
	}
	// The top-level domain has at least two characters, and does not begin with a digit.
	if dot == 0 || end-dot < 3 || is(src, dot+1, cDigit) {
		return 0
	}
	return end
}

// inLabel reports whether src[i] is a letter or digit of a domain name, which may be internationalized.
func inLabel(src []byte, i int) bool {
	return i < len(src) && (class[src[i]]&cAlnum != 0 || src[i] >= 0x80)
}
