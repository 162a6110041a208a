package redact

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"

	"sluice/internal/must"
)

// Mode is how a redacted value is replaced.
type Mode uint8

const (
	// Mask writes a mark with the kind, such as [redacted:card]. Of an email address, the first letter and
	// the domain stay.
	Mask Mode = iota
	// Hash writes the kind and a keyed hash, [card:3f9ab2c4d5e6], so that equal values can be recognised
	// without being shown.
	Hash
	// Drop removes the value without a mark.
	Drop
)

// Kind is what a detector looks for.
type Kind uint8

// The kinds. Their names are used in marks and in Options.Off.
const (
	Field    Kind = iota // a value whose name says that it is a secret
	Email                // email address
	Phone                // phone number
	Card                 // payment card
	IBAN                 // bank account
	ID                   // national id
	IP                   // IPv4 or IPv6 address
	JWT                  // JSON web token
	Key                  // key of a known service, bearer or basic credential, private key
	Password             // password in free text or in a URL
	Entropy              // random text
	Custom               // matched by one of the operator's patterns
	Long                 // too long to be checked
	numKinds
)

var kindNames = [numKinds]string{
	"field", "email", "phone", "card", "iban", "id", "ip", "jwt", "key", "password", "entropy", "pattern", "long",
}

type kinds uint16

func (k kinds) has(one Kind) bool { return k&(1<<one) != 0 }

const allKinds = kinds(1<<numKinds - 1)

// Each of these is set instead of a kind, for a detector that finds less.
const (
	ident     = numKinds + iota // instead of Entropy, for values of identifiers
	intl                        // instead of Phone: only numbers with a plus sign
	callerIDs                   // beside the others: the ids by which bans name keys, subjects and tenants stay
)

// Options of a [Redactor]. The zero value masks, with every detector.
type Options struct {
	Mode Mode
	// HashKey is the key for Hash. Nodes with the same key write the same hash for the same value. Default: a
	// random key
	HashKey []byte
	// Fields are further names whose values are always redacted. Case, dashes, dots and underscores do not
	// matter.
	Fields []string
	// Safe are names whose values the detectors ignore, for example order numbers that look like cards. The
	// operator's patterns still apply.
	Safe []string
	// Patterns are regular expressions by name. What they match is redacted. Anchors also match at each line.
	Patterns map[string]string
	// Off are the names of disabled detectors: those of the kinds before Custom.
	Off []string
}

// Redactor removes secrets from texts.
type Redactor struct {
	mode     Mode
	on       kinds
	names    names
	patterns []pattern
	macs     sync.Pool // of *mac
	streams  sync.Pool // of *Stream
}

type pattern struct {
	name string
	re   *regexp.Regexp
}

// New compiles the options. An error names the invalid option.
func New(o Options) (*Redactor, error) {
	if o.Mode > Drop {
		return nil, fmt.Errorf("mode %d does not exist", o.Mode)
	}
	r := &Redactor{mode: o.Mode, on: allKinds}
	for _, word := range o.Off {
		i := slices.Index(kindNames[:Custom], word)
		if i < 0 {
			return nil, fmt.Errorf("there is no detector %q; there are %s", word,
				strings.Join(kindNames[:Custom], ", "))
		}
		r.on &^= 1 << i
	}
	r.names = compileNames(o.Fields, o.Safe)
	for name, expr := range o.Patterns {
		re, err := compilePattern(expr)
		if err != nil {
			return nil, fmt.Errorf("pattern %s: %w", name, err)
		}
		if re.MatchString("") {
			return nil, fmt.Errorf("pattern %s matches the empty text, and so everything", name)
		}
		r.patterns = append(r.patterns, pattern{name, re})
	}
	slices.SortFunc(r.patterns, func(a, b pattern) int { return strings.Compare(a.name, b.name) })
	key := o.HashKey
	if len(key) == 0 {
		key = make([]byte, 32)
		rand.Read(key) // it never fails
	}
	r.macs.New = func() any { return &mac{h: hmac.New(sha256.New, key)} }
	r.streams.New = func() any { return &Stream{r: r} }
	return r, nil
}

// compilePattern lets anchors match at each line too, because pieces of a body may begin and end at any line. The
// expression as written comes first, since (?m) alone would shorten the match of (?s)BEGIN.*?$.
func compilePattern(expr string) (*regexp.Regexp, error) {
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return nil, err
	}
	written := tree.String()
	anchorAtLines(tree)
	if byLine := tree.String(); byLine != written {
		expr = written + "|" + byLine
	}
	return regexp.Compile(expr)
}

func anchorAtLines(tree *syntax.Regexp) {
	switch tree.Op {
	case syntax.OpBeginText:
		tree.Op = syntax.OpBeginLine
	case syntax.OpEndText:
		tree.Op = syntax.OpEndLine
	}
	for _, sub := range tree.Sub {
		anchorAtLines(sub)
	}
}

// Default returns a redactor with the zero options.
var Default = sync.OnceValue(func() *Redactor { return must.Get(New(Options{})) })

type mac struct {
	h   hash.Hash
	sum [sha256.Size]byte
}

// hashBytes is how many bytes of a hash are shown. With 48 bits, the chance that any two of a million values
// have the same hash is 1 in 500.
const hashBytes = 6

// mark appends the replacement of value.
func (r *Redactor) mark(dst []byte, k Kind, value []byte) []byte {
	switch r.mode {
	case Drop:
		return dst
	case Hash:
		m := r.macs.Get().(*mac)
		m.h.Reset()
		m.h.Write(value)
		sum := m.h.Sum(m.sum[:0])
		dst = append(append(append(dst, '['), kindNames[k]...), ':')
		dst = hex.AppendEncode(dst, sum[:hashBytes])
		r.macs.Put(m)
		return append(dst, ']')
	}
	if at := bytes.IndexByte(value, '@'); k == Email && at > 0 && value[0] < 0x80 { // a***@example.com
		return append(append(dst, value[0], '*', '*', '*'), value[at:]...)
	}
	return append(append(append(dst, "[redacted:"...), kindNames[k]...), ']')
}
