package conf

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"regexp"
	"strings"

	"sluice/internal/textfile"
)

// expansion replaces the variables in one value:
//
//	${NAME}, ${env:NAME}  the variable NAME, or else the content of the file that NAME_FILE names
//	${file:PATH}          the content of a file
//	${…:-text}            text when that is missing or empty; text may have variables itself
//	${…:?text}            an error with this text when that is missing or empty
//	$${                   a plain ${
//
// Any other $ is a plain character. The content of a variable or a file is not expanded again.
type expansion struct {
	env      func(name string) (string, bool)
	file     func(name string) (string, error)
	names    map[string]string // gets the expression of each value; may be nil
	bytes    *int              // of all texts of the configuration so far
	secret   bool              // the value is a [Secret]
	lines    bool              // the value may end with a line break
	unquoted bool              // the value cannot begin and end with a quote
	verbatim bool              // the value of a header, in which even a URL may have quotes

	used     bool // a variable or a file was read
	fromFile bool
	replaced string // the variable or file for which a default stands that is not empty; "": none
	absent   bool   // the error is about a variable or a file that this process does not have
	warnings []valueError
}

const (
	variableHint = "write ${NAME}, ${NAME:-default} or ${file:PATH}; $${ is a plain ${"
	// maxNesting limits defaults within defaults.
	maxNesting = 16
)

var errExpandedSize = &valueError{
	fmt.Sprintf("the configuration has more than %d MiB with its variables and files", maxAllBytes>>20),
	"name large ones less often",
}

// expand returns text with its variables replaced. An IP address gets brackets where it needs them. On an error it
// returns the byte offset of the expression in text.
func (e *expansion) expand(text string, depth int) (expanded string, offset int, err *valueError) {
	if !strings.Contains(text, "${") {
		return text, 0, nil
	}
	if *e.bytes > maxAllBytes {
		return "", 0, errExpandedSize // before another file is read
	}
	var b []byte
	for i := 0; i < len(text); {
		if strings.HasPrefix(text[i:], "$${") {
			b = append(b, "${"...)
			i += 3
			continue
		}
		if !strings.HasPrefix(text[i:], "${") {
			b = append(b, text[i])
			i++
			continue
		}
		length := closingBrace(text[i:])
		if length < 0 || depth > maxNesting {
			return "", i, &valueError{"the variable is not closed", variableHint}
		}
		value, err := e.expression(text[i+2:i+length], depth)
		if err != nil {
			return "", i, err
		}
		*e.bytes += len(value)
		if *e.bytes > maxAllBytes {
			return "", i, errExpandedSize
		}
		e.used = true
		if e.names != nil {
			source, _, _ := splitExpression(text[i+2 : i+length]) // a default may be a secret, too
			e.names[strings.TrimSpace(value)] = "${" + source + "}"
		}
		b, i = appendValue(b, value, text, i+length+1)
	}
	return string(b), 0, nil
}

// closingBrace returns the position of the brace that closes the ${ with which text begins, or -1. A default may have
// pairs of braces. When they are no pairs, the first closing one counts.
func closingBrace(text string) int {
	open := 0
	for i := range len(text) {
		switch text[i] {
		case '{':
			if open++; open > 2*maxNesting {
				return -1
			}
		case '}':
			if open--; open == 0 {
				return i
			}
		}
	}
	first := strings.IndexByte(text, '}')
	if first < 0 || strings.Contains(text[2:first], "${") {
		return -1
	}
	return first
}

// expression returns the value of what stands between ${ and }.
func (e *expansion) expression(inner string, depth int) (string, *valueError) {
	source, operator, operand := splitExpression(inner)
	var value string
	var missing, err *valueError
	if path, ok := strings.CutPrefix(source, "file:"); ok {
		if path, _, err = e.expand(path, depth+1); err == nil {
			value, missing, err = e.content(path, "the file")
		}
	} else {
		value, missing, err = e.variable(strings.TrimPrefix(source, "env:"), operator == ":-")
	}
	switch {
	case err != nil:
		return "", err
	case missing == nil && (value != "" || operator == ""):
		return value, nil
	case operator == ":-":
		value, _, err = e.expand(operand, depth+1)
		if value != "" && !strings.HasPrefix(operand, "${") { // a nested variable has answered for itself
			e.replaced = source
		}
		return value, err
	case operator == ":?":
		e.absent = true
		return "", &valueError{source + " is missing or empty", cmp.Or(operand, "give it a value")}
	case depth > 0 && !e.secret && variableName(source):
		// Files with such a default are in use. Only a secret is dangerous when everybody can guess it.
		e.warnings = append(e.warnings,
			valueError{missing.Message + ", so the value has the text ${" + source + "}", missing.Hint})
		return "${" + source + "}", nil
	}
	e.absent = true
	return "", missing
}

// splitExpression cuts inner at the first :- or :? that is not within braces.
func splitExpression(inner string) (source, operator, operand string) {
	open := 0
	for i := range len(inner) {
		switch rest := inner[i:]; {
		case rest[0] == '{':
			open++
		case rest[0] == '}':
			open--
		case open == 0 && (strings.HasPrefix(rest, ":-") || strings.HasPrefix(rest, ":?")):
			return inner[:i], rest[:2], rest[2:]
		}
	}
	return inner, "", ""
}

