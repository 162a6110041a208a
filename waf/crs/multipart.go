package crs

import (
	"encoding/base64"
	"io"
	"mime/quotedprintable"
	"net/textproto"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"
)

// part is one part of a multipart form.
type part struct {
	name, filename string // a part without a file name is a field
	head           []string
	value          string // the value of a field
}

// formState tells whether a multipart body is ambiguous.
type formState uint8

const (
	formClear     formState = iota // all services read it in the same way
	formAmbiguous                  // the parts are certain, but a field for one service may be a file for another
	formBroken                     // the parts are uncertain
)

// readForm reads a multipart form (RFC 7578) as long as all services read it in the same way. Rules check fields
// and not the content of files, so a part that the firewall takes for a file and the service for a field would
// bypass the rules. Forms from real clients are clear. Ambiguous parts are returned with their content, too.
// readForm stops after most+1 parts.
func readForm(out []part, body, contentType string, most int) ([]part, formState) {
	border, ok := boundary(contentType)
	body = strings.TrimLeft(body, "\r\n")
	if !ok || !strings.HasPrefix(body, border) {
		return out, formBroken // or a preamble, which some services do not skip
	}
	state := formClear
	body = body[len(border):]
	for {
		switch {
		case strings.HasPrefix(body, "--"):
			_, more := nextDelimiter(body, border)
			lineGoesOn := len(body) > 2 && !strings.HasPrefix(body[2:], "\r\n")
			if more || lineGoesOn {
				return out, formBroken // parts after the end, which some services read
			}
			return out, state
		case !strings.HasPrefix(body, "\r\n"):
			return out, formBroken
		}
		end, more := nextDelimiter(body, border)
		if !more || end < 2 || body[end-2:end] != "\r\n" {
			return out, formBroken
		}
		p, s := readPart(body[2:end])
		state = max(state, s)
		if state == formBroken {
			return out, state
		}
		out = append(out, p)
		if len(out) > most {
			return out, state
		}
		body = body[end+len(border):]
	}
}

// nextDelimiter returns the beginning of the next line that starts with the border. For some services, a carriage
// return ends a line.
func nextDelimiter(body, border string) (at int, found bool) {
	for {
		i := strings.Index(body[at:], border)
		if i < 0 {
			return 0, false
		}
		at += i
		if at > 0 && (body[at-1] == '\n' || body[at-1] == '\r') {
			return at, true
		}
		at++
	}
}

// boundary returns two dashes and the boundary of a content type (RFC 2046, section 5.1.1). It returns false when
// services may read another one.
func boundary(contentType string) (string, bool) {
	if isBundle(contentType) {
		return bundleBoundary(contentType)
	}
	_, rest, _ := strings.Cut(contentType, ";")
	b := ""
	sure := parameters(rest, func(key, value string) {
		if key == "boundary" {
			b = value
		}
	})
	return "--" + b, sure && len(b) <= 70 && isPlainBoundary(b)
}

func isPlainBoundary(b string) bool {
	return b != "" && !strings.ContainsAny(b, "\\\"\r\n;*") && b == strings.TrimSpace(b)
}

// parameters calls f with the parameters of a header field. It returns false when services may read others, because
// of capitals, duplicates, extended names (RFC 8187) or quotes within quotes.
func parameters(s string, f func(key, value string)) (sure bool) {
	var seen [8]string
	for n := 0; ; n++ {
		s = strings.TrimLeft(s, " \t")
		if s == "" {
			return true
		}
		key, rest, ok := strings.Cut(s, "=")
		known := slices.Contains(seen[:n], key)
		if !ok || n == len(seen) || known || strings.Trim(key, "abcdefghijklmnopqrstuvwxyz-") != "" {
			return false
		}
		seen[n] = key
		var value string
		if quoted, is := strings.CutPrefix(rest, `"`); is {
			value, rest, ok = strings.Cut(quoted, `"`)
			if !ok || escapes(value) {
				return false
			}
			rest = strings.TrimLeft(rest, " \t")
			if rest != "" && rest[0] != ';' {
				return false
			}
			rest = strings.TrimPrefix(rest, ";")
		} else {
			value, rest, _ = strings.Cut(rest, ";")
			value = strings.TrimRight(value, " \t")
			if !httpguts.ValidHeaderFieldName(value) {
				return false
			}
		}
		f(key, value)
		s = rest
	}
}

// escapes reports whether a backslash in a quoted string may be an escape. In Windows paths, some are not.
func escapes(s string) bool {
	for i := range len(s) {
		if s[i] == '\\' && (i+1 == len(s) || strings.IndexByte("()<>@,;:\\/[]?=", s[i+1]) >= 0) {
			return true
		}
	}
	return false
}

