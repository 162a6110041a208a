package policies

import (
	"encoding/json"
	"fmt"
	"testing"

	"sluice/store"
)

func TestAlertRulesArePassedOnWhole(t *testing.T) {
	var passedOn []string
	r := alertRules{onChange: func(rules map[string]string) { passedOn = append(passedOn, fmt.Sprint(rules)) }}
	rule := func(kind, id, body string) store.Object {
		o := store.Object{Kind: kind, ID: id}
		if body != "" {
			o.Body = json.RawMessage(body)
		}
		return o
	}
	for _, step := range []struct {
		objects []store.Object
		all     bool
		want    string // "": no call
		faults  int
	}{
		{[]store.Object{rule(store.KindTenant, "acme", `{}`)}, true, "", 0},
		{[]store.Object{rule(store.KindAlertRule, "p99", `{"condition":"> 1s"}`), rule(store.KindAlertRule, "disk", `{"condition":"off"}`)}, false, "map[disk:off p99:> 1s]", 0},
		{[]store.Object{rule(store.KindAlertRule, "p99", `{"condition":"> 2s"}`)}, false, "map[disk:off p99:> 2s]", 0},
		{[]store.Object{rule(store.KindAlertRule, "p99", `{"condition":2}`)}, false, "", 1}, // the previous one stays
		{[]store.Object{rule(store.KindAlertRule, "disk", "")}, false, "map[p99:> 2s]", 0},
		{[]store.Object{rule(store.KindAlertRule, "p99", `{"condition":2}`), rule(store.KindAlertRule, "disk", `{"condition":"off"}`)}, true, "map[disk:off p99:> 2s]", 1},
		{nil, true, "map[]", 0},
	} {
		passedOn = nil
		faults := r.update(step.objects, step.all)
		got := ""
		if len(passedOn) > 0 {
			got = passedOn[0]
		}
		if got != step.want || len(faults) != step.faults {
			t.Errorf("%+v: passed on %q, faults %v; want %q and %d", step.objects, got, faults, step.want, step.faults)
		}
	}
}
