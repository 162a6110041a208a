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
	`traefik\.(?:http\.|io/|containo\.us/)|--entrypoints\.|TRAEFIK_ENTRYPOINTS_`)

// read returns the configuration in a file, or in the files of a folder and of those in it.
func read(path string) (root draft.Value, remarks []draft.Remark, err error) {
	if !conf.IsFolder(path) {
		return readFile(path)
	}
	var parts []draft.Value
	folder := path + string(filepath.Separator) // so that it may be a link
	err = draft.EachFile(folder, []string{".yml", ".yaml", ".toml"}, func(file string) error {
		if len(parts) == maxFiles {
			return errors.New(path + " has more than 1000 files of Traefik")
		}
		text, err := draft.ReadText(file)
		if err != nil || !own.Match(text) {
			return err
		}
		part, unset, err := readFile(file)
		parts = append(parts, part)
		remarks = append(remarks, unset...)
		return err
	})
	if err != nil {
		return root, nil, err
	}
	root, ignored := draft.Merge(parts)
	for _, v := range ignored {
		protects := slices.Contains([]string{"middlewares", "sourcerange", "options", "entrypoints"},
			strings.ToLower(v.Key()))
		why := "an earlier file says something else under the same name, so this is left out"
		remarks = append(remarks, draft.Remark{Source: v.Source(), Why: why, Protects: protects})
	}
	return root, remarks, nil
}

// hasObjects reports whether the text of a file has objects of Kubernetes.
func hasObjects(text []byte) bool {
	has := func(word string) bool { return bytes.Contains(text, []byte(word)) }
	return has("kind:") && (has("IngressRoute") || has("apiVersion:"))
}

// readFile returns the configuration in a file of any kind.
func readFile(file string) (draft.Value, []draft.Remark, error) {
	text, err := draft.ReadText(file)
	if err != nil {
		return draft.Value{}, nil, err
	}
	if hasObjects(text) {
		root, err := fromObjects(file, text)
		return root, nil, err
	}
	variables := draft.NewVariables(file, template)
	root, err := draft.Parse(file, []byte(variables.Expand(string(text))))
	if err != nil {
		return root, nil, err
	}
	if root.Get("services").Exists() && !root.Get("http").Exists() {
		root, remarks := fromLabels(file, root)
		return root, remarks, nil
	}
	return root, variables.Remarks(), nil
}