// readPart reads a part: its head, an empty line, and its content with the line end after it.
func readPart(text string) (p part, state formState) {
	dispositions := 0
	for {
		line, rest, ok := strings.Cut(text, "\r\n")
		if !ok || strings.ContainsAny(line, "\r\n\x00") {
			return p, formBroken
		}
		text = rest
		if line == "" {
			break
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok || !httpguts.ValidHeaderFieldName(name) {
			return p, formBroken
		}
		name = textproto.CanonicalMIMEHeaderKey(name)
		value = strings.Trim(value, " \t")
		switch name {
		case "Content-Disposition":
			dispositions++
			if !p.readDisposition(value) {
				state = formAmbiguous
			}
		case "Content-Transfer-Encoding": // some services decode it
			if !strings.EqualFold(value, "8bit") && !strings.EqualFold(value, "binary") {
				state = formAmbiguous
			}
		}
		p.head = append(p.head, name+": "+value)
	}
	value, ok := strings.CutSuffix(text, "\r\n") // otherwise the line end belongs to the head
	if dispositions != 1 || !ok {
		return p, formBroken
	}
	p.value = value
	return p, state
}

// readDisposition takes the names of a part from its Content-Disposition. It returns false when services may read the
// field differently.
func (p *part) readDisposition(field string) (sure bool) {
	kind, rest, _ := strings.Cut(field, ";")
	if !strings.EqualFold(strings.TrimSpace(kind), "form-data") {
		return false
	}
	rest, extended := cutExtendedName(rest)
	named := false
	sure = parameters(rest, func(key, value string) {
		switch key {
		case "name":
			p.name = value
			named = true
		case "filename":
			p.filename = value
		}
	})
	if extended != "" {
		// Services differ in which of two names they use, and some take a part with an empty one for a field.
		asEncodedWord := "=?utf-8?B?" + base64.StdEncoding.EncodeToString([]byte(extended)) + "?="
		if p.filename != extended && p.filename != asEncodedWord {
			return false
		}
		p.filename = extended
	}
	return sure && named
}

// cutExtendedName removes a final filename* (RFC 8187) from the parameters of a part, and returns its decoded value. It
// knows only the spelling with which .NET repeats the name of each file. Otherwise it returns all parameters and "".
func cutExtendedName(all string) (rest, name string) {
	rest, encoded, _ := strings.Cut(all, "; filename*=utf-8''")
	if !httpguts.ValidHeaderFieldName(encoded) || strings.Contains(encoded, "'") ||
		strings.HasSuffix(strings.TrimSpace(rest), ";") {
		return all, ""
	}
	name, err := url.PathUnescape(encoded)
	if err != nil || !utf8.ValidString(name) {
		return all, ""
	}
	return rest, name
}

// appendFileNames appends the names of a form's files as strings of data, under file. and the name of the field.
// Services show and store them like any other text. The extension is left out, because an attacker adds one.
func (p *parsed) appendFileNames(out []pair) []pair {
	from := len(out)
	for i := range p.parts {
		t := &p.parts[i]
		names := []string{t.filename}
		if p.form != formClear {
			names = t.possibleFileNames()
		}
		for _, name := range names {
			if extension := path.Ext(name); len(extension) < len(name) && isName(extension) {
				name = name[:len(name)-len(extension)]
			}
			if name != "" {
				out = append(out, pair{"file." + t.name, name})
			}
			if strings.Contains(name, "%0") { // browsers encode line ends, and some services decode them
				out = append(out, pair{"file." + t.name, lineEnds.Replace(name)})
			}
		}
	}
	p.data = append(p.data, span{from, len(out)})
	return out
}

var lineEnds = strings.NewReplacer("%0A", "\n", "%0D", "\r")

// appendPossibleFields appends the parts of an ambiguous form that a service may read as fields, although the engine
// takes them for files. Without the second opinion, these are only the parts that lack a plain file name, such as those
// with only filename* (GHSA-q5vr-wvcf-w8cg).
func (p *parsed) appendPossibleFields(out []pair, second bool) []pair {
	for i := range p.parts {
		t := &p.parts[i]
		lacksPlainName := t.filename == "" && slices.ContainsFunc(t.head, mentionsFileName)
		if !second && !lacksPlainName {
			continue
		}
		out = append(out, pair{t.name, t.value})
		if slices.ContainsFunc(t.head, isQuotedPrintable) { // the engine's parser hides this field from the rules
			decoded, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(t.value))) // the engine reports errors
			out = append(out, pair{t.name, text(decoded)})
		}
	}
	return out
}

func isQuotedPrintable(line string) bool {
	return strings.EqualFold(line, "Content-Transfer-Encoding: quoted-printable")
}

// possibleFileNames returns what services may take for the file name of an ambiguous part.
func (p *part) possibleFileNames() (names []string) {
	for _, line := range p.head {
		if value, is := strings.CutPrefix(line, "Content-Disposition: "); is {
			for _, m := range fileNameParameter().FindAllStringSubmatch(value, 4) {
				names = append(names, strings.ReplaceAll(m[1], `\"`, `"`)+unescapePath(m[2]))
			}
		}
	}
	return names
}

var fileNameParameter = expression(`(?i)filename\*?\s*=\s*(?:"((?:\\.|[^"])*)|(?:[\w-]+'[\w-]*')?([^;]*))`)
