package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// foreignForm is a text that means something to another tool, and nothing to sluice.
type foreignForm struct {
	pattern *regexp.Regexp
	what    string
	hint    string
	applies func(field) bool // nil: to every setting
}

const (
	writeVariable = "write ${NAME} for a variable"
	writeFile     = "write ${file:PATH} for the content of a file"
	writeEither   = "write ${NAME} for a variable, or ${file:PATH} for the content of a file"
)

func isSecret(f field) bool   { return f.typ == secretType && f.key != "url" }
func isNoSecret(f field) bool { return f.typ != secretType }

var foreignForms = []foreignForm{
	{regexp.MustCompile(`\{\{(-? |\.)[^{}]*\}\}`), "a template that was not filled in", writeVariable, nil},
	{regexp.MustCompile(`\{(env\.|file\.|\$)[\w/][^{}]*\}`), "a placeholder of Caddy", writeEither, nil},
	{regexp.MustCompile(`\{vault://`), "a reference of Kong", writeEither, nil},
	{regexp.MustCompile(`^\$(?i:env|secret)://`), "a reference of APISIX", writeEither, nil},
	{regexp.MustCompile(`\$\([A-Z_][A-Z0-9_]+\)|^\$\(cat .*\)$`), "a variable of Kubernetes or a command of a shell",
		writeEither, nil},
	{regexp.MustCompile(`^%[A-Z_][A-Z0-9_]{2,}%$|^\$env:\w+$`), "a variable of Windows", writeVariable, nil},
	{regexp.MustCompile(`(^|[^$\w])\$[A-Z][A-Z0-9_]{2,}\b`), "a variable without braces", writeVariable, isNoSecret},
	{regexp.MustCompile(`^\{\{\w+\}\}$|^<[\w -]+>$|^__[A-Z_]+__$`), "a placeholder that was not replaced", writeEither,
		isSecret},
	{regexp.MustCompile(`^(file:|@\.?/|(/var)?/run/(secrets|credentials)/|/vault/secrets/|/etc/)`),
		"the name of a file", writeFile, isSecret},
	{
		regexp.MustCompile(`^(env:|os\.environ/|vault:|op://|ref\+\w+://|arn:aws:s|ENC\[|\$ANSIBLE_VAULT;|@Microsoft\.KeyVault\()`),
		"a reference to a store of secrets", writeEither, isSecret,
	},
	{
		regexp.MustCompile(`\$(host|scheme|uri|args|request_\w+|remote_\w+|server_\w+|proxy_\w+|http_\w+|cookie_\w+|arg_\w+)\b`),
		"a variable of nginx",
		"write a placeholder, such as {host}, {uri} or {client_ip}, in request, response or redirect",
		func(f field) bool { return f.setsHeaders() || f.key == "to" },
	},
}

// unexpanded matches a variable as the content of a variable.
var unexpanded = regexp.MustCompile(`^\$\{\w+(:-.*)?\}$`)

// foreignText reports a value that is probably not the text that its author meant. It is a warning, because the value
// may be in use as it is. But an operator's token that is not a secret is an error.
func (d *decoder) foreignText(s scalarText, path string, f field) {
	if d.defaults || f.lines {
		return
	}
	if c, _ := firstInvisible(s.text); c != 0 && asciiNames(f.key, s.text) == s.text {
		d.misread(s.n, path, "the value has "+invisibleName(c),
			"type it again: such characters come with text from web pages and chats")
	}
	if _, quoted := unquote(s.text); quoted && !s.used && s.text[0] >= utf8.RuneSelf {
		d.misread(s.n, path, "the typographic quotes are a part of the value", `write plain quotes (") or none`)
	}
	form := foreignFormOf(s, f)
	switch {
	case form == nil:
	case path == "admin.token":
		d.at(d.pos(s.n), path, "this is "+form.what+", so everybody who knows this text would be an admin", form.hint)
	default:
		d.misread(s.n, path, "the value has "+form.what+", which is plain text here", form.hint)
	}
}

