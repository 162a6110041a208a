// Package source lists the files of the repository, for tests that check the code or the manual as text. It also
// keeps tests out of Go's cache of results if other programs read those files for them.
package source

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Uncached makes the caller's package run again in each run of make. Go's cache of results knows the files and
// variables that a test has read, but not those that a program read for it, such as git, Python or the compiler. So
// this reads a variable to which make always gives a new value.
func Uncached() { os.Getenv("SLUICE_TEST_RUN") }

// Files returns the paths of the files below root that match the patterns, or of all without a pattern. As in git, a *
// also matches slashes, and a pattern that begins with :! excludes files.
//
// In a checkout, these are the files that git tracks. A source archive has no git, so there they are all files that
// .gitignore does not name.
func Files(t testing.TB, root string, patterns ...string) []string {
	t.Helper()
	Uncached()
	out, err := exec.Command("git", "-C", root, "ls-files").Output()
	files := strings.Fields(string(out))
	if err != nil || len(files) == 0 {
		files, err = unignored(os.DirFS(root))
	}
	if err != nil {
		t.Fatal(err)
	}

	var include, exclude []string
	for _, pattern := range patterns {
		if excluded, ok := strings.CutPrefix(pattern, ":!"); ok {
			exclude = append(exclude, excluded)
		} else {
			include = append(include, pattern)
		}
	}
	if include == nil {
		include = []string{"*"}
	}
	included, excluded := anyOf(include), anyOf(exclude)
	return slices.DeleteFunc(files, func(file string) bool {
		return !included.MatchString(file) || excluded.MatchString(file)
	})
}

// unignored returns the files that the tree's .gitignore does not name.
func unignored(tree fs.FS) (files []string, err error) {
	text, err := fs.ReadFile(tree, ".gitignore")
	if err != nil {
		return nil, err
	}
	patterns := []string{"/.git"}
	for line := range strings.FieldsSeq(string(text)) {
		if !strings.HasPrefix(line, "/") {
			line = "*/" + line
		}
		patterns = append(patterns, strings.TrimSuffix(line, "/"))
	}
	ignored := anyOf(patterns)
	err = fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !ignored.MatchString("/" + path):
			if !entry.IsDir() {
				files = append(files, path)
			}
		case entry.IsDir():
			return fs.SkipDir
		}
		return nil
	})
	return files, err
}

// anyOf returns an expression for the paths that match one of the patterns.
func anyOf(patterns []string) *regexp.Regexp {
	var expressions []string
	for _, pattern := range patterns {
		expressions = append(expressions, strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*"))
	}
	return regexp.MustCompile("^(" + strings.Join(expressions, "|") + ")$")
}
