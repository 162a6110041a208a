package crs

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"sluice/internal/textfile"
	"sluice/waf/seclang"
)

// Files has the operator's rule files, and the lists and schemas that their rules name, as they were at one moment. It
// is immutable. A file that could not be read is left to [NewRuleSet], which reports the error.
type Files map[string]string

// Reading is the result of [ReadFiles].
type Reading struct {
	Texts Files
	Names []string        // also of the files that are missing
	Lists map[string]List // by their names
}

type fileReader struct {
	texts Files
	tried map[string]bool
	lists map[string]List
}

// ReadFiles reads rule files and the files that their rules name. It takes the latter from kept, if they are there.
func ReadFiles(ruleFiles []string, kept Files) Reading { return readFiles(ruleFiles, nil, kept) }

func readFiles(ruleFiles []string, keptRules, keptLists Files) Reading {
	f := &fileReader{texts: Files{}, tried: map[string]bool{}, lists: map[string]List{}}
	var budget ownBudget
	for _, name := range ruleFiles {
		f.read(name, keptRules, textfile.ReadUpTo)
		directives, _ := seclang.Split(name, f.texts[name])
		if budget.takeDirectives(name, len(directives)) != nil {
			continue
		}
		rules, _ := seclang.Rules(directives)
		for _, r := range rules {
			for _, link := range r.Links() {
				f.readNamedBy(link, keptLists)
			}
		}
	}
	return Reading{Texts: f.texts, Names: slices.Sorted(maps.Keys(f.tried)), Lists: f.lists}
}

// read reports whether the file could be read. It leaves pipes and devices alone, because they may block.
func (f *fileReader) read(name string, kept Files, readText func(string, int64) ([]byte, error)) bool {
	if f.tried[name] {
		_, found := f.texts[name]
		return found
	}
	f.tried[name] = true
	if text, found := kept[name]; found {
		f.texts[name] = text
		return true
	}
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	text, err := readText(name, maxOwnFile)
	if err != nil {
		return false
	}
	f.texts[name] = string(text)
	return true
}

// readNamedBy reads the file that a condition names, if any.
func (f *fileReader) readNamedBy(link *seclang.Rule, kept Files) {
	readText := textfile.ReadUpTo
	hasAddresses := strings.HasPrefix(link.Op.Name, "ipMatch")
	if hasAddresses { // others write such lists, and whatever a download has left must not keep a node from starting
		readText = textfile.ReadASCII
	}
	for _, name := range placesOfFile(link) {
		if !f.read(name, kept, readText) {
			continue
		}
		if link.Op.Name != "validateSchema" {
			f.lists[name] = List{text: f.texts[name], ofAddresses: hasAddresses || f.lists[name].ofAddresses}
		}
		return
	}
}

// Digest identifies the names and the content of the files.
func (f Files) Digest() string {
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(f)) {
		fmt.Fprintf(h, "%q%d:%s", name, len(f[name]), f[name])
	}
	return string(h.Sum(nil))
}

// placesOfFile returns where the engine looks for the file that a condition names, in order.
func placesOfFile(link *seclang.Rule) []string {
	switch link.Op.Name {
	case "validateSchema":
		return []string{link.Op.Arg}
	case "pmFromFile", "pmf", "ipMatchFromFile", "ipMatchF":
		workingDir, _ := os.Getwd() // the engine reports the error
		return placesIn([]string{path.Dir(link.File), workingDir}, link.Op.Arg)
	}
	return nil
}

// placesIn returns the path of a file in each of the folders, or only its name if that is absolute.
func placesIn(folders []string, name string) (places []string) {
	if path.IsAbs(name) {
		return []string{name}
	}
	for _, folder := range folders {
		places = append(places, path.Join(folder, name))
	}
	return places
}
