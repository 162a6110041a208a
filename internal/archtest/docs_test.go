package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/testkit/source"
)

const root = "../.."

// quotedLine matches a line of the log as the manual quotes it: `its text, or its beginning…` (warn).
var quotedLine = regexp.MustCompile("`([^`]+?)…?`(?: at [^`(]+)?\\s\\((?:debug|info|warn|error)\\b")

func TestQuotedLogLinesAreInTheCode(t *testing.T) {
	code := strings.Join(contents(t, "*.go", ":!*_test.go"), "")
	quotes := quotedLine.FindAllStringSubmatch(strings.Join(contents(t, "docs/*.md"), ""), -1)
	if len(quotes) < 20 {
		t.Fatalf("saw %d quotes; the manual has more", len(quotes))
	}
	for _, m := range quotes {
		if line := strings.Join(strings.Fields(m[1]), " "); !strings.Contains(code, `"`+line) {
			t.Errorf("the manual quotes %q, and no text of the code begins so", line)
		}
	}
}

// makeCall matches a call of make at the beginning of a line or of a code span, and behind "&&" or sudo.
var makeCall = regexp.MustCompile("(?m)(?:`|^|&& |sudo )make ([a-z][a-z0-9-]*)(?:$|`|  | &&| [A-Z#])")

func TestMakeTargetsInDocumentsExist(t *testing.T) {
	var targets []string
	for _, m := range regexp.MustCompile(`(?m)^([a-z][a-z0-9%-]*):`).FindAllStringSubmatch(content(t, "Makefile"), -1) {
		targets = append(targets, strings.ReplaceAll(m[1], "%", ".+"))
	}
	suites := regexp.MustCompile(`(?m)^SUITES_WITH_TARGET := (.*)`).FindStringSubmatch(content(t, "Makefile"))[1]
	targets = append(targets, strings.Fields(suites)...)
	target := regexp.MustCompile("^(" + strings.Join(targets, "|") + ")$")
	documents := strings.Join(contents(t, "*.md", ":!CHANGELOG.md"), "")
	calls := makeCall.FindAllStringSubmatch(documents, -1)
	if len(calls) < 20 {
		t.Fatalf("saw %d calls of make; the documents have more", len(calls))
	}
	for _, m := range calls {
		if !target.MatchString(m[1]) {
			t.Errorf("a document says make %s, and the Makefile has no such target", m[1])
		}
	}
}

// contents returns the texts of the files in git that match the patterns.
func contents(t *testing.T, patterns ...string) (texts []string) {
	t.Helper()
	for _, file := range tracked(t, patterns...) {
		texts = append(texts, content(t, file))
	}
	return texts
}

// content returns the text of a file, whose path counts from the root.
func content(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func tracked(t *testing.T, patterns ...string) []string {
	t.Helper()
	return source.Files(t, root, patterns...)
}
