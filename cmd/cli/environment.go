package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"sluice/internal/textfile"
)

// serviceEnvironment has the variables of the system's service: the EnvironmentFile of its unit.
const serviceEnvironment = "/etc/sluice/environment"

// addServiceVariables sets the variables that only the system's service has, if config is its file. So a command reads
// the same configuration as the service. Variables that are set already stay.
func addServiceVariables(config string) {
	if path, err := filepath.Abs(config); err != nil || path != systemConfig {
		return
	}
	text, err := os.ReadFile(serviceEnvironment)
	if err != nil {
		// If the file cannot even be seen, the configuration cannot be read either.
		if _, statErr := os.Stat(serviceEnvironment); statErr == nil {
			fmt.Fprintln(os.Stderr, "The variables of the service are missing:", err)
		}
		return
	}
	for _, mistake := range mistakesInEnvironment(text) {
		fmt.Fprintf(os.Stderr, "%s:%s\n", serviceEnvironment, mistake)
	}
	for name, value := range parseEnvironment(string(text)) {
		if _, set := os.LookupEnv(name); !set {
			_ = os.Setenv(name, value) // a value with a NUL byte has got its warning
		}
	}
}

// useEnvironmentFile gives this process the variables that the packaged unit would get from the file at path, and no
// others. A variable of the shell would hide that the file lacks it.
func useEnvironmentFile(path string, warnings io.Writer) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read --env-file: %w", err)
	}
	for _, mistake := range mistakesInEnvironment(text) {
		fmt.Fprintf(warnings, "%s:%s\n", path, mistake)
	}
	if !utf8.Valid(text) || bytes.Contains(text, []byte{0}) {
		return fmt.Errorf("%s is not UTF-8 text, so systemd may ignore all of it", path)
	}
	variables := parseUnit(packagedUnit, "").variables
	for _, name := range []string{"NO_COLOR", "TERM"} { // they are about this command's output
		if value, set := os.LookupEnv(name); set {
			variables[name] = value
		}
	}
	maps.Copy(variables, parseEnvironment(string(text)))
	replaceVariables(variables)
	return nil
}

// replaceVariables makes these the only variables of this process.
func replaceVariables(variables map[string]string) {
	os.Clearenv()
	for name, value := range variables {
		_ = os.Setenv(name, value) // a name that is not valid cannot be in the configuration either
	}
}

var (
	exported         = regexp.MustCompile(`^\s*(?:export|set)\s+\w+=`)
	commentedQuote   = regexp.MustCompile(`^\s*\w+\s*=\s*(?:"(?:[^"\\]|\\.)*"|'[^']*')\s*#`)
	variableInValue  = regexp.MustCompile(`^\s*\w+\s*=[^']*\$\{\w+`)
	colonForEquality = regexp.MustCompile(`^\s*[A-Z_][A-Z0-9_]*:\s`)
	continuedComment = regexp.MustCompile(`^\s*[#;].*\\$`)
	variableName     = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// mistakesInEnvironment returns the lines that a shell or a .env file may have and that systemd reads otherwise, each
// with its number. They cannot be made to work: systemd reads the file, and the gateway's user may not.
func mistakesInEnvironment(text []byte) (mistakes []string) {
	decoded, err := textfile.Decode(text)
	wide := err == nil && !utf8.Valid(text)
	if wide || bytes.HasPrefix(text, []byte("\ufeff")) {
		mistakes = append(mistakes,
			"1: warning: systemd reads neither a byte-order mark nor UTF-16; save the file as plain UTF-8")
	}
	if wrong, ok := errors.AsType[*textfile.EncodingError](err); ok {
		mistakes = append(mistakes, fmt.Sprintf("%d: warning: %s; save the file as plain UTF-8", wrong.Line, wrong.Why))
	}
	for i, line := range strings.Split(string(decoded), "\n") {
		var mistake string
		switch {
		case exported.MatchString(line):
			mistake = "systemd ignores this line; write NAME=value, without export"
		case colonForEquality.MatchString(line):
			mistake = "systemd ignores this line; write NAME=value"
		case continuedComment.MatchString(line):
			mistake = "systemd before version 254 reads the next line as part of this comment; remove the backslash"
		case commentedQuote.MatchString(line):
			mistake = "systemd reads this comment as part of the value; put it on a line of its own"
		case variableInValue.MatchString(line):
			mistake = "systemd does not replace variables here; write the value itself"
		default:
			continue
		}
		mistakes = append(mistakes, fmt.Sprintf("%d: warning: %s", i+1, mistake))
	}
	return mistakes
}

// parseEnvironment returns the variables in text by the rules of EnvironmentFile in systemd.exec(5).
func parseEnvironment(text string) map[string]string {
	variables := map[string]string{}
	for {
		text = strings.TrimLeft(text, " \t\r\n")
		if text == "" {
			return variables
		}
		ends := "=\r\n"
		if text[0] == '#' || text[0] == ';' {
			ends = "\r\n"
		}
		end := 1 + strings.IndexAny(text[1:], ends) // even = can be the first character of a name
		if end == 0 {
			return variables
		}
		if text[end] != '=' {
			text = text[end:]
			continue
		}
		name := strings.TrimRight(text[:end], " \t")
		value, rest := environmentValue(text[end+1:])
		if variableName.MatchString(name) {
			variables[name] = value
		}
		text = rest
	}
}

// environmentValue returns the value with which text begins, and what follows its line. Only quotes before the first
// plain character are special.
func environmentValue(text string) (value, rest string) {
	var (
		b     []byte
		quote byte // the one that is open, or 0
		plain bool // there has been a character outside quotes
		end   int  // of the value, without the white space behind it
	)
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\\' && quote != '\'':
			i++
			plain = plain || quote == 0
			continued := i == len(text) || text[i] == '\n' || (text[i] == '\r' && quote == 0)
			if !continued {
				if quote == '"' && !strings.ContainsRune("\"\\`$", rune(text[i])) {
					b = append(b, '\\')
				}
				b = append(b, text[i])
			}
			end = len(b)
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			b = append(b, c)
			end = len(b)
		case c == '\n' || c == '\r':
			return string(b[:end]), text[i+1:]
		case !plain && (c == '"' || c == '\''):
			quote = c
		case c == ' ' || c == '\t':
			if plain {
				b = append(b, c)
			}
		default:
			b = append(b, c)
			plain = true
			end = len(b)
		}
	}
	return string(b[:end]), ""
}
