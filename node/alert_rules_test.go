package node

import (
	"encoding/json"
	"fmt"
	"maps"
	"testing"

	"sluice/tenant/store"
)

func TestAlertRulesArePassedOnWhole(t *testing.T) {
	var rules map[string]string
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
		want    string // "": no change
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
		next, faults := changedRules(rules, step.objects, step.all)
		got := ""
		if !maps.Equal(next, rules) {
			got = fmt.Sprint(next)
		}
		rules = next
		if got != step.want || len(faults) != step.faults {
			t.Errorf("%+v: passed on %q, faults %v; want %q and %d", step.objects, got, faults, step.want, step.faults)
		}
	}
}
