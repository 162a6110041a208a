package main

import (
	"bytes"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// component is a work of others that is part of the program.
type component struct {
	name    string
	version string
	purl    string   // package URL, by which scanners look up vulnerabilities
	dirs    []string // where its licence files are, its root first
}

// readComponents lists what is in a program that was built from the checkout at source: Go's standard library, the
// modules that the linker has recorded, and the packages of the admin UI's bundle.
func readComponents(program []byte, source string) ([]component, error) {
	info, err := buildinfo.Read(bytes.NewReader(program))
	if err != nil {
		return nil, err
	}
	dirs, err := packageDirs(source, info)
	if err != nil {
		return nil, err
	}
	version := strings.TrimPrefix(info.GoVersion, "go")
	all := []component{{"Go standard library", version, "pkg:golang/stdlib@" + version, dirs[""]}}
	for _, m := range info.Deps {
		purl := "pkg:golang/" + m.Path + "@" + strings.ReplaceAll(m.Version, "+", "%2B")
		all = append(all, component{m.Path, m.Version, purl, dirs[m.Path]})
	}
	bundled, err := nodeComponents(filepath.Join(source, "node/admin/ui"))
	return append(all, bundled...), err
}

// packageDirs returns, by module, its root and the folders of its packages in the program, with those between them.
// Some modules contain the code of others, with a licence beside it. The standard library is the module "".
func packageDirs(source string, info *buildinfo.BuildInfo) (map[string][]string, error) {
	const format = `{{with .Module}}{{.Path}}{{"\t"}}{{.Dir}}{{else}}{{"\t"}}{{.Root}}{{end}}{{"\t"}}{{.Dir}}`
	list := exec.Command("go", "list", "-pgo=off", "-deps", "-f", format, info.Path)
	list.Dir = source
	list.Stderr = os.Stderr
	list.Env = os.Environ()
	for _, s := range info.Settings {
		if s.Key == "GOOS" || s.Key == "GOARCH" || s.Key == "CGO_ENABLED" {
			list.Env = append(list.Env, s.Key+"="+s.Value)
		}
	}
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", info.Path, err)
	}
	dirs := map[string][]string{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		module := fields[0]
		root, dir := fields[1], fields[2]
		if dirs[module] == nil {
			dirs[module] = []string{root}
		}
		for ; len(dir) > len(root) && !slices.Contains(dirs[module], dir); dir = filepath.Dir(dir) {
			dirs[module] = append(dirs[module], dir)
		}
	}
	return dirs, nil
}

// nodeComponents returns the packages of a Node project that are not only for its development.
func nodeComponents(project string) ([]component, error) {
	text, err := os.ReadFile(filepath.Join(project, "package-lock.json"))
	if err != nil {
		return nil, err
	}
	var lock struct {
		Packages map[string]struct {
			Version string
			Dev     bool
		}
	}
	if err := json.Unmarshal(text, &lock); err != nil {
		return nil, fmt.Errorf("read package-lock.json: %w", err)
	}
	var all []component
	for _, dir := range slices.Sorted(maps.Keys(lock.Packages)) {
		p := lock.Packages[dir]
		if dir == "" || p.Dev {
			continue
		}
		name := dir[strings.LastIndex(dir, "node_modules/")+len("node_modules/"):]
		purl := "pkg:npm/" + strings.ReplaceAll(name, "@", "%40") + "@" + p.Version
		all = append(all, component{name, p.Version, purl, []string{filepath.Join(project, dir)}})
	}
	return all, nil
}

// legalFile matches the names of licences and of the notices that they ask to pass on.
var legalFile = regexp.MustCompile(`^(?i:(un)?licen[cs]e|copying|copyright|notice|patents)([-_.][-A-Z0-9.]+)?(\.md|\.txt)?$`)

// licenses returns the texts of the component's licences and notices, each once.
func (c component) licenses() ([]string, error) {
	var texts []string
	for _, dir := range c.dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.IsDir() || !legalFile.MatchString(e.Name()) {
				continue
			}
			content, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			if text := string(bytes.TrimSpace(content)); !slices.Contains(texts, text) {
				texts = append(texts, text)
			}
		}
	}
	if len(texts) == 0 {
		return nil, errors.New("it has no licence file")
	}
	return texts, nil
}
