package reload

import (
	"crypto/sha256"
	"os"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/waf/crs"
)

// rulesSetting names the firewall's rule files.
const rulesSetting = "waf.rules"

// maxHashedBytes is the size above which a file, such as a GeoIP database, is compared by its size and time.
const maxHashedBytes = 4 << 20

// version identifies the content of a file. It is zero for a file that cannot be read.
type version struct {
	sum              [sha256.Size]byte
	size, modifiedNS int64
}

func versionOf(name string) version {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		return version{}
	}
	if info.Size() > maxHashedBytes {
		return version{size: info.Size(), modifiedNS: info.ModTime().UnixNano()}
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return version{}
	}
	return versionOfContent(content)
}

func versionOfContent(content []byte) version {
	return version{sum: sha256.Sum256(content), size: int64(len(content))}
}

// Files has the versions of the files that a configuration names, at one moment. The zero value has no files.
type Files struct {
	named    []conf.NamedFile
	rules    crs.Reading
	versions map[string]version
	findings conf.Problems // of checkEntries, when these versions were applied
}

// ReadFiles returns the present versions of the files that a configuration names. It pins the firewall's rules in
// sources, so that exactly these versions come into force, and a later broken one holds up no change in Kubernetes.
func ReadFiles(sources *conf.Sources) Files { return readFiles(sources, nil) }

// readFiles is like [ReadFiles], but does not read the lists and schemas in kept again.
func readFiles(sources *conf.Sources, kept crs.Files) Files {
	var ruleFiles []string
	f := Files{versions: map[string]version{}}
	for _, file := range sources.Named() {
		if strings.HasPrefix(file.Setting, rulesSetting) {
			ruleFiles = append(ruleFiles, file.Name)
		} else {
			f.named = append(f.named, file)
		}
	}
	f.rules = crs.ReadFiles(ruleFiles, kept)
	sources.PinRules(f.rules.Texts)
	for name, text := range f.rules.Texts {
		f.versions[name] = versionOfContent([]byte(text))
	}
	for _, name := range f.rules.Names {
		f.named = append(f.named, conf.NamedFile{Setting: rulesSetting, Name: name})
	}
	for _, file := range f.named {
		if _, known := f.versions[file.Name]; !known {
			f.versions[file.Name] = versionOf(file.Name)
		}
	}
	return f
}

// NeedUpgrade returns the sections with a file that only a new process reads, and that has been edited since f.
func (f Files) NeedUpgrade() (sections []string) {
	for _, file := range f.named {
		if file.OnlyStart && versionOf(file.Name) != f.versions[file.Name] {
			sections = append(sections, sectionOf(file.Setting))
		}
	}
	return sections
}

func sectionOf(setting string) string { return setting[:strings.IndexAny(setting+".", ".[")] }

// editedSince returns the files that had another content before.
func (f Files) editedSince(before Files) []conf.NamedFile {
	return slices.DeleteFunc(slices.Clone(f.named), func(file conf.NamedFile) bool {
		was, known := before.versions[file.Name]
		return !known || was == f.versions[file.Name]
	})
}

// checkEntries reports the edited rule files and lists without entries, which a failed download leaves behind.
func (f Files) checkEntries(before Files, doc *conf.Document) (problems conf.Problems) {
	for _, name := range f.rules.Names {
		was, wasList := before.rules.Lists[name]
		list, isList := f.rules.Lists[name]
		if f.versions[name] == before.versions[name] {
			continue
		}
		shown := doc.Concealer().Replace(name)
		emptied := doc.Advice(rulesSetting, shown+" is now empty",
			"if that is not intended, restore it and run sluice reload")
		if !wasList || !isList {
			if text, found := f.rules.Texts[name]; found && isBlank(text) && !isBlank(before.rules.Texts[name]) {
				problems = append(problems, emptied)
			}
			continue
		}
		switch count := list.Count(); {
		case count.Entries > 0:
		case count.BadLines > 0:
			problems = append(problems, conf.Problem{
				Position: doc.Pos(rulesSetting), Path: rulesSetting,
				Message: "no line of the list " + shown + " is an IP address or a network",
				Hint:    "check the command that writes it, and put comments on their own lines",
			})
		case was.Count().Entries > 0:
			problems = append(problems, emptied)
		}
	}
	return problems
}

func isBlank(text string) bool { return strings.TrimSpace(text) == "" }

// changesOf describes edited files of doc. It shows nothing of their content, which may be a private key.
func changesOf(edited []conf.NamedFile, doc *conf.Document) (changes []conf.Change) {
	concealer := doc.Concealer()
	for _, file := range edited {
		name := concealer.Replace(file.Name)
		last := len(changes) - 1
		if last >= 0 && changes[last].Path == file.Setting { // the audit log has one value for each setting
			changes[last].Old += ", " + name
			changes[last].New += ", " + name + " (edited)"
			continue
		}
		changes = append(changes, conf.Change{Path: file.Setting, Old: name, New: name + " (edited)"})
	}
	return changes
}
