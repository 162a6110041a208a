package conf

import "go.yaml.in/yaml/v3"

// An opt-out, such as require: [] or limit: none, says that a route does without a setting on purpose. It means the
// same as no value, so a [Route] does not show it, and only checks and printed configurations depend on it.

// noValue is the opt-out of sections whose empty mapping is an error, or turns them on.
const noValue = "none"

func (f field) takesNone() bool { return f.optOut != nil && f.optOut.Value == noValue }

// allValue is the opt-out of lists that admit everybody when they are absent.
const allValue = "all"

func (f field) takesAll() bool { return f.optOut != nil && f.optOut.Value == allValue }

// isAll reports whether n is the word all itself. In a variable, that word is a list with one item.
func isAll(n *yaml.Node) bool {
	n = resolved(n)
	return n.Kind == yaml.ScalarNode && n.Value == allValue
}

// isNone reports whether n is the word none, also in a variable, as in maintenance: ${MAINTENANCE:-none}.
func (d *decoder) isNone(n *yaml.Node, f field) bool {
	text, _, fault := d.expansion(f).expand(resolved(n).Value, 0)
	return fault == nil && text == noValue
}

// optOutMember returns the key of f and its opt-out, for a mapping.
func (f field) optOutMember() []*yaml.Node {
	return []*yaml.Node{{Kind: yaml.ScalarNode, Value: f.key}, new(*f.optOut)}
}

// optOut returns the member for the empty setting at path if the file has written it, and otherwise nil.
func (e encoder) optOut(path string, f field) []*yaml.Node {
	if e.doc == nil || !e.doc.decided[path] {
		return nil
	}
	return f.optOutMember()
}

// MissingOptOuts are the keys and values by which a route would say that it does without the settings of other routes.
type MissingOptOuts struct {
	Position Position     // of the route
	All      []*yaml.Node // for the errors and the warnings
	Needed   []*yaml.Node // for the errors alone
	Opens    []string     // what the errors need in [Route.Opens]
}

// Draft is a generated file, to whose routes its generator will add opt-outs.
type Draft struct {
	Document *Document // nil if Problems has an error. It must never serve.
	Problems Problems  // without Openings
	Openings Problems  // the errors about routes that admit callers whom other routes reject
	OptOuts  []MissingOptOuts
}

// LoadDraft is [LoadText] for a generated file.
func LoadDraft(path string, content []byte, env func(string) (string, bool)) Draft {
	d, problems := parse(newSources(path), content, env, fileFinder(path))
	var draft Draft
	for _, p := range problems {
		if p.opens {
			draft.Openings = append(draft.Openings, p)
		} else {
			draft.Problems = append(draft.Problems, p)
		}
	}
	draft.Document, _ = whole(d, draft.Problems)
	if draft.Document == nil {
		return draft
	}
	for i := range d.Routes {
		all := d.undecided[i] | d.needed[i]
		if all != 0 || d.covered[i] != nil {
			draft.OptOuts = append(draft.OptOuts, MissingOptOuts{
				Position: d.Pos(indexPath("routes", i)),
				All:      all.optOuts(),
				Needed:   d.needed[i].optOuts(),
				Opens:    d.covered[i],
			})
		}
	}
	return draft
}
