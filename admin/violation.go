package admin

import (
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"sluice/conf"
)

// unprintableTexts adds a fault for each text with characters that some databases, terminals or files cannot
// handle.
func unprintableTexts(faults []Fault, value any, at ...string) []Fault {
	if tooManyFaults(faults) {
		return faults
	}
	odd := func(text, has string) bool {
		r, found := unprintable(text)
		if found {
			faults = append(faults, Fault{Pointer: pointer(at...), Detail: fmt.Sprintf("%s the character U+%04X in it; leave it out", has, r)})
		}
		return found
	}
	switch v := value.(type) {
	case string:
		odd(v, "has")
	case []any:
		for i, item := range v {
			faults = unprintableTexts(faults, item, append(slices.Clip(at), strconv.Itoa(i))...)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if !odd(name, "has a member whose name has") {
				faults = unprintableTexts(faults, v[name], append(slices.Clip(at), name)...)
			}
		}
	}
	return faults
}

// leafFaults turns the tree of a violation into faults. These are its leaves, each at the field that must
// change.
func (d *document) leafFaults(faults []Fault, v *jsonschema.ValidationError) []Fault {
	if tooManyFaults(faults) {
		return faults
	}
	at := slices.Clip(v.InstanceLocation)
	add := func(detail string, more ...string) {
		f := Fault{Pointer: pointer(append(at, more...)...), Detail: detail}
		if !slices.Contains(faults, f) {
			faults = append(faults, f)
		}
	}
	switch k := v.ErrorKind.(type) {
	case *kind.Required:
		for _, name := range k.Missing {
			add("Is missing.", name)
		}
		return faults
	case *kind.AdditionalProperties:
		known := d.schema(v.SchemaURL).object("properties").names()
		for _, name := range k.Properties {
			if tooManyFaults(faults) {
				break
			}
			add("Is not known here; "+conf.DidYouMean(name, "members", known), name)
		}
		return faults
	}
	if len(v.Causes) == 0 {
		add(d.violationDetail(v))
		return faults
	}
	for _, cause := range v.Causes {
		faults = d.leafFaults(faults, cause)
	}
	return faults
}

// schema returns the part of the document with this URL.
func (d *document) schema(url string) object {
	_, at, _ := strings.Cut(url, "#/")
	names := strings.Split(at, "/")
	for i := range names {
		names[i] = Unescape(names[i])
	}
	return d.tree.object(names...)
}

var english = message.NewPrinter(language.English)

// violationDetail says what is wrong with a value, and what would be right.
func (d *document) violationDetail(v *jsonschema.ValidationError) string {
	switch k := v.ErrorKind.(type) {
	case *kind.FalseSchema:
		return "May not be given here."
	case *kind.Type:
		return fmt.Sprintf("Is %s; it has to be %s.", article(k.Got), article(strings.Join(k.Want, " or ")))
	case *kind.Enum:
		return fmt.Sprintf("Is %v; it has to be %s.", k.Got, joinValues(k.Want, " or "))
	case *kind.Minimum:
		return fmt.Sprintf("Is %s; it has to be %s at least.", number(k.Got), number(k.Want))
	case *kind.Maximum:
		return fmt.Sprintf("Is %s; it has to be %s at most.", number(k.Got), number(k.Want))
	case *kind.MinLength:
		if k.Got == 0 {
			return "Is empty."
		}
		return fmt.Sprintf("Has %d characters; it has to have %d at least.", k.Got, k.Want)
	case *kind.MaxLength:
		return fmt.Sprintf("Has %d characters; it may have %d.", k.Got, k.Want)
	case *kind.MinProperties:
		return "Is empty: name what to change."
	case *kind.MaxProperties:
		return fmt.Sprintf("Has %d members; it may have %d.", k.Got, k.Want)
	case *kind.MinItems:
		return "Is empty."
	case *kind.MaxItems:
		return fmt.Sprintf("Has %d items; it may have %d.", k.Got, k.Want)
	case *kind.Pattern:
		if right, ok := d.schema(v.SchemaURL)["description"].(string); ok {
			return fmt.Sprintf("Is %q; write %s", k.Got, right)
		}
	case *kind.Format:
		if strings.HasPrefix(k.Want, "sluice-") { // the errors of our formats say what would be right
			return asSentence(k.Err)
		}
		if k.Want == "date-time" {
			return fmt.Sprintf("Is %q; write a time as 2026-12-31T18:00:00Z.", k.Got)
		}
	}
	return asSentence(errors.New(v.ErrorKind.LocalizedString(english)))
}

func article(noun string) string {
	switch {
	case noun == "null":
		return noun
	case strings.IndexAny(noun, "aoi") == 0: // array, object, integer
		return "an " + noun
	}
	return "a " + noun
}

func joinValues(values []any, between string) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = fmt.Sprint(v)
	}
	return strings.Join(texts, between)
}

func number(r *big.Rat) string {
	return strings.TrimSuffix(strings.TrimRight(r.FloatString(6), "0"), ".")
}

// pointer returns a JSON pointer as a URI fragment.
func pointer(names ...string) string {
	text := "#"
	for _, n := range names {
		text += "/" + escape(n)
	}
	return text
}

var escape = strings.NewReplacer("~", "~0", "/", "~1").Replace

// Unescape returns the name that a part of a JSON pointer stands for.
var Unescape = strings.NewReplacer("~1", "/", "~0", "~").Replace
