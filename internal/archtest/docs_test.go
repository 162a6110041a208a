package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const root = "../.."

var link = regexp.MustCompile(`\]\(([^)#\s]+)(?:#[^)\s]*)?\)`)

// TestDocumentsLinkToWhatIsThere checks the relative links of every Markdown file.
func TestDocumentsLinkToWhatIsThere(t *testing.T) {
	files := tracked(t, "*.md")
	if len(files) < 5 {
		t.Fatalf("saw %d documents; the list is not complete", len(files))
	}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			target := m[1]
			if strings.Contains(target, "://") || strings.HasPrefix(target, "mailto:") {
				continue
			}
			if _, err := os.Stat(filepath.Join(root, filepath.Dir(file), target)); err != nil {
				t.Errorf("%s links to %s, which is not there", file, target)
			}
		}
	}
}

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

// contents returns the texts of the files in git that match the patterns.
func contents(t *testing.T, patterns ...string) (texts []string) {
	t.Helper()
	for _, file := range tracked(t, patterns...) {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(text))
	}
	return texts
}

func tracked(t *testing.T, patterns ...string) []string {
	t.Helper()
	out, err := exec.Command("git", append([]string{"-C", root, "ls-files"}, patterns...)...).Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	return strings.Fields(string(out))
}
