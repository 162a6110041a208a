package crs

import (
	"fmt"
	"slices"
	"testing"

	"sluice/internal/testkit/long"
)

func TestAnOperatorsRuleTurnsNoBuiltInRuleOffByAccident(t *testing.T) {
	long.Test(t)
	const rules = `SecMarker BEFORE
SecRule REQUEST_METHOD "@streq GET" "id:1,phase:1,pass,nolog,msg:'a,skip:9',%s"
SecRule ARGS "@contains never" "id:2,phase:1,pass,log"
SecRule ARGS "@contains never" "id:20,phase:2,pass,log"
SecRule ARGS "@contains word" "id:3,phase:1,pass,log,chain"
  SecRule REQUEST_METHOD "@streq GET"
SecRule ARGS "@contains word" "id:4,phase:1,pass,log"
SecMarker "END"
SecMarker 'QUOTED'
SecRule ARGS "@contains word" "id:5,phase:1,pass,log"`
	for action, want := range map[string]struct {
		own      []int
		warnings int
	}{
		"skipAfter:END":             {[]int{5}, 0},
		"skipAfter:3":               {[]int{4, 5}, 0},
		"SKIPAFTER:'ENT'":           {nil, 1},
		"skipAfter:BEFORE":          {nil, 1},
		"skipAfter:QUOTED":          {nil, 1},
		"skipAfter:942100":          {nil, 1},
		"skip:1":                    {[]int{3, 4, 5}, 0},
		"skip:2":                    {[]int{4, 5}, 0},
		"skip:1000":                 {nil, 1},
		"ctl:ruleRemoveById=0":      {[]int{3, 4, 5}, 1},
		"ctl:'ruleRemoveById=+00'":  {[]int{3, 4, 5}, 1},
		"ctl:ruleRemoveById=0;ARGS": {[]int{3, 4, 5}, 1},
		"ctl:ruleRemoveById=0-3":    {[]int{4, 5}, 0},
	} {
		e, err := withRules(t, fmt.Sprintf(rules, action))
		if err != nil {
			t.Fatalf("%s: %v", action, err)
		}
		_, v := same(t, e, action, get("/.htaccess?q=word"))
		if matches := append(want.own, 930130); !v.Refused || !slices.Equal(ids(v), matches) {
			t.Errorf("%s: refused: %t, by the rules %v; want %v", action, v.Refused, ids(v), matches)
		}
		if len(e.Warnings()) != want.warnings {
			t.Errorf("%s: the warnings are %v, want %d", action, e.Warnings(), want.warnings)
		}
	}
}