func foreignFormOf(s scalarText, f field) *foreignForm {
	if s.used && !f.setsHeaders() && unexpanded.MatchString(s.text) && !strings.Contains(s.n.Value, s.text) &&
		!strings.Contains(s.n.Value, "$${") {
		return &foreignForm{what: "a variable in the content of a variable",
			hint: "set the variable to the value itself, or write ${A:-${B}}"}
	}
	plain := f.typ != secretType && !strings.ContainsAny(s.text, `{$%\`)
	if plain || f.key == "match" {
		return nil
	}
	for i := range foreignForms {
		if form := &foreignForms[i]; (form.applies == nil || form.applies(f)) && form.pattern.MatchString(s.text) {
			return form
		}
	}
	return nil
}

// misread warns about a value, and notes it for [validator.misreadRoutes].
func (d *decoder) misread(n *yaml.Node, path, message, hint string) {
	d.suspect[path] = true
	d.warnAt(d.pos(n), path, message, hint)
}

// invisible reports whether c looks like a space or like nothing. The joiners of emoji and of Persian do so only in
// ASCII.
func invisible(before, c rune) bool {
	if c == '\u200c' || c == '\u200d' {
		return before < utf8.RuneSelf
	}
	return c >= utf8.RuneSelf && (unicode.In(c, unicode.Cf, unicode.Zs) || c == '\u3164' || c == '\u2800')
}

// firstInvisible returns the first invisible character of text and its column, or 0.
func firstInvisible(text string) (c rune, column int) {
	before := ' '
	for _, c := range text {
		if column++; invisible(before, c) {
			return c, column
		}
		before = c
	}
	return 0, 0
}

func invisibleName(c rune) string {
	switch {
	case c == '\u00a0' || c == '\u202f':
		return fmt.Sprintf("a no-break space (%U)", c)
	case c == '\u200b' || c == '\ufeff' || c == '\u2060':
		return fmt.Sprintf("an invisible zero-width space (%U)", c)
	case unicode.Is(unicode.Zs, c):
		return fmt.Sprintf("an unusual space (%U)", c)
	}
	return fmt.Sprintf("an invisible character (%U)", c)
}

// nameInvisible changes the hint of each error in a line with an invisible character. Such a line looks right, and the
// character is nearly always the cause.
func nameInvisible(problems Problems, sources *Sources) {
	for i := range problems {
		p := &problems[i]
		if c, column := firstInvisible(sources.line(p.Position)); c != 0 && p.Severity == SeverityError {
			p.Hint = fmt.Sprintf("column %d has %s: type the line again; %s", column, invisibleName(c), p.Hint)
		}
	}
}

// foreignKeyHint returns what to write in place of a key that other tools have, or "". keys are the known ones.
func foreignKeyHint(key string, keys []string) string {
	for suffix, value := range map[string]string{"_file": "${file:PATH}", "_env": "${NAME}"} {
		if ours, ok := strings.CutSuffix(key, suffix); ok && slices.Contains(keys, ours) {
			return "write " + ours + ": " + value
		}
	}
	if key == "include" || key == "import" || key == "$ref" {
		return includeHint
	}
	// The section of an issuer, or of a receiver of alerts or traces, has no CAs of its own.
	if slices.Contains([]string{"ca", "cafile", "cacert", "tls"}, folded(key)) &&
		slices.ContainsFunc(keys, func(k string) bool { return k == "issuer" || k == "severity" || k == "otlp" }) {
		return "to trust a CA of your own, write trusted_ca: FILE at the top level"
	}
	return ""
}

const includeHint = "write include: FILE at the top level; that file has whole sections, such as routes"

// tagHint returns what to write in place of a tag of YAML that other tools have.
func tagHint(tag string) string {
	tag = strings.ToLower(tag)
	switch {
	case strings.HasPrefix(tag, "!include"):
		return includeHint
	case strings.HasPrefix(tag, "!env"), tag == "!secret", tag == "!file", tag == "!vault":
		return writeEither
	}
	return "remove it"
}
