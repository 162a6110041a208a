package conf

import (
	"os"
	"path/filepath"
	"strings"

	"sluice/internal/textfile"
)

// Sources are the files from which a configuration was read.
type Sources struct {
	main  string
	lines map[string][]string // of the files with settings
}

func newSources(main string, text []byte) *Sources {
	return &Sources{main: main, lines: map[string][]string{main: strings.Split(string(text), "\n")}}
}

// line returns the text of the line of pos, or "" when there is none.
func (s *Sources) line(pos Position) string {
	if lines := s.lines[pos.File]; pos.Line >= 1 && pos.Line <= len(lines) {
		return lines[pos.Line-1]
	}
	return ""
}

// value returns the text of the file that a value names. A relative name counts as in [findFiles].
func (s *Sources) value(name string) (string, error) {
	if _, err := os.Stat(name); err != nil && !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(s.main), name)
	}
	text, err := textfile.ReadUpTo(name, maxBytes)
	return string(text), err
}
