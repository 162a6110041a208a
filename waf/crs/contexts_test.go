package crs

import (
	"slices"
	"testing"
)

// contextsByName are those that no shape leads to in an ordinary field or a search field.
var contextsByName = []int{inCode, inSecret, inAttribute, inSchemaLocation}

// A new context needs a shape in TestNoShapeHidesAnAttack.
func TestEachContextHasAShape(t *testing.T) {
	var shapeOf [numContexts]string
	for _, s := range shapes {
		text := s.around("")[0]
		for prefix, data := range map[string]bool{"": false, "json.": true} {
			shapeOf[contextOfName(&pair{prefix + text, "1"}, data)] = s.title
			for _, request := range []setting{{}, {queries: true}} {
				shapeOf[request.contextOf(&pair{prefix + s.field, text}, data)] = s.title
			}
		}
	}
	for context, title := range shapeOf {
		switch byName := slices.Contains(contextsByName, context); {
		case byName && title != "":
			t.Errorf("the shape %q leads to context %d, which needs a name", title, context)
		case !byName && title == "":
			t.Errorf("no shape leads to context %d", context)
		}
	}
}

// Each context has all rules of prose, unless a name permits fewer or its shape cannot hold an attack.
func TestContextsHaveTheRulesOfProse(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	mayLack := func(context, id int) bool {
		isSQL, isScript := e.Family(id) == "sqli", e.Family(id) == "xss"
		switch context {
		case inStatement:
			return isSQL
		case inSearch, inRedirect, inReturn, inName, inFilters:
			return !isSQL && !isScript
		case inDocument, inFilterDocument:
			return id == 770869 || id == 942160 // they apply to each of its strings
		case inLabel:
			return id == 942160 // Sleep (hours)
		case inAttribute:
			return id == 942160 // testSleep(int)
		case inSchemaLocation:
			return id == 942160 || id == 770864 // ../../../orders.xsd
		}
		return slices.Contains(contextsByName, context)
	}
	for _, rule := range e.Finding() {
		for context := range numContexts {
			lacks := e.profile.leavesOut(context, rule.ID) && !e.profile.leavesOut(inText, rule.ID)
			if lacks && !mayLack(context, rule.ID) {
				t.Errorf("rule %d applies to prose, but not in context %d", rule.ID, context)
			}
		}
	}
}
