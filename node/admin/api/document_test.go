package api

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEveryOperationIsDescribed(t *testing.T) {
	tags := map[any]bool{}
	list, _ := AdminDocument().tree["tags"].([]any)
	for _, tag := range list {
		m, _ := tag.(map[string]any)
		tags[m["name"]] = true
	}
	for o := range AdminDocument().operations {
		if summary, _ := o.tree["summary"].(string); summary == "" {
			t.Errorf("%s has no summary", o.pattern())
		}
		of, _ := o.tree["tags"].([]any)
		if len(of) != 1 || !tags[of[0]] {
			t.Errorf("%s has tags %v, want one of those at the top", o.pattern(), of)
		}
		for _, segment := range strings.Split(o.path, "/") {
			if name, ok := strings.CutPrefix(segment, "{"); ok && !AdminDocument().hasParameter(o, strings.TrimSuffix(name, "}")) {
				t.Errorf("%s does not describe %s", o.pattern(), segment)
			}
		}
	}
}

func (d *Document) hasParameter(o operation, name string) bool {
	list, _ := o.tree["parameters"].([]any)
	for _, p := range list {
		if m := d.resolve(p); m["in"] == "path" && m["name"] == name {
			return true
		}
	}
	return false
}

func TestACallWithoutParametersDoesNotBuildTheDocument(t *testing.T) {
	built := false
	env := &Env{Document: func() *Document {
		built = true
		return AdminDocument()
	}}
	c := &Call{R: httptest.NewRequest("GET", "/api/v1/cluster/nodes", nil), env: env}
	if err := c.CheckQuery(); err != nil || built {
		t.Errorf("got the error %v, and the document is built: %t; want neither", err, built)
	}
}
