package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"sluice/conf"
	"sluice/internal/must"
)

// eachSchema calls f for a schema and all that are in it.
func eachSchema(d *document, schema any, f func(object)) {
	if ref, _ := schema.(map[string]any); ref["$ref"] != nil {
		f(ref)
	}
	s := d.resolve(schema)
	if s == nil {
		return
	}
	f(s)
	for _, inner := range s.object("properties") {
		eachSchema(d, inner, f)
	}
	for _, keyword := range []string{"items", "additionalProperties", "propertyNames"} {
		eachSchema(d, s[keyword], f)
	}
}

func TestBodiesUseOnlyKeywordsThatAreChecked(t *testing.T) {
	known := strings.Fields(`$ref description writeOnly type enum format pattern required properties items
		additionalProperties propertyNames minimum maximum exclusiveMinimum maxLength maxItems maxProperties`)
	formats := []string{"", "date-time", "sluice-duration", "sluice-period", "sluice-rate", "sluice-network"}
	for o := range openAPI().operations {
		eachSchema(openAPI(), map[string]any(o.body()), func(s object) {
			for keyword, value := range s {
				checked := slices.Contains(known, keyword)
				switch keyword {
				case "minLength", "minItems", "minProperties":
					checked = value == 1
				case "format":
					checked = slices.Contains(formats, s.text(keyword))
				case "type":
					checked = s.text(keyword) != ""
				case "pattern":
					checked = s.text("description") != "" // which says what to write
				}
				if !checked || s["$ref"] != nil && keyword != "$ref" && keyword != "description" {
					t.Errorf("%s has %s: %v, which schema.go does not check", o.pattern(), keyword, value)
				}
			}
		})
	}
}

// oddValues are of every type, at and beyond the bounds of the schemas.
var oddValues = strings.Split(`null|true|[]|[1]|{}|{"a/b~":1}|0|1|-1|0.5|-0.5|1.0|1e3|1e-2|2147483647|2147483648|1e30|`+
	`""|" "|"a"|"/"|"5xx"|"1h"|"day"|"5/s"|"192.0.2.0/24"|"192.0.2.1"|"block"|"sliding"|"deny"|`+
	`"2026-12-31T18:00:00Z"|"2026-12-31t18:00:00.5+01:00"|"2026-12-31T8:00:00Z"|"2026-02-30T18:00:00Z"|`+
	`"2026-12-31T18:00:00,5Z"|"2026-12-31T18:00:00+24:00"|"2026-12-31"|`+
	`"`+strings.Repeat("ä", 64)+`"|"`+strings.Repeat("x", 300)+`"`, "|")

// someValue returns a value that has about the form of a schema.
func someValue(r *rand.Rand, d *document, schema any) any {
	s := d.resolve(schema)
	switch {
	case r.IntN(10) == 0:
	case s.text("type") == "array":
		list := make([]any, r.IntN(3))
		for i := range list {
			list[i] = someValue(r, d, s["items"])
		}
		return list
	case s.text("type") == "object":
		members := map[string]any{}
		for _, name := range s.object("properties").names() {
			if r.IntN(3) == 0 {
				members[name] = someValue(r, d, s.object("properties")[name])
			}
		}
		if r.IntN(3) == 0 {
			members[[]string{"route", "reasons"}[r.IntN(2)]] = someValue(r, d, s["additionalProperties"])
		}
		return members
	}
	return json.RawMessage(oddValues[r.IntN(len(oddValues))])
}

func formatOf[T any](name string, parse func(string) (T, error)) *jsonschema.Format {
	return &jsonschema.Format{Name: name, Validate: func(v any) (err error) {
		if text, ok := v.(string); ok {
			_, err = parse(text)
		}
		return err
	}}
}

// faultPointers returns where the library has found faults.
func faultPointers(v *jsonschema.ValidationError) (list []string) {
	var names []string
	switch k := v.ErrorKind.(type) {
	case *kind.Required:
		names = k.Missing
	case *kind.AdditionalProperties:
		names = k.Properties
	default:
		if len(v.Causes) == 0 {
			return []string{pointer(v.InstanceLocation...)}
		}
	}
	for _, name := range names {
		list = append(list, pointer(v.InstanceLocation...)+"/"+escape(name))
	}
	for _, cause := range v.Causes {
		list = append(list, faultPointers(cause)...)
	}
	return list
}

func TestBodiesHaveTheFaultsThatALibraryFinds(t *testing.T) {
	d, c, r := openAPI(), jsonschema.NewCompiler(), rand.New(rand.NewPCG(1, 2))
	c.AssertFormat()
	c.RegisterFormat(formatOf("sluice-duration", conf.ParseDuration))
	c.RegisterFormat(formatOf("sluice-period", conf.ParsePeriod))
	c.RegisterFormat(formatOf("sluice-rate", conf.ParseRate))
	c.RegisterFormat(formatOf("sluice-network", netip.ParsePrefix))
	must.Do(c.AddResource("openapi.json", must.Get(jsonschema.UnmarshalJSON(bytes.NewReader(d.json)))))
	for o := range d.operations {
		if o.body() == nil {
			continue
		}
		at := pointer("paths", o.path, o.method, "requestBody", "content", "application/json", "schema")
		schema := c.MustCompile("openapi.json" + at)
		for range 200 {
			body := must.JSON(someValue(r, d, map[string]any(o.body())))
			var got, want []string
			err := schema.Validate(must.Get(jsonschema.UnmarshalJSON(bytes.NewReader(body))))
			if v, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
				want = faultPointers(v)
			}
			for _, f := range must.Get(d.check(o.pattern(), body)) {
				got = append(got, f.Pointer)
			}
			slices.Sort(got)
			if slices.Sort(want); !slices.Equal(got, want) {
				t.Fatalf("%s %s has faults at %q, want %q", o.pattern(), body, got, want)
			}
		}
	}
}

func TestANumberWithAHugeExponentIsRefused(t *testing.T) {
	body := `{"name":"a","for":"1m","reason":"x","sample":1e999999999}`
	var into struct {
		Name, For, Reason string
		Sample            float64
	}
	if err := new(call).decodeAs("POST /api/v1/captures", []byte(body), &into); !hasStatus(err, http.StatusBadRequest) {
		t.Errorf("%s gives %v, want 400", body, err)
	}
}

func TestFaultsSayWhatIsRightInPathsWithAParameter(t *testing.T) {
	got := must.Get(openAPI().check("POST /api/v1/tenants/{id}/suspend", []byte(`{"reason":" ","why":1}`)))
	want := []Fault{
		{Pointer: "#/reason", Detail: `Is " "; write why this is needed.`},
		{Pointer: "#/why", Detail: "Is not known here; the members are reason"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
