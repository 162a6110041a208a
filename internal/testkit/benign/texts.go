package benign

import (
	"bytes"
	"cmp"
	_ "embed" // for modules
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Text is a paragraph that people wrote for a module of Go or another package.
type Text struct {
	Text   string
	Source string // the module's folder and the file
	Unseen bool   // it judges rules, and must not be used to tune them
}

// Bounds of the texts.
const (
	shortestText, longestText = 12, 4 << 10
	largestFile               = 200 << 10 // larger ones are generated
	mostOfDocuments           = 600       // texts of one module, so that none outweighs the others
	mostOfComments            = 200
)

// modules are those that sluice was built from when the texts were chosen, without the firewall's, which quote attacks.
// They stay at these versions, so that a figure changes only with the rules.
//
//go:embed modules.txt
var modules string

// Texts returns paragraphs of the documentation, changelogs, licences and comments of some modules, without blocks of
// code. It reads them in the module cache, into which it loads those that sluice no longer uses. All texts of a file
// are in the same half.
func Texts() ([]Text, error) {
	download := exec.Command("go", append([]string{"mod", "download", "-json"}, strings.Fields(modules)...)...)
	download.Dir = os.TempDir() // outside of the module, whose go.sum it would change
	list, err := download.Output()
	if err != nil {
		return nil, fmt.Errorf("download the modules: %w: %s", err, list)
	}
	var dirs []string
	for d := json.NewDecoder(bytes.NewReader(list)); d.More(); {
		var module struct{ Dir string }
		if err := d.Decode(&module); err != nil {
			return nil, fmt.Errorf("read the list of modules: %w", err)
		}
		dirs = append(dirs, module.Dir)
	}
	var all []Text
	seen := map[string]bool{}
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		documents, comments, err := textsOfModule(dir, seen)
		if err != nil {
			return nil, err
		}
		all = slices.Concat(all, some(documents, mostOfDocuments), some(comments, mostOfComments))
	}
	return all, nil
}

// document matches the names of files for people.
var document = regexp.MustCompile(`(?i)\.(?:md|rst)$|^(?:licen[cs]e|copying|notice|authors|contributors|patents|changes|readme)`)

// textsOfModule returns the texts that are not seen yet, and adds them to those.
func textsOfModule(dir string, seen map[string]bool) (documents, comments []Text, err error) {
	err = filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if d.Name() == "testdata" || d.Name() == "internal" {
				return fs.SkipDir
			}
			return nil
		}
		to, paragraphs := &documents, paragraphsOfDocument
		if strings.HasSuffix(name, ".go") && filepath.Dir(name) == dir && !strings.HasSuffix(name, "_test.go") {
			to, paragraphs = &comments, paragraphsOfComments
		} else if !document.MatchString(d.Name()) {
			return nil
		}
		if info, err := d.Info(); err != nil || info.Size() > largestFile {
			return err
		}
		content, err := os.ReadFile(name)
		module, _, _ := strings.Cut(filepath.Base(dir), "@")
		source := module + strings.TrimPrefix(name, dir)
		for _, p := range newParagraphs(paragraphs(string(content)), seen) {
			*to = append(*to, Text{Text: p, Source: source, Unseen: hash(source)>>8&1 == 1})
		}
		return err
	})
	return documents, comments, err
}

// newParagraphs returns the paragraphs of a usable size that are not seen yet, and adds them to those.
func newParagraphs(content string, seen map[string]bool) (paragraphs []string) {
	for p := range strings.SplitSeq(content, "\n\n") {
		p = strings.TrimSpace(p)
		usable := shortestText <= len(p) && len(p) <= longestText && utf8.ValidString(p)
		if usable && !seen[p] {
			seen[p] = true
			paragraphs = append(paragraphs, p)
		}
	}
	return paragraphs
}

// paragraphsOfDocument returns a document without its fenced and indented blocks of code.
func paragraphsOfDocument(content string) string {
	var b strings.Builder
	var fenced, indented bool
	var last string
	for line := range strings.Lines(strings.ReplaceAll(content, "\r\n", "\n")) {
		bare := strings.TrimSpace(line)
		fence := strings.HasPrefix(bare, "```") || strings.HasPrefix(bare, "~~~")
		if fence {
			fenced = !fenced
		}
		indented = (indented || last == "") && (line[0] == '\t' || strings.HasPrefix(line, "    "))
		last = bare
		if fence || fenced || indented || bare == "" {
			line = "\n"
		}
		b.WriteString(line)
	}
	return b.String()
}

// paragraphsOfComments returns the comments of a file of Go that begin their lines, without examples.
func paragraphsOfComments(content string) string {
	var b strings.Builder
	for line := range strings.Lines(content) {
		text, is := strings.CutPrefix(line, "// ")
		if !is {
			text = "\n"
		}
		b.WriteString(text)
	}
	return paragraphsOfDocument(b.String())
}

// some returns at most n texts, chosen by their hashes.
func some(texts []Text, n int) []Text {
	slices.SortFunc(texts, func(a, b Text) int {
		return cmp.Or(cmp.Compare(hash(a.Text), hash(b.Text)), strings.Compare(a.Text, b.Text))
	})
	return texts[:min(len(texts), n)]
}