// variable returns the value of the variable name, or why there is none. NAME_FILE is how images of Docker take their
// secrets. It replaces a default only in a secret, because LOG_FILE does not mean the content of ${LOG:-stdout}.
func (e *expansion) variable(name string, hasDefault bool) (value string, missing, err *valueError) {
	if !variableName(name) {
		return "", nil, &valueError{"this is not a variable name", variableHint}
	}
	value, set := e.env(name)
	path, _ := e.env(name + "_FILE")
	emptySecret := e.secret && value == ""
	noValue := !set && !hasDefault
	switch {
	case path != "" && (emptySecret || noValue):
		value, missing, err = e.content(path, "the file that "+name+"_FILE names")
		if missing != nil {
			e.absent = true
			err = missing // a default must not replace a secret that somebody meant to give
		}
		return value, nil, err
	case !set:
		return "", &valueError{
			fmt.Sprintf("the environment variable %s is not set", name),
			fmt.Sprintf("set it, or give a default as ${%s:-default}", name),
		}, nil
	}
	return e.cleaned(name, value), nil, nil
}

// content returns the text of a file, or why there is none.
func (e *expansion) content(path, noun string) (value string, missing, err *valueError) {
	value, fault := e.file(path)
	encoding, undecodable := errors.AsType[*textfile.EncodingError](fault)
	switch {
	case undecodable: // the reason is left out, because it may show a byte of a secret
		return "", nil, &valueError{fmt.Sprintf("%s is not UTF-8 text in line %d", noun, encoding.Line),
			"save it as UTF-8 text, and write random bytes in base64"}
	case errors.Is(fault, fs.ErrNotExist):
		return "", &valueError{noun + " does not exist", "create it, or correct its name"}, nil
	case fault != nil:
		e.absent = errors.Is(fault, fs.ErrPermission)
		return "", nil, &valueError{noun + " cannot be read: " + pathless(fault).Error(),
			"name a file that the gateway's user may read"}
	}
	e.fromFile = true
	if !e.lines {
		value = strings.TrimSpace(value)
	}
	return e.cleaned(noun, value), nil, nil
}

// cleaned returns the value of a variable without what the tool that set it has left on it. What may be a part of
// the value stays, with a warning: somebody may rely on it.
func (e *expansion) cleaned(name, value string) string {
	if !e.lines {
		value = strings.TrimRight(value, "\r\n")
	}
	inner, quoted := unquote(value)
	quotedURL := quoted && !e.verbatim && urlBegins.MatchString(inner)
	switch {
	case quoted && e.unquoted, quotedURL:
		return inner
	case quoted:
		e.warnings = append(e.warnings, valueError{
			"the quotes around the content of " + name + " are a part of the value",
			"remove them: docker --env-file and a list under environment keep quotes",
		})
	case !e.lines && strings.Contains(value, " #"):
		e.warnings = append(e.warnings, valueError{
			"what follows # in " + name + " is a part of the value",
			"put a comment on a line of its own: docker --env-file and systemd keep it",
		})
	case !e.lines && strings.TrimSpace(value) != value:
		if e.unquoted {
			return strings.TrimSpace(value)
		}
		e.warnings = append(e.warnings,
			valueError{"the spaces around the content of " + name + " are a part of the value", "remove them"})
	}
	return value
}

// unquote returns text without the one pair of quotes that encloses it.
func unquote(text string) (inner string, quoted bool) {
	for _, q := range [...][2]string{{`"`, `"`}, {`'`, `'`}, {"“", "”"}, {"„", "“"}, {"‘", "’"}} {
		if rest, ok := strings.CutPrefix(text, q[0]); ok {
			if inner, ok = strings.CutSuffix(rest, q[1]); ok && !strings.Contains(inner, q[1]) {
				return inner, true
			}
		}
	}
	return text, false
}

var (
	urlBegins = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://`)
	// hostBegins matches the text before a host: nothing, or the beginning of a URL.
	hostBegins = regexp.MustCompile(`^$|^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#]*[@,])?$`)
	// portFollows matches a port, as digits or as a variable, when nothing after it can belong to an address.
	portFollows = regexp.MustCompile(`^:(?:[0-9]+|\$\{[^}]*\})(?:$|[/?#,])`)
)

// appendValue appends a variable's value to b, which has text[:next] in expanded form. Platforms put an address
// of either family into the same variable, but a host is written differently for each: ${POD_IP}:9090 becomes
// [fd00::5]:9090, and [${POD_IP}]:9090 becomes 10.0.0.5:9090. It returns the place in text at which to
// continue.
func appendValue(b []byte, value, text string, next int) ([]byte, int) {
	address, err := netip.ParseAddr(value)
	if err != nil {
		return append(b, value...), next
	}
	before, bracket := strings.CutSuffix(string(b), "[")
	switch {
	case !hostBegins.MatchString(before):
	case address.Is4() && bracket && strings.HasPrefix(text[next:], "]"):
		return append(b[:len(before)], value...), next + 1
	case address.Is6() && !bracket && (before != "" || portFollows.MatchString(text[next:])):
		return append(append(append(b, '['), value...), ']'), next
	}
	return append(b, value...), next
}

// bareVariable matches what a shell or Docker Compose would read as a variable: $NAME as the whole value, or as
// the password in a URL.
var bareVariable = regexp.MustCompile(`^(?:[a-z][a-z0-9+.-]*://[^/@]*:)?\$([A-Za-z_][A-Za-z0-9_]*)(?:@.*)?$`)

func variableName(name string) bool {
	return consistsOf(name, letters+digits+"_") && !consistsOf(name[:1], digits)
}

// escapeVariables is the inverse of expand for a text without variables.
func escapeVariables(text string) string { return strings.ReplaceAll(text, "${", "$${") }
