package traefik

import (
	"bytes"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// maxFiles limits how many files of a folder are read.
const maxFiles = 1000

// template matches a variable in the files that Traefik reads: {{ env "HOST" }}.
var template = regexp.MustCompile("{{-?\\s*env\\s+[\"`](?<name>\\w+)[\"`]\\s*-?}}")

// own matches what the files of Traefik have, and others in the same folder have not.
var own = regexp.MustCompile(`(?im)^(?:\[+)?(?:http|tcp|udp|tls|entryPoints|certificatesResolvers)[:.\]]|` +
	`traefik\.(?:http\.|enable|io/|containo\.us/)|--entrypoints\.|TRAEFIK_ENTRYPOINTS_|` +
	`exposedByDefault|providers[._](?:docker|swarm)|^\s*providers:(?s:.*)\bconstraints:`)

// indirect matches a Compose file in which Traefik has its settings from another file. It matches unrelated files, too.
var indirect = regexp.MustCompile(`(?is)traefik.*\b(?:env_file|extends):|\b(?:env_file|extends):.*traefik`)

// reader reads the files of one import.
type reader struct {
	chosen    []string        // the classes of IngressRoutes to take; none: all
	classes   map[string]bool // of all IngressRoutes
	selection selection
	composed  []*compose // their labels wait until all files have added to the selection
	remarks   []draft.Remark
	leftOut   []leftOutRouter
}

func newReader(classes []string) *reader {
	return &reader{
		chosen:  classes,
		classes: map[string]bool{},
		selection: selection{
			containers: map[containerID]labelValues{},
			inheriting: map[containerID]string{},
			folders:    map[string]int{},
		},
	}
}

// read returns the configuration in a file, or in the files of a folder and of those in it.
func (r *reader) read(path string) (draft.Value, error) {
	parts, err := r.readAll(path)
	if err != nil {
		return draft.Value{}, err
	}
	if err := draft.CheckClasses("IngressRoute", r.classes, r.chosen); err != nil {
		return draft.Value{}, err
	}
	for _, c := range r.composed {
		c.addLabels()
		r.remarks = append(r.remarks, c.remarks...)
		r.leftOut = append(r.leftOut, c.leftOut...)
		if len(c.doubtful.Content) > 0 {
			parts = append(parts, draft.NewValue(c.file, c.doubtful))
		}
	}
	if !conf.IsFolder(path) && len(parts) == 1 {
		return parts[0], nil
	}
	root, ignored := draft.Merge(parts)
	for _, v := range ignored {
		protects := slices.Contains([]string{"middlewares", "sourcerange", "options", "entrypoints"},
			strings.ToLower(v.Key()))
		why := "an earlier file or container says something else under the same name, so this is left out"
		r.remarks = append(r.remarks, draft.Remark{Source: v.Source(), Why: why, Protects: protects})
	}
	return root, nil
}

// readAll returns the configuration in each file of Traefik.
func (r *reader) readAll(path string) (parts []draft.Value, err error) {
	if !conf.IsFolder(path) {
		part, err := r.readFile(path)
		return []draft.Value{part}, err
	}
	folder := path + string(filepath.Separator) // so that it may be a link
	err = draft.EachFile(folder, []string{".yml", ".yaml", ".toml"}, func(file string) error {
		if len(parts) == maxFiles {
			return errors.New(path + " has more than 1000 files of Traefik")
		}
		text, err := draft.ReadText(file)
		if err != nil || !r.isOwn(file, text) {
			return err
		}
		part, err := r.readFile(file)
		parts = append(parts, part)
		r.selection.addProviders(part.Get("providers"))
		return err
	})
	return parts, err
}

// isOwn reports whether a file of a folder is one of Traefik. It adds a remark if it cannot tell.
func (r *reader) isOwn(file string, text []byte) bool {
	if own.Match(text) {
		return true
	}
	if !indirect.Match(text) {
		return false
	}
	root, err := draft.Parse(file, text)
	if err != nil {
		const why = "this file mentions Traefik, but cannot be parsed as a Compose file, so it is skipped"
		r.remarks = append(r.remarks, draft.Remark{Source: draft.Source{File: file}, Why: why})
		return false
	}
	return root.Get("services").Exists()
}

// hasObjects reports whether the text of a file has objects of Kubernetes.
func hasObjects(text []byte) bool {
	has := func(word string) bool { return bytes.Contains(text, []byte(word)) }
	return has("kind:") && (has("IngressRoute") || has("apiVersion:"))
}

// readFile returns the configuration in a file of any kind. That of a Compose file still lacks the labels.
func (r *reader) readFile(file string) (draft.Value, error) {
	text, err := draft.ReadText(file)
	if err != nil {
		return draft.Value{}, err
	}
	if hasObjects(text) {
		return r.fromObjects(file, text)
	}
	variables, err := draft.NewVariables(file, template)
	if err != nil {
		return draft.Value{}, err
	}
	root, err := draft.Parse(file, []byte(variables.Expand(string(text))))
	if err != nil {
		return root, err
	}
	if root.Get("services").Exists() && !root.Get("http").Exists() {
		c := newCompose(file, root, variables, &r.selection)
		r.composed = append(r.composed, c)
		return draft.NewValue(file, c.tree), nil
	}
	r.remarks = append(r.remarks, variables.Remarks()...)
	return root, nil
}
