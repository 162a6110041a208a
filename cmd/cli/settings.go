package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sluice/conf"
)

// LoadSettings loads the settings that a command needs to find the gateway that runs with the file. It
// prints errors, but no warnings. When it returns ErrReported, the problems have been printed to standard
// error.
func LoadSettings(path string, settings ...string) (*conf.Document, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist; use --config for the gateway's configuration file", path)
	}
	doc, problems := conf.LoadSettings(path, settings...)
	if problems.Err() != nil {
		return nil, cmp.Or(PrintProblems(os.Stderr, path, problems), ErrReported)
	}
	return doc, nil
}

// PrintProblems prints problems together with their lines in the configuration at path.
func PrintProblems(w *os.File, path string, problems conf.Problems) error {
	if len(problems) == 0 {
		return nil
	}
	_, sources, _ := conf.LoadSources(path, os.LookupEnv)
	text := func(name string) []byte { return sources.Text(sameFile(name, sources.Files())) }
	return problems.Render(w, text, IsTerminal(w))
}

// sameFile returns the one of files that a gateway calls name, or "". The gateway may have another working directory,
// or see the files in another place, so the file with the longest common end of the path is taken.
func sameFile(name string, files []string) (same string) {
	parts := func(path string) []string {
		names := strings.Split(filepath.ToSlash(path), "/")
		slices.Reverse(names)
		return names
	}
	wanted := parts(name)
	longest := 0
	for _, file := range files {
		have := parts(file)
		n := 0
		for n < min(len(have), len(wanted)) && have[n] == wanted[n] {
			n++
		}
		if n > longest {
			same = file
			longest = n
		}
	}
	return same
}

// IsTerminal reports whether w is a terminal on which colours are wanted.
func IsTerminal(w *os.File) bool {
	info, err := w.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	_, noColor := os.LookupEnv("NO_COLOR")
	return !noColor && os.Getenv("TERM") != "dumb"
}
