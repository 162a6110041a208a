package benign

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// mostOfPackage is the number of texts of one installed package, so that none outweighs the others.
const mostOfPackage = 300

// installedDocument matches the names of files for people in packages of Debian, Python, npm and others.
var installedDocument = regexp.MustCompile(
	`(?i)\.(?:md|markdown|rst|rdoc|pod)(?:\.gz)?$|^METADATA$|` +
		`^(?:licen[cs]e|copying|copyright|notice|authors|changes|changelog|history|news|readme|faq|todo)` +
		`(?:\.debian|\.txt)?(?:\.gz)?$`)

var number = regexp.MustCompile(`\d+`)

// InstalledTexts returns paragraphs of the documents and docstrings below a folder that has a folder for each package,
// such as /usr/share/doc, site-packages or node_modules, without blocks of code. All texts of a package are in the same
// half. Paragraphs that differ only in their numbers, such as the headings of a changelog, are one text.
func InstalledTexts(root string) ([]Text, error) {
	packages, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	var all []Text
	seen, seenForms := map[string]bool{}, map[string]bool{}
	for _, p := range packages {
		var texts []Text
		err := filepath.WalkDir(filepath.Join(root, p.Name()), func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			isPython := strings.HasSuffix(name, ".py")
			if !isPython && !installedDocument.MatchString(d.Name()) {
				return nil
			}
			content, err := readDocument(name)
			if isPython {
				content = docstrings(content)
			}
			for _, paragraph := range newParagraphs(paragraphsOfDocument(content), seen) {
				form := number.ReplaceAllString(paragraph, "0")
				if seenForms[form] {
					continue
				}
				seenForms[form] = true
				texts = append(texts, Text{Text: paragraph, Source: name, Unseen: hash(p.Name())>>8&1 == 1})
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		all = append(all, some(texts, mostOfPackage)...)
	}
	return all, nil
}

// docstring matches the documentation of a class or a function of Python, and its indentation.
var docstring = regexp.MustCompile(`(?s):\n( +)r?"""(.*?)"""`)

// docstrings returns those of a file of Python as one document.
func docstrings(source string) string {
	var b strings.Builder
	for _, m := range docstring.FindAllStringSubmatch(source, -1) {
		b.WriteString(strings.ReplaceAll(m[2], "\n"+m[1], "\n") + "\n\n")
	}
	return b.String()
}

// readDocument returns the beginning of a file, which may be compressed.
func readDocument(name string) (string, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	var r io.Reader = bytes.NewReader(content)
	if strings.HasSuffix(name, ".gz") {
		r, err = gzip.NewReader(r)
		if err != nil {
			return "", fmt.Errorf("read %s: %w", name, err)
		}
	}
	content, err = io.ReadAll(io.LimitReader(r, largestFile))
	return string(content), err
}
