package crs

import (
	"embed"
	"io/fs"
	"os"
	"strconv"
	"strings"

	lts "github.com/corazawaf/coraza-coreruleset/lts/v4"

	"sluice/internal/must"
	"sluice/internal/textfile"
)

//go:embed rules/*.conf
var ownRules embed.FS

// coreDir is the folder of the Core Rule Set, under the name by which operators' rules read its lists.
const coreDir = "@owasp_crs/"

// coreRules has the files of coreDir.
var coreRules = must.Get(fs.Sub(lts.FS, "@owasp_crs_lts"))

// coreFiles returns the rule files in coreDir whose names match a pattern, in order.
func coreFiles(pattern string) []string {
	names := must.Get(fs.Glob(coreRules, pattern+".conf"))
	for i, name := range names {
		names[i] = coreDir + name
	}
	return names
}

// rootFS has the rule set, our own rules, and the operator's files by their paths.
type rootFS map[string]string

func (f rootFS) own(name string) string {
	f["sluice/"+name] = string(must.Get(ownRules.ReadFile("rules/" + name)))
	return "sluice/" + name
}

// Open implements fs.FS, but also accepts absolute paths, which operators use.
func (f rootFS) Open(name string) (fs.File, error) {
	if _, base, isCore := strings.Cut(name, coreDir); isCore {
		return coreRules.Open(base)
	}
	return os.Open(name)
}

// ReadFile implements fs.ReadFileFS.
func (f rootFS) ReadFile(name string) ([]byte, error) {
	i := strings.Index(name, coreDir)
	if text, ok := f[name[max(i, 0):]]; ok {
		return []byte(text), nil
	}
	if i >= 0 {
		return fs.ReadFile(coreRules, name[i+len(coreDir):])
	}
	return textfile.ReadUpTo(name, maxOwnFile)
}

// replace changes a text in a file of the rule set.
func (f rootFS) replace(name, old, with string) {
	text, err := f.ReadFile(name)
	if err != nil || !strings.Contains(string(text), old) {
		panic("BUG: " + name + " does not have " + old)
	}
	f[name] = strings.ReplaceAll(string(text), old, with)
}

// rule returns the text of a rule in a file of the rule set, up to the next directive that is not part of its chain.
func (f rootFS) rule(name string, id int) string {
	text := string(must.Get(f.ReadFile(name)))
	at := strings.Index(text, `"id:`+strconv.Itoa(id)+",")
	if at < 0 {
		panic("BUG: " + name + " does not have the rule " + strconv.Itoa(id))
	}
	text = text[strings.LastIndex(text[:at], "\nSec")+1:]
	return text[:strings.Index(text, "\nSec")+1] // each file ends with a marker
}

// replaceRule changes a whole rule in a file of the rule set.
func (f rootFS) replaceRule(name string, id int, with string) {
	f.replace(name, f.rule(name, id), with)
}
