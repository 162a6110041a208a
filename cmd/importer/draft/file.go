package draft

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/textfile"
	"sluice/internal/yamlsize"
)

// maxBytes limits the size of a file that is read.
const maxBytes = 16 << 20

// maxNodes limits its tree, as yamlsize counts.
const maxNodes = 2_000_000

// ReadText returns the text of a file: see [textfile.Decode].
func ReadText(file string) ([]byte, error) { return textfile.ReadUpTo(file, maxBytes) }

// FolderOf returns path if it names a folder, and otherwise the folder that it is in.
func FolderOf(path string) string {
	if conf.IsFolder(path) {
		return path
	}
	return filepath.Dir(path)
}

// EachFile calls read for the files below a folder whose names have one of the endings. It leaves out hidden folders,
// such as .git, and the second copy that Kubernetes has of each file.
func EachFile(folder string, endings []string, read func(file string) error) error {
	return filepath.WalkDir(folder, func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && strings.HasPrefix(entry.Name(), ".") && file != folder:
			return fs.SkipDir
		case entry.IsDir() || !slices.Contains(endings, filepath.Ext(file)):
			return nil
		}
		return read(file)
	})
}

var (
	separator = regexp.MustCompile(`(?m)^---(?:[ \t].*)?$`)
	template  = regexp.MustCompile(`(?m)^\s*\{\{|\{\{-?\s*(?:\.Values|\.Release|include)\b`)
)

// EachObject calls add for the documents in the text of a file that may have an object of Kubernetes whose kind matches
// an expression.
func EachObject(file string, text []byte, kinds string, add func(*yaml.Node)) error {
	wanted := regexp.MustCompile(`\bkind["']?\s*:\s*["']?(?:` + kinds + `)\b`)
	before := 0 // lines
	nodes := 0
	for _, document := range separator.Split(string(text), -1) {
		if wanted.MatchString(document) {
			nodes += yamlsize.Nodes([]byte(document))
			if nodes > maxNodes {
				return fmt.Errorf("%s has more than %d values", file, maxNodes/2)
			}
			node, problems := conf.ParseTree(file, []byte(document))
			if node == nil && template.MatchString(document) {
				return errors.New(file + " is a template; import the output of: helm template")
			}
			if node == nil {
				problems[0].Position.Line += before
				return problems[0]
			}
			conf.Walk(node, func(n *yaml.Node) { n.Line += before })
			add(node)
		}
		before += strings.Count(document, "\n")
	}
	return nil
}
