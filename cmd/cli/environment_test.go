package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestEnvironmentFile has the cases of systemd.exec(5).
func TestEnvironmentFile(t *testing.T) {
	got := parseEnvironment(`# a comment with a = sign
; another

A=plain
 B = spaces are  kept within 	
C="in quotes # \"too\" \$5 \d "
D='single \ "quotes" '
E=it's
F=a\ b\\c
G=two \
lines
H=
not a variable
I="several
lines"
J=postgres://a:b@c/d?e=f
K=last`)
	want := map[string]string{
		"A": "plain", "B": "spaces are  kept within", "C": `in quotes # "too" $5 \d `, "D": `single \ "quotes" `, "E": "it's", "F": `a b\c`,
		"G": "two lines", "H": "", "I": "several\nlines", "J": "postgres://a:b@c/d?e=f", "K": "last",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestLinesThatSystemdReadsOtherwiseAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"A=a\r\nB=\"a # b\"\n# export C=c\nD='${A}'\nexport=1\n": "",
		"A=a\nexport B=b\n":     "2: warning: systemd ignores this line; write NAME=value, without export",
		"A=\"a\" # the first\n": "1: warning: systemd reads this comment as",
		"A='a'#b":               "1: warning: systemd reads this comment as",
		"A=x${B}":               "1: warning: systemd does not replace",
		"# a \\\nA=a":           "1: warning: systemd before version 254",
		"A: a":                  "1: warning: systemd ignores",
		"\ufeffA=a":             "1: warning: systemd reads neither",
		"\xff\xfeA\x00=\x00":    "1: warning: systemd reads neither",
		"A\x00=\x00a\x00":       "1: warning: a NUL byte is not text; save",
		"A=a\nB=\xfc":           "2: warning: the byte 0xFC is not UTF-8; save",
	} {
		got := strings.Join(mistakesInEnvironment([]byte(text)), "\n")
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
