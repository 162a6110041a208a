package api

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
)

// eachSchema calls f for a schema and all that are in it.
func eachSchema(d *Document, schema any, f func(object)) {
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

// A fault says "Is empty." for a minimum size, and quotes the description for a pattern.
func TestBodySchemasFitTheWordsOfTheirFaults(t *testing.T) {
	for o := range AdminDocument().operations {
		eachSchema(AdminDocument(), map[string]any(o.body()), func(s object) {
			for _, keyword := range []string{"minLength", "minItems", "minProperties"} {
				if s[keyword] != nil && s[keyword] != 1 {
					t.Errorf("%s has %s: %v, want 1", o.pattern(), keyword, s[keyword])
				}
			}
			if s["pattern"] != nil && s.text("description") == "" {
				t.Errorf("%s has the pattern %s without a description of what to write", o.pattern(), s["pattern"])
			}
		})
	}
}

func TestANumberWithAHugeExponentIsRefused(t *testing.T) {
	body := `{"name":"a","for":"1m","reason":"x","sample":1e999999999}`
	var into struct {
		Name, For, Reason string
		Sample            float64
	}
	if err := (&Call{env: &Env{Document: AdminDocument}}).decodeAs("POST /api/v1/captures", []byte(body), &into); !HasStatus(err, http.StatusBadRequest) {
		t.Errorf("%s gives %v, want 400", body, err)
	}
}

func TestFaultsSayWhatIsRightInAFixedOrder(t *testing.T) {
	for _, c := range []struct {
		pattern, body string
		want          []string
	}{
		{"POST /api/v1/tenants/{id}/suspend", `{"why":1,"reason":" "}`, []string{
			`#/reason Is " "; write why this is needed.`,
			"#/why Is not known here; the members are reason",
		}},
		{"POST /api/v1/captures", `{"name":1,"for":"1m","sample":1e-400}`, []string{
			"#/reason Is missing.",
			"#/name Is a number; it has to be a string.",
			"#/sample ExclusiveMinimum: got 0, want 0.",
		}},
		{"PUT /api/v1/tiers/{name}", `{"requests":2147483648,"concurrent":0,"updated_at":"today","window":"x"}`, []string{
			"#/concurrent Is 0; it has to be 1 at least.",
			"#/requests Is 2147483648; it has to be 2147483647 at most.",
			`#/updated_at "today" is not a time; write 2026-12-31, 2026-12-31 18:00 (both in UTC) or 2026-12-31T18:00:00+01:00.`,
			"#/window Is x; it has to be sliding or fixed.",
		}},
		{"POST /api/v1/keys", `{"tenant":"a","name":"a","routes":["a","a",""` + strings.Repeat(`,"a"`, 7) + `,null]}`, []string{
			"#/routes/2 Is empty.",
			"#/routes/10 Is null; it has to be a string.",
		}},
	} {
		var got []string
		for _, f := range must.Get(AdminDocument().bodyFaults(c.pattern, []byte(c.body))) {
			got = append(got, f.Pointer+" "+f.Detail)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s %s:\ngot  %q\nwant %q", c.pattern, c.body, got, c.want)
		}
	}
}
