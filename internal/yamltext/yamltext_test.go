package yamltext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
)

var awkward = []string{
	"", " ", "  ", "\n", "\n\n", "\r\n", "\t", "\u0085", "\u00a0", "\u2028", "\u2029", "\ufeff", "\uffff", "\x00", "\x7f",
	"\xff", "😀", "é", "x", "x: x", "- ", "? ", ": ", "#", " #", "---", "...", "|", ">", "'", `"`, `\`, "{}", "[]", ",", "&a",
	"*a", "!", "%", "@", "<<", "~", "null", "true", "no", "0500", "1e3", "1:20", "2026-12-31", strings.Repeat("long ", 30),
}

func randomText(r *rand.Rand) (text string) {
	for range 1 + r.IntN(4) {
		text += awkward[r.IntN(len(awkward))]
	}
	return text
}

func randomValue(r *rand.Rand, depth int) any {
	switch kind := r.IntN(6); {
	case kind < 2 && depth > 0:
		table := map[string]any{}
		for range r.IntN(5) {
			table[randomText(r)] = randomValue(r, depth-1)
		}
		return table
	case kind < 4 && depth > 0:
		list := []any{}
		for range r.IntN(5) {
			list = append(list, randomValue(r, depth-1))
		}
		return list
	case kind == 4:
		return []any{nil, true, false, 0, -7, 0.5, 1e21, 1e-9, uint64(1 << 63), json.Number("1e400")}[r.IntN(10)]
	}
	return randomText(r)
}

// parsed returns the tree that the YAML parser reads from JSON, without styles.
func parsed(text []byte) *yaml.Node {
	var escaped strings.Builder
	for _, c := range string(text) {
		if (c >= 0x7f && c < 0xa0) || c == 0xfeff || c == 0xffff { // YAML 1.2 §5.1
			fmt.Fprintf(&escaped, `\u%04x`, c)
		} else {
			escaped.WriteRune(c)
		}
	}
	var document yaml.Node
	must.Do(yaml.Unmarshal([]byte(escaped.String()), &document))
	visit(&document, func(n *yaml.Node) { n.Style = 0 })
	return document.Content[0]
}

func visit(n *yaml.Node, do func(*yaml.Node)) {
	do(n)
	for _, child := range n.Content {
		visit(child, do)
	}
}

func atOnce(n *yaml.Node) string {
	var text strings.Builder
	enc := yaml.NewEncoder(&text)
	enc.SetIndent(2)
	must.Do(errors.Join(enc.Encode(n), enc.Close()))
	return text.String()
}

func TestJSONInPiecesHasTheTextOfTheWholeDocument(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 1))
		text := must.Get(json.Marshal(randomValue(r, 5)))
		var got strings.Builder
		w := writer{out: &got, limit: r.IntN(12)}
		err := w.writeJSON(text)
		if want := atOnce(parsed(text)); err != nil || got.String() != want {
			t.Fatalf("seed %d, %s: got %v and\n%q\nwant\n%q", seed, text, err, got.String(), want)
		}
	}
}

func TestATreeInPiecesHasTheTextOfTheWholeDocument(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 2))
		root := parsed(must.Get(json.Marshal(randomValue(r, 5))))
		visit(root, func(n *yaml.Node) {
			if n.Kind == yaml.SequenceNode && r.IntN(4) == 0 {
				n.Style = yaml.FlowStyle
			}
			for i, child := range n.Content {
				isKey := n.Kind == yaml.MappingNode && i%2 == 0
				if (isKey || n.Kind == yaml.SequenceNode) && r.IntN(8) == 0 {
					child.HeadComment = "from a file"
				}
				if n.Kind == yaml.MappingNode && !isKey && r.IntN(8) == 0 {
					child.LineComment = "default"
				}
			}
		})
		var got strings.Builder
		w := writer{out: &got, limit: r.IntN(12)}
		err := w.writeTree(root)
		if want := atOnce(root); err != nil || got.String() != want {
			t.Fatalf("seed %d: got %v and\n%q\nwant\n%q", seed, err, got.String(), want)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestALargeDocumentLeavesInSmallPieces(t *testing.T) {
	text := []byte(`{"a": [{"items": [` + strings.Repeat(`{"id": "acme"},`, 20_000) + `1]}]}`)
	for name, write := range map[string]func(io.Writer) error{
		"JSON": func(out io.Writer) error { return WriteJSON(out, text) },
		"tree": func(out io.Writer) error { return Write(out, parsed(text)) },
	} {
		items, largest := 0, 0
		err := write(writerFunc(func(piece []byte) (int, error) {
			items += bytes.Count(piece, []byte("acme"))
			largest = max(largest, len(piece))
			return len(piece), nil
		}))
		if err != nil || items != 20_000 || largest > 16<<10 {
			t.Errorf("%s: got %v, and %d items in pieces of up to %d bytes", name, err, items, largest)
		}
		writes := 0
		err = write(writerFunc(func([]byte) (int, error) {
			writes++
			return 0, io.ErrClosedPipe
		}))
		if !errors.Is(err, io.ErrClosedPipe) || writes != 1 {
			t.Errorf("%s: got %v after %d writes, want the error of the first one", name, err, writes)
		}
	}
}
