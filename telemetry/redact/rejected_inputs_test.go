package redact

import (
	"strings"
	"testing"
)

func TestRejectedInputsAreRedacted(t *testing.T) {
	r := mustNew(t, Options{})
	const mark = "[redacted:field]"
	for _, c := range []struct{ document, input, want string }{
		{`{"detail":[{"loc":["body","pin"],"input":§,"ctx":{"ge":9}}]}`, `4711`, `"` + mark + `"`},
		{`{"detail":[{"input":§,"loc":["body"]},{"input":§}]}`, `{"a":["tulip"]}`, `"` + mark + `"`},
		{`{"errors":[{"field":"pin","input":"§"}]}`, `tulip`, mark},
		{`{"validation_errors":{"0":{"input":"§"}}}`, `tulip`, mark},
		{`{"faults":[{"loc":["query","q"],"input":"§"}]}`, `tulip`, mark},
		{`{"detail":"[{\"loc\":[\"pin\"],\"input\":\"§\"}]"}`, `tulip`, mark},
		{`{"detail":"pin\n  Too short [type=too_short, input_value=§, input_type=str]"}`, `'a, b'`, mark},
		{`{"detail":"[{'loc': ('pin',), 'input': §, 'ctx': {}}]"}`, `['a', 'b']`, mark},
		{`{"model":"small","detail":"low","input":"§"}`, `tulip`, `tulip`},
		{`{"note":"{'input': §}"}`, `'tulip'`, `'tulip'`},
	} {
		got := r.JSON(nil, []byte(strings.ReplaceAll(c.document, "§", c.input)))
		if want := strings.ReplaceAll(c.document, "§", c.want); string(got) != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
