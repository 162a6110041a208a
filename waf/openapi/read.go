package openapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/internal/textfile"
	"sluice/internal/yamlsize"
)

// A value is nil, a bool, a json.Number, a string, a []any or a map[string]any.

// decodeDocument reads the JSON of a document. Its errors are for the operator.
func decodeDocument(text []byte) (value any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err = d.Decode(&value); err != nil {
		return nil, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("there is more than one value")
	}
	return value, nil
}

// read parses a document into a tree.
func read(text []byte) (map[string]any, error) {
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, err
	}
	// Every value except the first of an object or list follows a comma or a line break, so a document with too
	// many values is found without parsing it.
	if max(bytes.Count(text, []byte(",")), bytes.Count(text, []byte("\n"))) > maxValues {
		return nil, fmt.Errorf("the document has more than %d values", maxValues)
	}
	if bytes.Count(text, []byte("{"))+bytes.Count(text, []byte("[")) > maxContainers {
		return nil, fmt.Errorf("the document has more than %d objects and lists", maxContainers)
	}
	var value any
	err = errors.ErrUnsupported
	if trimmed := bytes.TrimSpace(text); len(trimmed) > 0 && trimmed[0] == '{' {
		value, err = decodeDocument(text)
	}
	if err != nil { // YAML may begin with a brace, too
		if yamlsize.Nodes(text) > maxYAMLNodes {
			return nil, fmt.Errorf("the document is not JSON, and has more than %d values for YAML", maxYAMLNodes/2)
		}
		var root yaml.Node
		if yamlErr := yaml.Unmarshal(text, &root); yamlErr != nil {
			if errors.Is(err, errors.ErrUnsupported) {
				err = yamlErr
			}
			return nil, fmt.Errorf("the document cannot be read: %w", err)
		}
		if value, err = fromYAML(&root, &anchors{values: map[*yaml.Node]any{}}, maxDepth); err != nil {
			return nil, err
		}
	} else if !fits(value, maxDepth, new(math.MaxInt)) {
		return nil, errDeep
	}
	tree, ok := value.(map[string]any)
	if !ok {
		return nil, errors.New("this is not an OpenAPI document: it is not an object")
	}
	return tree, nil
}

var errDeep = fmt.Errorf("the document is nested deeper than %d", maxDepth)

// fits reports whether a value is nested at most so deep and has at most so many parts. A short YAML document can have
// a huge value, because each alias stands for a whole value.
func fits(value any, depth int, parts *int) bool {
	if *parts--; depth == 0 || *parts < 0 {
		return false
	}
	list, _ := value.([]any)
	if object, ok := value.(map[string]any); ok {
		list = slices.Collect(maps.Values(object))
	}
	return !slices.ContainsFunc(list, func(part any) bool { return !fits(part, depth-1, parts) })
}

// anchors has the values of a YAML document that aliases can stand for.
type anchors struct {
	values map[*yaml.Node]any
	merged int // members that << has copied
}

// fromYAML returns a YAML value as JSON would have it. Keys such as 200, and dates, stay strings. An alias is the
// same value as its anchor, not a copy.
func fromYAML(n *yaml.Node, anchored *anchors, left int) (value any, err error) {
	if left == 0 {
		return nil, errDeep
	}
	switch n.Kind {
	case yaml.DocumentNode:
		return fromYAML(n.Content[0], anchored, left)
	case yaml.AliasNode:
		value, ok := anchored.values[n.Alias]
		if !ok {
			return nil, fmt.Errorf("line %d: the anchor %s contains itself", n.Line, n.Value)
		}
		return value, nil
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = fromYAML(n.Content[i], anchored, left-1)
		}
		value = list
	case yaml.MappingNode:
		value, err = yamlObject(n, anchored, left)
	default:
		value = yamlScalar(n)
	}
	if n.Anchor != "" {
		anchored.values[n] = value
	}
	return value, err
}

func yamlObject(n *yaml.Node, anchored *anchors, left int) (map[string]any, error) {
	object := make(map[string]any, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		value, err := fromYAML(n.Content[i+1], anchored, left-1)
		if err != nil {
			return nil, err
		}
		if n.Content[i].ShortTag() != "!!merge" {
			object[n.Content[i].Value] = value
			continue
		}
		for _, m := range asList(value) {
			from, _ := m.(map[string]any)
			anchored.merged += 1 + len(from)
			if anchored.merged > maxValues {
				return nil, fmt.Errorf("line %d: the document has more than %d values with its merges", n.Line, maxValues)
			}
			for name, value := range from {
				if _, own := object[name]; !own {
					object[name] = value
				}
			}
		}
	}
	return object, nil
}

// asList returns a value for which a list may stand, as a list.
func asList(value any) []any {
	if list, ok := value.([]any); ok {
		return list
	}
	return []any{value}
}

func yamlScalar(n *yaml.Node) any {
	var value any
	switch n.ShortTag() {
	case "!!null":
		return nil
	case "!!bool":
		return strings.EqualFold(n.Value, "true")
	case "!!int", "!!float":
		if json.Valid([]byte(n.Value)) {
			return json.Number(n.Value)
		}
		if n.Decode(&value) != nil {
			return n.Value
		}
		if f, ok := value.(float64); ok && (math.IsNaN(f) || math.IsInf(f, 0)) {
			return n.Value
		}
		return json.Number(fmt.Sprint(value))
	}
	return n.Value
}

// scalar returns a value as text, or "" for null, a list or an object.
func scalar(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case bool:
		return strconv.FormatBool(v)
	}
	return ""
}
