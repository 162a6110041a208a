package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/timetext"
)

// documentURL names the OpenAPI document for the schema compiler. Nothing is loaded from it.
const documentURL = "https://sluice.invalid/openapi.json"

// compileBodySchemas returns the schemas of the request bodies, by the pattern of their route.
func (d *Document) compileBodySchemas() map[string]*jsonschema.Schema {
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	compiler.RegisterFormat(stringFormat("sluice-duration", conf.ParseDuration))
	compiler.RegisterFormat(stringFormat("sluice-period", conf.ParsePeriod))
	compiler.RegisterFormat(stringFormat("sluice-rate", conf.ParseRate))
	compiler.RegisterFormat(stringFormat("sluice-network", parseNetwork))
	tree := must.Get(jsonschema.UnmarshalJSON(bytes.NewReader(d.json)))
	must.Do(compiler.AddResource(documentURL, tree))

	schemas := map[string]*jsonschema.Schema{}
	for o := range d.operations {
		if o.body() != nil {
			at := Pointer("paths", o.path, o.method, "requestBody", "content", "application/json", "schema")
			schemas[o.pattern()] = compiler.MustCompile(documentURL + at)
		}
	}
	return schemas
}

// stringFormat returns a JSON Schema format under which a string is valid if parse accepts it.
func stringFormat[T any](name string, parse func(string) (T, error)) *jsonschema.Format {
	return &jsonschema.Format{Name: name, Validate: func(value any) error {
		text, ok := value.(string)
		if !ok {
			return nil
		}
		_, err := parse(text)
		return err
	}}
}

func parseNetwork(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return network, fmt.Errorf("%q is not a network: write 192.0.2.0/24, or 192.0.2.7 for one address", text)
	}
	return network, nil
}

// bodyFaults validates the body of a call against its schema. It returns an error for text that is not JSON.
func (d *Document) bodyFaults(pattern string, body []byte) ([]Fault, error) {
	schema := d.bodySchemas()[pattern]
	if schema == nil {
		panic("BUG: the OpenAPI document has no request body for " + pattern)
	}
	// Numbers become float64, so they are validated as handlers get them: 1e-400 is 0. The validator would compute a
	// json.Number exactly, which is slow for a large exponent and panics for a huge one.
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return nil, err
	}
	if faults := unprintableTexts(nil, value); len(faults) > 0 {
		return faults, nil
	}
	err := schema.Validate(value)
	root, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return nil, err
	}
	violations := appendViolations(nil, root)
	slices.SortStableFunc(violations, func(a, b violation) int {
		return slices.CompareFunc(a.path, b.path, compareSegments)
	})
	var faults Faults
	for _, v := range violations {
		if tooManyFaults(faults) {
			break
		}
		v.document = d
		v.addTo(&faults)
	}
	return faults, nil
}

// violation is a leaf in the validator's tree of errors.
type violation struct {
	*jsonschema.ValidationError
	path []string // orders the violations, because the validator visits the members of an object in random order

	document *Document // the OpenAPI document that contains the schema
}

// appendViolations appends the leaves below err. Each unknown member is a violation of its own.
func appendViolations(list []violation, err *jsonschema.ValidationError) []violation {
	switch k := err.ErrorKind.(type) {
	case *kind.AdditionalProperties:
		slices.Sort(k.Properties)
		for _, name := range k.Properties[:min(len(k.Properties), maxFaults+1)] {
			list = append(list, violation{ValidationError: err, path: append(slices.Clip(err.InstanceLocation), name)})
		}
		return list
	case *kind.PropertyNames:
		for _, cause := range err.Causes {
			list = append(list, violation{ValidationError: cause, path: []string{k.Property}})
		}
		return list
	}
	if len(err.Causes) == 0 {
		return append(list, violation{ValidationError: err, path: err.InstanceLocation})
	}
	for _, cause := range err.Causes {
		list = appendViolations(list, cause)
	}
	return list
}

// compareSegments orders the names of members alphabetically, and the indexes of items numerically.
func compareSegments(a, b string) int {
	return cmp.Or(cmp.Compare(indexDigits(a), indexDigits(b)), strings.Compare(a, b))
}

// indexDigits returns the length of a segment that is an index, and 0 for a name.
func indexDigits(segment string) int {
	if strings.ContainsFunc(segment, func(r rune) bool { return r < '0' || r > '9' }) {
		return 0
	}
	return len(segment)
}

// addTo adds the faults for the violation. A missing or unknown member has its own pointer, not that of its object.
func (v violation) addTo(faults *Faults) {
	at := Pointer(v.InstanceLocation...)
	switch k := v.ErrorKind.(type) {
	case *kind.Required:
		for _, name := range k.Missing {
			faults.Member(at+"/"+escape(name), "Is missing.")
		}
	case *kind.AdditionalProperties:
		name := v.path[len(v.path)-1]
		known := v.schema().object("properties").names()
		faults.Member(Pointer(v.path...), "Is not known here; "+conf.DidYouMean(name, "members", known))
	default:
		faults.Member(at, v.detail())
	}
}

// detail says what is wrong with a value, and what would be right.
func (v violation) detail() string {
	switch k := v.ErrorKind.(type) {
	case *kind.Type:
		return fmt.Sprintf("Is %s; it has to be %s.", withArticle(k.Got), withArticle(strings.Join(k.Want, " or ")))
	case *kind.Enum:
		return fmt.Sprintf("Is %v; it has to be %s.", k.Got, joinValues(k.Want, " or "))
	case *kind.Format:
		if k.Want == "date-time" {
			_, err := timetext.Parse(fmt.Sprint(k.Got))
			return AsSentence(cmp.Or(err, k.Err))
		}
		return AsSentence(k.Err)
	case *kind.Pattern:
		return fmt.Sprintf("Is %q; write %s", k.Got, v.schema().text("description"))
	case *kind.MinLength, *kind.MinItems:
		return "Is empty."
	case *kind.MinProperties:
		return "Is empty: name what to change."
	case *kind.MaxLength:
		return fmt.Sprintf("Has %d characters; it may have %d.", k.Got, k.Want)
	case *kind.MaxItems:
		return fmt.Sprintf("Has %d items; it may have %d.", k.Got, k.Want)
	case *kind.MaxProperties:
		return fmt.Sprintf("Has %d members; it may have %d.", k.Got, k.Want)
	case *kind.Minimum:
		return fmt.Sprintf("Is %s; it has to be %s at least.", decimal(k.Got), decimal(k.Want))
	case *kind.Maximum:
		return fmt.Sprintf("Is %s; it has to be %s at most.", decimal(k.Got), decimal(k.Want))
	}
	return AsSentence(errors.New(v.BasicOutput().Error.String()))
}

// schema returns the violated schema as it is in the document.
func (v violation) schema() object {
	fragment := must.Get(url.Parse(v.SchemaURL)).Fragment
	schema := v.document.tree
	for name := range strings.SplitSeq(strings.TrimPrefix(fragment, "/"), "/") {
		schema = schema.object(Unescape(name))
	}
	return schema
}

// withArticle returns the name of a JSON type with its indefinite article.
func withArticle(jsonType string) string {
	switch jsonType {
	case "null":
		return jsonType
	case "array", "object", "integer":
		return "an " + jsonType
	}
	return "a " + jsonType
}

func joinValues(values []any, between string) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = fmt.Sprint(v)
	}
	return strings.Join(texts, between)
}

func decimal(r *big.Rat) string {
	f, _ := r.Float64() // exact for the numbers of a body
	return strconv.FormatFloat(f, 'f', -1, 64)
}
