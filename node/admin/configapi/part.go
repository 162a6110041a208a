package configapi

import (
	"bytes"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/internal/yamltext"
	"sluice/node/admin/api"
)

// configPart returns one setting of a section, such as routes/export, as the file has it: without defaults. It is cut
// from the effective configuration and not from the file, which may hold secrets.
func configPart(effective []byte, part string) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(effective, &root); err != nil {
		return nil, err
	}
	name, setting, _ := strings.Cut(part, "/")
	found := pairOf(root.Content[0], name)
	if found == nil {
		return nil, api.NotFound("setting", part)
	}
	if section := found[1]; section.Kind == yaml.SequenceNode {
		section.Content = slices.DeleteFunc(section.Content, func(item *yaml.Node) bool {
			called := pairOf(item, "name")
			return called == nil || called[1].Value != setting
		})
	} else {
		section.Content = pairOf(section, setting)
	}
	if len(found[1].Content) == 0 {
		return nil, api.NotFound("setting", part)
	}
	dropDefaults(found[1])
	var b bytes.Buffer
	err := yamltext.Write(&b, &yaml.Node{Kind: yaml.MappingNode, Content: found})
	return b.Bytes(), err
}

// pairOf returns the key with this name and its value, or nil.
func pairOf(n *yaml.Node, name string) []*yaml.Node {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i : i+2]
		}
	}
	return nil
}

// dropDefaults removes the values that are marked as defaults, and reports whether n had nothing else.
func dropDefaults(n *yaml.Node) bool {
	if n.Kind != yaml.MappingNode {
		for _, item := range n.Content {
			dropDefaults(item)
		}
		return n.LineComment == "# default"
	}
	had := len(n.Content)
	for i := had - 2; i >= 0; i -= 2 {
		if dropDefaults(n.Content[i+1]) || n.Content[i].LineComment == "# default" {
			n.Content = slices.Delete(n.Content, i, i+2)
		}
	}
	return had > 0 && len(n.Content) == 0
}
