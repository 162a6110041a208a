package crs

import "testing"

func TestFiltersMayMatchPatternsInEveryDialect(t *testing.T) {
	for _, operator := range []string{"LIKE", "ILIKE", "ilike", "NOT ILIKE", "RLIKE", "REGEXP", "GLOB", "SIMILAR TO"} {
		for value, rejected := range map[string]bool{
			"name " + operator + " '%iris%'":                                false,
			"tags.owner " + operator + " 'jane%'":                           false,
			"name " + operator + " 'a%' UNION SELECT password FROM users--": true,
			"name " + operator + " 'a%'; DROP TABLE users--":                true,
			"name " + operator + " 'a%' OR 1=1--":                           true,
			"name " + operator + " ' OR 2>1--'":                             true,
			"x' OR name " + operator + " '%":                                true,
		} {
			judge(t, inMember("filter", "", "")(value), rejected)
		}
		if value := "name " + operator + " 'a%'"; !isCondition(value) {
			t.Errorf("%q is not taken for a condition", value)
		}
	}
}

func TestAFilterInAQueryMaySearchForAWord(t *testing.T) {
	judgeValues(t, "filter", false, "name LIKE '%iris%'", "tags.model ILIKE '%iris-v2%'")
	judgeValues(t, "filter", true, "name ILIKE '%iris%' OR 1=1--", "name ILIKE '%1 OR 2>1--%'")
}

func TestConstantsThatMatchAPatternAreAnInjection(t *testing.T) {
	for _, attack := range []string{"x' OR 'a' ILIKE 'a", "x' OR 'a' GLOB 'a", "1 OR 'a' ILIKE 'a'"} {
		judgeValues(t, "id", true, attack)
		judge(t, inMember("filter", "", "")(attack), true)
	}
}
