package conf

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sluice/internal/textfile"
)

// Sources are the files from which a configuration was read: the main file, those that it includes, and those that have
// single values. They do not change after the configuration is loaded.
type Sources struct {
	main     string
	settings []string            // the files with settings, in the order of their use
	lines    map[string][]string // of these files
	patterns []filePattern
	named    []NamedFile
	rules    map[string]string            // see [Sources.PinRules]
	sums     map[string][sha256.Size]byte // of every file that was asked for; zero when it could not be read
}

func newSources(main string) *Sources {
	return &Sources{main: main, lines: map[string][]string{}, sums: map[string][sha256.Size]byte{}}
}

// Files returns the names of the files with settings, the main file first.
func (s *Sources) Files() []string { return slices.Clone(s.settings) }

// Text returns the text that a file with settings had, or nil for any other file.
func (s *Sources) Text(file string) []byte {
	if lines, ok := s.lines[file]; ok {
		return []byte(strings.Join(lines, "\n"))
	}
	return nil
}

// Paths returns the files that the same settings would be read from now, and the folders in which further ones may
// appear.
func (s *Sources) Paths() (files, folders []string) {
	files = slices.Collect(maps.Keys(s.sums))
	for _, p := range s.patterns {
		found, _ := p.files() // the next load reports the error
		files, folders = append(files, found...), append(folders, p.folder)
	}
	slices.Sort(files)
	return slices.Compact(files), folders
}

// Digest identifies the content that the files had when they were read.
func (s *Sources) Digest() [sha256.Size]byte {
	h := sha256.New()
	for _, file := range sortedKeys(s.sums) {
		fmt.Fprintf(h, "%q%x", file, s.sums[file])
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// DigestNow is [Sources.Digest] for the content that the files have now.
func (s *Sources) DigestNow() [sha256.Size]byte {
	now := newSources(s.main)
	files, _ := s.Paths()
	for _, file := range files {
		_, _ = now.read(file) // that a file cannot be read is a part of the digest
	}
	return now.Digest()
}

// read returns the bytes of a file, and remembers that the configuration depends on it. Only the main file may be a
// pipe, because the others are read again and again.
func (s *Sources) read(file string) ([]byte, error) {
	s.sums[file] = [sha256.Size]byte{}
	if info, err := os.Stat(file); err == nil && file != s.main && !info.Mode().IsRegular() && !info.IsDir() {
		return nil, errors.New("it is a pipe or a device")
	}
	data, err := textfile.ReadBytes(file, maxBytes)
	if err == nil {
		s.sums[file] = sha256.Sum256(data)
	}
	return data, err
}

// addSettings remembers the text of a file with settings.
func (s *Sources) addSettings(file string, text []byte) {
	s.settings = append(s.settings, file)
	s.lines[file] = strings.Split(string(text), "\n")
}

// line returns the text of the line of pos, or "" when there is none.
func (s *Sources) line(pos Position) string {
	if lines := s.lines[pos.File]; pos.Line >= 1 && pos.Line <= len(lines) {
		return lines[pos.Line-1]
	}
	return ""
}

// value returns the text of the file that a value names. A relative name counts as in [fileFinder].
func (s *Sources) value(name string) (string, error) {
	if _, err := os.Stat(name); err != nil && !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(s.main), name)
	}
	data, err := s.read(name)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	return string(text), err
}

// filePattern stands for the files of a folder whose names match one of the patterns.
type filePattern struct {
	folder string
	names  []string
}

// files returns them in the order of their names. Like a shell, it leaves out hidden files: editors and Kubernetes keep
// their own among them. Unlike [filepath.Glob], it reports a folder that cannot be read, whose routes would be missing.
func (p filePattern) files() ([]string, error) {
	entries, err := os.ReadDir(p.folder)
	if err != nil {
		return nil, err
	}
	var files []string
	for _, e := range entries {
		file := filepath.Join(p.folder, e.Name())
		matches := slices.ContainsFunc(p.names, func(pattern string) bool {
			ok, _ := filepath.Match(pattern, e.Name()) // the pattern was checked
			return ok
		})
		if matches && !strings.HasPrefix(e.Name(), ".") && !strings.HasSuffix(e.Name(), "~") && !IsFolder(file) {
			files = append(files, file)
		}
	}
	return files, nil
}

// IsFolder reports whether path names a folder.
func IsFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
